package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// verdict is what became of one mutant. It was found if err is nil and its test failed.
type verdict struct {
	mutant *mutant
	testRun
	err error
}

// trial runs the tests of some mutants.
type trial struct {
	files    map[string]string // of the shared build
	shared   map[string]bool   // the names of the mutants in it
	verdicts chan verdict
}

// try returns a verdict for each mutant as it becomes known, and then closes the channel. It works on up to parallel
// packages at a time, the largest first. The tests of one package never overlap, because they may listen on the same
// ports.
func try(chosen []mutant, parallel int) (<-chan verdict, error) {
	files, shared, err := sharedSources(chosen)
	if err != nil {
		return nil, err
	}
	t := &trial{files: files, shared: shared, verdicts: make(chan verdict)}
	byPackage := map[string][]*mutant{}
	for i, m := range chosen {
		byPackage[m.pkg] = append(byPackage[m.pkg], &chosen[i])
	}
	packages := make(chan []*mutant, len(byPackage))
	for _, all := range slices.SortedFunc(maps.Values(byPackage), func(a, b []*mutant) int { return cmp.Or(len(b)-len(a), strings.Compare(a[0].pkg, b[0].pkg)) }) {
		packages <- all
	}
	close(packages)
	var workers sync.WaitGroup
	for range parallel {
		workers.Go(func() {
			for all := range packages {
				t.tryPackage(all)
			}
		})
	}
	go func() {
		workers.Wait()
		close(t.verdicts)
	}()
	return t.verdicts, nil
}

// tryPackage tries mutants whose tests are in the same package.
func (t *trial) tryPackage(all []*mutant) {
	b, err := newBuild(all[0].pkg, t.files)
	if err != nil {
		for _, m := range all {
			t.verdicts <- verdict{mutant: m, err: fmt.Errorf("the shared build: %w", err)}
		}
		return
	}
	defer b.remove()
	passes := map[string]bool{} // by command: the test passes without a mutant (invariant 3)
	for _, m := range all {
		v := verdict{mutant: m}
		if !passes[m.command()] {
			v.err = checkControl(b, m)
			passes[m.command()] = v.err == nil
		}
		if v.err == nil && t.shared[m.name] {
			v.testRun, v.err = b.test(m, m.name)
		}
		if v.err == nil && !v.failed { // also after it survived: its test may start the program without the switch in the environment
			v.testRun, v.err = tryAlone(m)
		}
		t.verdicts <- v
	}
}

// checkControl returns an error unless the test of m runs and passes while no mutant is active.
func checkControl(b *build, m *mutant) error {
	run, err := b.test(m, "")
	if err == nil && (run.failed || strings.Contains(run.output, "no tests to run")) {
		return fmt.Errorf("its test does not pass without it:\n%s", run.output)
	}
	return err
}

// tryAlone runs the test of m in a build that has nothing but its replacement.
func tryAlone(m *mutant) (testRun, error) {
	source, err := m.source()
	if err != nil {
		return testRun{}, err
	}
	b, err := newBuild(m.pkg, map[string]string{m.file: strings.Replace(source, m.is, m.becomes, 1)})
	if err != nil {
		return testRun{}, err
	}
	defer b.remove()
	return b.test(m, "")
}
