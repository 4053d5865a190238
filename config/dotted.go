package config

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// The manual and the commands name a key by its path, as in tls.mode. A file has blocks instead, so a dotted key is
// answered with the blocks to write.

// hiddenDot stands for a dot while HCL is parsed, which allows it in a name.
const hiddenDot = "\u203f"

// dottedName matches every text that hideDots would change, and spares most files its work.
var dottedName = regexp.MustCompile(`\.[\w-]+[ \t]*[={]`)

// hideDots replaces the dots in the names that are being assigned to or that open a block.
func hideDots(name string, src []byte) []byte {
	tokens, _ := hclsyntax.LexConfig(src, name, hcl.InitialPos) // the parser reports the same errors
	var out []byte
	copied := 0
	for i := 0; i < len(tokens); i++ {
		first := i
		for tokens[i].Type == hclsyntax.TokenIdent && tokens[i+1].Type == hclsyntax.TokenDot && tokens[i+2].Type == hclsyntax.TokenIdent {
			i += 2 // the last token is TokenEOF
		}
		if i > first && (tokens[i+1].Type == hclsyntax.TokenEqual || tokens[i+1].Type == hclsyntax.TokenOBrace) {
			begin, end := tokens[first].Range.Start.Byte, tokens[i].Range.End.Byte
			out = append(append(out, src[copied:begin]...), bytes.ReplaceAll(src[begin:end], []byte("."), []byte(hiddenDot))...)
			copied = end
		}
	}
	return append(out, src[copied:]...)
}

func restoreDots(name string) string { return strings.ReplaceAll(name, hiddenDot, ".") }

// step is one element of the path to a key.
type step struct {
	field *field
	label string // the label of a labelled block
}

// path resolves the parts of a dotted key from s. It returns nil if there is no such key.
func (s *schema) path(parts []string) []step {
	f := s.find(parts[0])
	if f == nil {
		return nil
	}
	here, rest := step{f, "NAME"}, parts[1:]
	if f.kind == blocks && len(rest) > 1 && f.block.find(rest[0]) == nil {
		here.label, rest = rest[0], rest[1:]
	}
	if len(rest) == 0 {
		return []step{here}
	}
	if f.block != nil {
		if inner := f.block.path(rest); inner != nil {
			return append([]step{here}, inner...)
		}
	}
	return nil
}

// undot says how to write a dotted key that stands in block s, or returns "" if there is no such key anywhere.
func (c *checker) undot(s *schema, key string) string {
	parts := strings.Split(key, ".")
	if len(parts) < 2 || len(parts) > depthMax {
		return ""
	}
	if steps := s.path(parts); steps != nil {
		return "dots stand for blocks; write this, and join it with such a block if the file has one:\n" + c.blocksText(steps)
	}
	steps := c.root.path(parts)
	if steps == nil { // the manual leaves out the broker block
		steps = c.root.path(append([]string{"broker"}, parts...))
	}
	switch {
	case steps == nil:
		return ""
	case len(steps) > 1 && s.find(parts[len(parts)-1]) == steps[len(steps)-1].field:
		return "dots stand for blocks, and this is the block; write only " + parts[len(parts)-1]
	}
	return "dots stand for blocks; write this at the top level, and join it with such blocks if the file has them:\n" + c.blocksText(steps)
}

// blocksText writes the blocks around a key in the language of the file.
func (c *checker) blocksText(steps []step) string {
	var lines, closing []string
	indent := ""
	for _, s := range steps {
		name := s.field.name
		switch isBlock := s.field.block != nil; {
		case !isBlock && c.isYAML:
			lines = append(lines, indent+name+": …")
		case !isBlock:
			lines = append(lines, indent+name+" = …")
		case c.isYAML && s.field.kind == blocks:
			lines = append(lines, indent+name+":", fmt.Sprintf("%s  - %s: %s", indent, s.field.label, s.label))
			indent += "  "
		case c.isYAML:
			lines = append(lines, indent+name+":")
		case s.field.kind == blocks:
			lines, closing = append(lines, fmt.Sprintf("%s%s %q {", indent, name, s.label)), append(closing, indent+"}")
		default:
			lines, closing = append(lines, indent+name+" {"), append(closing, indent+"}")
		}
		indent += "  "
	}
	slices.Reverse(closing)
	return strings.Join(append(lines, closing...), "\n")
}
