package config

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// parseYAML reads the documents of src as one mapping.
func parseYAML(src string) (*tree, Problems) {
	documents, problems := parseYAMLDocuments(src)
	if len(documents) == 0 {
		return &tree{kind: object}, problems
	}
	p, t := yamlParser{problems: problems}, documents[0]
	for _, d := range documents[1:] {
		for _, m := range d.members {
			p.addMember(t, m)
		}
	}
	return t, p.problems
}

// yamlVersion matches the directive %YAML 1.2. The library reads that version, but accepts only the directive of 1.1.
var yamlVersion = regexp.MustCompile(`(?m)^(%YAML[ \t]+)1\.2\b`)

// parseYAMLDocuments returns the documents of src that are not empty, with aliases and merge keys resolved. As in
// Compose files, a top-level key that begins with x- only holds values for aliases.
func parseYAMLDocuments(src string) (documents []*tree, _ Problems) {
	src = protectReferences(yamlVersion.ReplaceAllString(jsonAsYAML(src), "${1}1.1"))
	var p yamlParser
	for d := yaml.NewDecoder(strings.NewReader(src)); !p.stopped; {
		var doc yaml.Node
		if err := d.Decode(&doc); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, Problems{yamlError(src, err)}
		}
		if len(doc.Content) == 0 || doc.Content[0].Tag == "!!null" {
			continue
		}
		switch t := p.node(doc.Content[0], 0); t.kind {
		case object:
			documents = append(documents, t)
		case scalar, list:
			p.problem(doc.Content[0], "the file is "+t.what()+", not a mapping of keys")
		}
	}
	if p.stopped {
		return nil, p.problems
	}
	return documents, p.problems
}

type yamlParser struct {
	problems Problems
	expanded expansion // through aliases
	aliases  int       // that are being followed
	stopped  bool      // at a limit
}

// node converts n, which has depth collections around it. An alias gets a copy of its anchor's value, because the
// checker changes trees.
func (p *yamlParser) node(n *yaml.Node, depth int) *tree {
	t := &tree{at: yamlSpan(n), anchored: n.Anchor != ""}
	if depth > depthMax {
		p.stop(t.at, tooDeep)
	} else if p.aliases > 0 && !p.expanded.add(len(n.Value)) {
		p.stop(t.at, tooExpanded)
	}
	switch {
	case p.stopped:
		t.kind = invalid
	case n.Kind == yaml.MappingNode:
		t.kind = object
		p.mapping(t, n, depth)
	case n.Kind == yaml.SequenceNode:
		t.kind = list
		for i := 0; i < len(n.Content) && !p.stopped; i++ {
			t.items = append(t.items, p.node(n.Content[i], depth+1))
		}
	case n.Kind == yaml.AliasNode:
		p.aliases++
		t = p.node(n.Alias, depth)
		p.aliases--
	default:
		var problem string
		if t.value, problem = yamlScalar(n); problem != "" {
			p.problem(n, problem)
			t.kind = invalid
		}
		if s, ok := t.value.(string); ok {
			s = restoreReferences(s)
			t.value, t.literal = markYAML(s), s
		} else {
			t.spelled = n.Value
		}
	}
	return t
}

// mapping gives t the members of n. Its own keys override merged ones, and an earlier merged mapping a later one.
func (p *yamlParser) mapping(t *tree, n *yaml.Node, depth int) {
	var merged []*tree
	for i := 0; i+1 < len(n.Content) && !p.stopped; i += 2 {
		switch key, value := n.Content[i], n.Content[i+1]; {
		case key.Kind != yaml.ScalarNode:
			p.problem(key, "a key must be a plain word")
		case key.Tag == "!!merge":
			merged = append(merged, p.merged(key, p.node(value, depth+1))...)
		case depth == 0 && strings.HasPrefix(key.Value, "x-"):
		default:
			if p.aliases > 0 {
				p.expanded.add(len(key.Value))
			}
			p.addMember(t, member{name: restoreReferences(key.Value), at: yamlSpan(key), tree: p.node(value, depth+1)})
		}
	}
	for _, from := range merged {
		for _, m := range from.members {
			if !p.stopped && t.find(m.name) == nil {
				p.addMember(t, m)
			}
		}
	}
}

// merged returns the mappings that the value of a merge key names.
func (p *yamlParser) merged(key *yaml.Node, value *tree) []*tree {
	all := []*tree{value}
	if value.kind == list {
		all = value.items
	}
	if slices.ContainsFunc(all, func(t *tree) bool { return t.kind != object && t.kind != invalid }) {
		p.problem(key, "the merge key << needs a mapping or a list of mappings, such as *name")
	}
	return all
}

