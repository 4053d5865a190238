package histories

// exclusion is a combination that fails because of a known fault. Its pattern is that of plan.has.
type exclusion struct{ pattern, symptom string }

// exclusions are the combinations that random plans avoid. Whoever fixes a fault deletes its lines.
var exclusions []exclusion
