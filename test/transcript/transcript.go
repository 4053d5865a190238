package transcript

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Block is a fenced block of a page.
type Block struct {
	Index      int    // among all blocks of the page
	Heading    string // the nearest one above it
	File       string // the name under which the commands read it, if any
	MustRun    bool   // its commands are run, although it shows no output
	Text       string // without the indentation of a list item
	Start, End int    // of the text in the page

	language, indent string
}

// Command is a command line, with the output that the page shows.
type Command struct{ Line, Output string }

var (
	headingOrBlock = regexp.MustCompile("(?ms)^#+ ([^\n]+)$|^(?:<!-- (?:file: (\\S+)|run) -->\n)?( *)```(\\w*)\n(.*?)^ *```$")
	exitsWith      = regexp.MustCompile(`# exits with (\d+)$`)
)

// NeedsMachines reports whether a section assumes the cluster of the deployment guide, which no dev cluster imitates.
func NeedsMachines(page, heading string) bool {
	switch page {
	case "deploy/README.md":
		return true
	case "docs/recovery.md":
		return heading != "Practise a recovery"
	case "docs/migration.md": // scripts/migration-guide.sh runs the others
		return !strings.HasPrefix(heading, "Copy ")
	case "docs/scaling.md", "docs/nodes.md": // the second is that of 0.12, for scripts/released-manual.sh
		return heading == "Add a node"
	}
	return false
}

// Blocks returns the blocks of a page's text, in their order.
func Blocks(text string) (all []Block) {
	heading := ""
	for _, m := range headingOrBlock.FindAllStringSubmatchIndex(text, -1) {
		group := func(n int) string { return text[max(m[2*n], 0):max(m[2*n+1], 0)] }
		if group(1) != "" {
			heading = group(1)
			continue
		}
		b := Block{Index: len(all), Heading: heading, File: group(2), indent: group(3), language: group(4), Start: m[10], End: m[11]}
		b.MustRun = strings.HasPrefix(group(0), "<!-- run -->")
		for line := range strings.Lines(group(5)) {
			b.Text += strings.TrimPrefix(line, b.indent)
		}
		all = append(all, b)
	}
	return all
}

// IsTranscript reports whether the block shows output.
func (b Block) IsTranscript() bool { return b.language == "console" }

// HasCommands reports whether the block is for a shell, and not a file, a formula or a program.
func (b Block) HasCommands() bool { return b.IsTranscript() || b.language == "sh" }

// Commands returns the commands of a transcript, or every line of another block.
func (b Block) Commands() (all []Command) {
	for line := range strings.Lines(b.Text) {
		if rest, prompted := strings.CutPrefix(line, "$ "); prompted || !b.IsTranscript() {
			all = append(all, Command{Line: strings.TrimSpace(rest)})
		} else if len(all) > 0 {
			all[len(all)-1].Output += line
		}
	}
	return all
}

// ExitCode returns the exit code that the page promises.
func (c Command) ExitCode() (code int) {
	if m := exitsWith.FindStringSubmatch(c.Line); m != nil {
		code, _ = strconv.Atoi(m[1]) // it has only digits
	}
	return code
}

// Compare returns an error if the command has printed something else than the page shows.
func (c Command) Compare(output string) error {
	if slices.Equal(shape(output), shape(c.Output)) {
		return nil
	}
	return fmt.Errorf("%s printed:\n%sbut the page shows:\n%sif the change is intended, record the page again (docs/internals/testing.md#the-manual)", c.Line, output, c.Output)
}

// CompareWithRelease is Compare for a page of an earlier release. A later release may add lines, columns at the end of
// a line, and fields at the end of a JSON object.
func (c Command) CompareWithRelease(output string) error {
	printed := shape(output)
	for _, want := range slices.Backward(shape(c.Output)) { // a line is matched before any line that is its prefix
		i := slices.IndexFunc(printed, func(line string) bool { return extends(line, want) })
		if i < 0 {
			return fmt.Errorf("%s printed:\n%sbut the released page shows:\n%sthis line is missing: %s", c.Line, output, c.Output, want)
		}
		printed = slices.Delete(printed, i, i+1)
	}
	return nil
}

func extends(line, old string) bool {
	if fields, isObject := strings.CutSuffix(old, "}"); isObject {
		return strings.HasPrefix(line, fields)
	}
	return line == old || strings.HasPrefix(line, old+" ")
}

// Record writes one output for each command of a transcript into a page, and into its Chinese translation if it has
// one.
func Record(page string, index int, outputs []string) error {
	for _, name := range []string{page, strings.TrimSuffix(page, ".md") + ".zh-CN.md"} {
		text, err := os.ReadFile(name)
		if name != page && errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		updated, err := withOutputs(string(text), index, outputs)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := os.WriteFile(name, []byte(updated), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func withOutputs(text string, index int, outputs []string) (string, error) {
	blocks := Blocks(text)
	if index >= len(blocks) || !blocks[index].IsTranscript() || len(blocks[index].Commands()) != len(outputs) {
		return "", fmt.Errorf("block %d is not a transcript of %d commands", index+1, len(outputs))
	}
	b, recorded := blocks[index], ""
	for i, c := range b.Commands() {
		for line := range strings.Lines("$ " + c.Line + "\n" + outputs[i]) {
			if line != "\n" {
				recorded += b.indent
			}
			recorded += line
		}
	}
	return text[:b.Start] + recorded + text[b.End:], nil
}

// variable matches what differs between runs: data directories, archives, times, ids, and numbers with their units. It
// also matches the bodies of the manual's messages, such as "order 1016", which shape keeps.
var variable = regexp.MustCompile(`order \d+|\S*/raftmq-(dev|data)|"(data|action)":"[^"]*"|RaftNode\d+/[a-z\d]{16}\b|` +
	`\d{4}-\d\d-\d\dT\S+|[0-9A-Fa-f]{12,}|(\d[\d.,]*(ms|µs|[smh]|[KMG]?i?B)?)+`)

// progress matches the reports whose number depends on timing.
var progress = regexp.MustCompile(`^waiting: |; moves left: | is receiving the snapshot`)

// shape returns the sorted lines of an output, without padding and without what differs between runs.
func shape(output string) (lines []string) {
	for line := range strings.Lines(output) {
		if progress.MatchString(line) {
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