func (p *yamlParser) addMember(t *tree, m member) {
	switch {
	case len(t.members) >= keysMax:
		p.stop(m.at, tooManyKeys)
	case t.find(m.name) != nil:
		p.problemAt(m.at, fmt.Sprintf("key %q appears twice", m.name))
	default:
		t.members = append(t.members, m)
	}
}

// In a flow collection, YAML takes the braces of ${NAME} for its own. So they are replaced with two noncharacters while
// the text is parsed; see also referenceMark.
var (
	plainReference = regexp.MustCompile(`\$\{(\w+(?::-[\w./:-]*)?)\}`)
	braces         = strings.NewReplacer("$\ufdd1", "${", "\ufdd2", "}")
)

func protectReferences(src string) string {
	return plainReference.ReplaceAllString(src, "$$\ufdd1${1}\ufdd2")
}

func restoreReferences(value string) string {
	if !strings.Contains(value, "\ufdd1") {
		return value
	}
	return braces.Replace(value)
}

func yamlScalar(n *yaml.Node) (value any, problem string) {
	switch n.Tag {
	case "!!null":
		return nil, ""
	case "!!bool":
		return n.Value == "true" || n.Value == "True" || n.Value == "TRUE", ""
	case "!!int":
		if i, err := strconv.ParseInt(n.Value, 10, 64); err == nil && (n.Value == "0" || n.Value[0] != '0') {
			return i, ""
		}
		return int64(0), fmt.Sprintf("%s: write whole numbers in decimal", n.Value)
	case "!!float":
		f, err := strconv.ParseFloat(n.Value, 64)
		if err != nil {
			return f, n.Value + " is not a number"
		}
		return f, ""
	default: // strings, and what else YAML makes of them (timestamps)
		return n.Value, ""
	}
}

func (p *yamlParser) problem(n *yaml.Node, message string) { p.problemAt(yamlSpan(n), message) }

// problemAt records a problem once, however many aliases lead to it.
func (p *yamlParser) problemAt(at span, message string) {
	problem := Problem{Message: message, Line: at.line, Column: at.column, Width: at.width}
	if !p.stopped && !slices.Contains(p.problems, problem) {
		p.problems = append(p.problems, problem)
	}
	p.stopped = p.stopped || len(p.problems) >= problemsMax
}

func (p *yamlParser) stop(at span, message string) {
	p.problemAt(at, message)
	p.stopped = true
}

func yamlSpan(n *yaml.Node) span {
	width := len(n.Value)
	if n.Style&(yaml.DoubleQuotedStyle|yaml.SingleQuotedStyle) != 0 {
		width += 2
	}
	return span{line: n.Line, column: n.Column, width: max(width, 1)}
}

var yamlLine = regexp.MustCompile(`^yaml: (?:line (\d+): )?(.*)`)

// yamlError says where src is no YAML. The library names the line at which the collection around the mistake begins, or the one before.
func yamlError(src string, err error) Problem {
	m := yamlLine.FindStringSubmatch(err.Error())
	if m == nil {
		return Problem{Message: err.Error()}
	}
	line, _ := strconv.Atoi(m[1])
	if strings.HasPrefix(m[2], "exceeded max depth") {
		return Problem{Message: tooDeep, Line: max(line, 1), Column: 1}
	}
	if len(src) <= searchedBytesMax/16 {
		line = yamlMistake(src, err)
	}
	return Problem{Message: m[2], Line: max(line, 1), Column: 1}
}

// searchedBytesMax is about how much text yamlMistake parses in each of its two searches.
const searchedBytesMax = 4 << 20

// yamlMistake is the first line with which src stops being YAML, however it goes on: every longer beginning of src is refused, too. A bracket or quote that is
// not closed is found where it opens. err is what the library says of the whole.
func yamlMistake(src string, err error) int {
	lines := strings.SplitAfter(src, "\n")
	refuses := func(n int) error {
		d := yaml.NewDecoder(strings.NewReader(strings.Join(lines[:n], "")))
		for {
			if err := d.Decode(new(yaml.Node)); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
		}
	}
	// All beginnings that have what the library stumbled over give the same error, so that a long file is not read for each of its lines.
	at := sort.Search(len(lines), func(n int) bool {
		e := refuses(n)
		return e != nil && e.Error() == err.Error()
	})
	for first := at; first > 0 && (at-first)*len(src) <= searchedBytesMax; first-- {
		if first == 1 || refuses(first-1) == nil {
			return first
		}
	}
	return max(at, 1)
}
