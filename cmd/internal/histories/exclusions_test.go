package histories

// exclusion is a combination that fails because of a known fault. Its pattern is that of plan.has.
type exclusion struct{ pattern, symptom string }

// exclusions are the combinations that random plans avoid. Whoever fixes a fault deletes its lines.
var exclusions = []exclusion{
	{"start-before-restore", "nodes without data found an empty cluster beside their backup"},
	{"add-group restore-bucket", "a restore from the bucket leaves out the broker groups that were added"},
	{addsGroup + " restore-bucket", "a restore from the bucket leaves out the broker groups that were added"},
}

const (
	moves     = "balance|" + removals
	addsGroup = "one-group retire-group|lose-group|lose-catalog|copy-of-one-group" // these need a second broker group
)
