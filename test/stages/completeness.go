package main

import (
	_ "embed"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
)

//go:embed elsewhere.txt
var elsewhereText string

// Places in elsewhere.txt that are not stages.
const (
	byHand       = "by-hand"
	someMachines = "some-machines"
)

// An exemption is a line of elsewhere.txt: tests that no "go test" stage of CI has to run.
type exemption struct {
	pkg, pattern string
	place        string // a stage, byHand or someMachines
}

func (e exemption) matches(id testID) bool {
	matched, _ := path.Match(e.pattern, id.name) // a bad pattern matches nothing, which a test reports
	return matched && id.pkg == e.pkg
}

func parseExemptions(text string) (all []exemption) {
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) >= 3 && words[0] != "#" {
			all = append(all, exemption{pkg: path.Join(module, words[0]), pattern: words[1], place: words[2]})
		}
	}
	return all
}

// remainder narrows a command to the tests that are neither complete nor run elsewhere. It returns nil if none is left.
func remainder(g goTest, complete map[testID]bool) (*goTest, error) {
	packages, err := outputOf("sh", "-c", "go list "+g.packages)
	if err != nil {
		return nil, err
	}
	declared, err := declaredTests(".")
	if err != nil {
		return nil, err
	}
	listed, exemptions := strings.Fields(packages), parseExemptions(elsewhereText)
	return g.only(slices.DeleteFunc(declared, func(id testID) bool {
		elsewhere := slices.ContainsFunc(exemptions, func(e exemption) bool { return e.matches(id) && e.place != someMachines })
		return complete[id] || elsewhere || !slices.Contains(listed, id.pkg)
	})), nil
}

// checkCompleteness prints the tests that ran in no stage of CI and have no exemption. They are an error only if
// REQUIRE is set, because tests are otherwise skipped for any tool that the machine lacks.
func checkCompleteness(out io.Writer, l *ledger) error {
	declared, err := declaredTests(".")
	if err != nil {
		return err
	}
	ran, exemptions := l.read(namesOf(slices.Concat(quick(), checks(false)))...), parseExemptions(elsewhereText)
	var missing []string
	for _, id := range declared {
		if _, found := ran[id]; !found && !slices.ContainsFunc(exemptions, func(e exemption) bool { return e.matches(id) }) {
			missing = append(missing, fmt.Sprintln(strings.TrimPrefix(id.pkg, module+"/"), id.name))
		}
	}
	slices.Sort(missing)
	fmt.Fprintf(out, "%s%d tests are declared, %d ran, and %d are not accounted for\n", strings.Join(missing, ""), len(declared), len(ran), len(missing))
	if len(missing) > 0 && os.Getenv("REQUIRE") != "" {
		return fmt.Errorf("%d tests ran in no stage: add them to one, or say in test/stages/elsewhere.txt where they run", len(missing))
	}
	return nil
}
