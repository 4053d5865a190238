package main

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

func main() {
	list := flag.Bool("list", false, "only list the mutants")
	verbose := flag.Bool("v", false, "show the output of each test")
	parallel := flag.Int("parallel", runtime.NumCPU(), "how many packages to test at a time")
	sample := flag.Int("sample", 0, "run only this many of the mutants, chosen at random; 0 runs all")
	flag.Usage = func() {
		fmt.Fprintf(flag.CommandLine.Output(), "usage: go run ./test/mutants [-list] [-v] [-parallel N] [-sample N] [NAME ...]\n\n"+
			"Run it in the project's root. Without names it runs all mutants.\n\n")
		flag.PrintDefaults()
	}
	flag.Parse()
	if err := run(*list, *verbose, *parallel, *sample, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(list, verbose bool, parallel, sample int, names []string) error {
	if parallel < 1 {
		return errors.New("-parallel must be at least 1")
	}
	if sample < 0 {
		return errors.New("-sample must not be negative")
	}
	chosen := mutants
	if len(names) > 0 {
		chosen = nil
		for _, name := range names {
			at := slices.IndexFunc(mutants, func(m mutant) bool { return m.name == name })
			if at < 0 {
				return fmt.Errorf("no mutant %q; -list shows all", name)
			}
			chosen = append(chosen, mutants[at])
		}
	}
	if 0 < sample && sample < len(chosen) {
		chosen = slices.Clone(chosen)
		rand.Shuffle(len(chosen), func(i, j int) { chosen[i], chosen[j] = chosen[j], chosen[i] })
		chosen = chosen[:sample]
	}
	fmt.Println("| Mutant | What is wrong | Found by | Time |")
	fmt.Println("|---|---|---|---|")
	if list {
		for _, m := range chosen {
			fmt.Printf("| `%s` | %s | `%s` | |\n", m.name, m.what, m.command())
		}
		return nil
	}
	verdicts, err := try(chosen, parallel)
	if err != nil {
		return err
	}
	missed := 0
	for v := range verdicts {
		m, found := v.mutant, finder(v.output)
		if verbose {
			fmt.Println(v.output)
		}
		if v.err != nil {
			missed++
			fmt.Fprintf(os.Stderr, "mutant %s: %v\n", m.name, v.err)
			continue
		}
		if !v.failed {
			missed++
			found = "**nothing**"
		}
		fmt.Printf("| `%s` | %s | %s, `%s` | %.1f s |\n", m.name, m.what, found, m.command(), v.took.Seconds())
	}
	fmt.Printf("\n%d of %d mutants found.\n", len(chosen)-missed, len(chosen))
	if missed > 0 {
		return fmt.Errorf("%d mutants not found", missed)
	}
	return nil
}

// command is how the test is started, without the overlay, as a cell of a Markdown table has it.
func (m *mutant) command() string {
	test := m.test
	if strings.Contains(test, "|") {
		test = "'" + strings.ReplaceAll(test, "|", `\|`) + "'" // for the shell, and for a cell of a table
	}
	return strings.Join(append([]string{"go test ./" + m.pkg, "-run", test}, m.args...), " ")
}

var checker = regexp.MustCompile(`\bK[0-9]+( [a-z]+)*: `)

// finder names what found the mutant in the output of a failed test: the checkers of test/sim, a panic, a test that did not end.
func finder(out string) string {
	var names []string
	for _, k := range checker.FindAllString(out, -1) {
		if k = strings.Fields(strings.TrimSuffix(k, ": "))[0]; !slices.Contains(names, k) {
			names = append(names, k)
		}
	}
	switch {
	case len(names) > 0:
		slices.SortFunc(names, func(a, b string) int { return len(a)*100 + strings.Compare(a, b) - len(b)*100 })
		return strings.Join(names, " ")
	case strings.Contains(out, "panic: test timed out"):
		return "no end within three minutes"
	case strings.Contains(out, "panic: "):
		return "a panic"
	}
	return "the test"
}
