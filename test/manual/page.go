package main

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The steps of a page.
type (
	// command is a line of a transcript, with the output that the page shows.
	command struct{ line, output string }
	// file is a block that the commands read.
	file struct{ name, text string }
	// receipt is a line that the consumer in the second terminal must print.
	receipt string
)

var (
	transcript = regexp.MustCompile("(?ms)^```console\n(.*?)^```$")
	step       = regexp.MustCompile(transcript.String() + "|^<!-- file: (\\S+) -->\n```\\w*\n(.*?)^```$|prints `(received [^`]+)`")
	exitsWith  = regexp.MustCompile(`# exits with (\d+)$`)
)

// parse returns the commands, files and receipts of a page, in their order.
func parse(page string) (steps []any) {
	for _, m := range step.FindAllStringSubmatch(page, -1) {
		switch block, name, text, received := m[1], m[2], m[3], m[4]; {
		case name != "":
			steps = append(steps, file{name, text})
		case received != "":
			steps = append(steps, receipt(received))
		default:
			for _, c := range commands(block) {
				steps = append(steps, c)
			}
		}
	}
	return steps
}

func commands(block string) (all []command) {
	for line := range strings.Lines(block) {
		if rest, found := strings.CutPrefix(line, "$ "); found {
			all = append(all, command{line: strings.TrimSpace(rest)})
		} else if len(all) > 0 {
			all[len(all)-1].output += line
		}
	}
	return all
}

// exitCode returns the exit code that the page promises.
func (c command) exitCode() (code int) {
	if m := exitsWith.FindStringSubmatch(c.line); m != nil {
		code, _ = strconv.Atoi(m[1]) // it has only digits
	}
	return code
}

// withOutputs returns the page with one of the outputs below each of its commands.
func withOutputs(page string, outputs []string) (string, error) {
	n := 0
	page = transcript.ReplaceAllStringFunc(page, func(old string) string {
		block := "```console\n"
		for _, c := range commands(old) {
			if n < len(outputs) {
				block += "$ " + c.line + "\n" + outputs[n]
			}
			n++
		}
		return block + "```"
	})
	if n != len(outputs) {
		return "", fmt.Errorf("has %d commands, but %d were run", n, len(outputs))
	}
	return page, nil
}

// variable matches what differs between runs: the dev cluster's directory, archives, times, ids, and numbers with their
// units. It also matches the bodies of the manual's messages, such as "order 1016", which shape keeps.
var variable = regexp.MustCompile(`order \d+|\S*/raftmq-dev|RaftNode\d+/[a-z\d]{16}\b|` +
	`\d{4}-\d\d-\d\dT\S+|[0-9A-Fa-f]{12,}|(\d[\d.,]*(ms|µs|[smh]|[KMG]?i?B)?)+`)

// shape returns the sorted lines of an output, without padding and without what differs between runs.
func shape(output string) (lines []string) {
	for line := range strings.Lines(output) {
		if strings.HasPrefix(line, "waiting: ") || strings.Contains(line, "; moves left: ") { // progress reports depend on timing
			continue
		}
		line = variable.ReplaceAllStringFunc(line, func(text string) string {
			if strings.HasPrefix(text, "order ") {
				return text
			}
			return "#"
		})
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	slices.Sort(lines)
	return lines
}
