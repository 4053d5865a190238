package cli

import (
	"cmp"
	"go/ast"
	"go/constant"
	"go/types"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/test/released"
)

// TestReleasedOutput records the table headers and JSON fields of every command. It reads them from the source,
// starting at the function that the command runs, because many appear only in states that take long to set up: a
// migration, an upgrade, a connected Java client.
func TestReleasedOutput(t *testing.T) {
	p := loadCommandSource(t)
	var tables, fields released.Recording
	reached := map[ast.Node]bool{}
	record := func(name string, start ...ast.Node) (printsJSON bool) {
		p.walk(start, func(n ast.Node, typeOf func(ast.Expr) types.Type) {
			if columns := p.tableHeader(n); columns != nil {
				tables.AddTable(name, columns)
				reached[n] = true
			}
			if value := p.argumentOf(n, "(*encoding/json.Encoder).Encode"); value != nil {
				recordJSONType(&fields, name+" $", typeOf(value), "", nil)
				printsJSON = true
			}
		})
		return printsJSON
	}
	for _, c := range releasedCommands() {
		if c.RunE == nil || c.Name() == "mqadmin" || strings.HasPrefix(c.CommandPath(), "raftmq completion") {
			continue
		}
		printsJSON := record(c.CommandPath(), p.function(t, c.RunE))
		if f := c.Flag("output"); f != nil && strings.Contains(f.Usage, "json") && !printsJSON {
			t.Errorf("%s has -o json, but no call of json.Encoder.Encode was found for it: print with command.Output", c.CommandPath())
		}
	}
	for _, name := range mqadminCommands(t) {
		rows := p.rows[name]
		if len(rows) == 0 {
			t.Errorf("mqadmin %s: its row in the table of commands was not found", name)
		}
		record("raftmq mqadmin "+name, rows...)
	}
	for _, file := range p.files {
		for n := range ast.Preorder(file) {
			if !reached[n] && p.tableHeader(n) != nil {
				t.Errorf("%s: this table belongs to no command: reach it from the command's RunE, or extend commandSource.walk", p.fset.Position(n.Pos()))
			}
		}
	}
	tables.AddTable("raftmq dlq export", deadletter.CommandTable.Columns()) // written outside the commands' source
	checkReleased(t, "tables", &tables)
	checkReleased(t, "json", &fields)
}

var columnTitle = regexp.MustCompile(`^(#\w.*|[A-Z][A-Z0-9 ./]*)$`)

// tableHeader returns the columns if n is the header of a table in one of the forms that the commands use, and nil
// otherwise.
func (p *commandSource) tableHeader(n ast.Node) []string {
	if row := p.argumentOf(n, "(*encoding/csv.Writer).Write"); row != nil {
		if name, ok := row.(*ast.Ident); ok {
			row, _ = p.declarations[p.info.Uses[name]].(ast.Expr)
		}
		return p.constantRow(row)
	}
	switch n := n.(type) {
	case *ast.CompositeLit: // [][]string{{"TOPIC", "QUEUES"}}
		if len(n.Elts) > 0 && p.info.TypeOf(n).Underlying().String() == "[][]string" {
			return p.constantRow(n.Elts[0])
		}
	case *ast.CallExpr: // printf(format, "#Topic", "#QID") and Fprintln(w, "RUN\tSTREAM")
		if f, ok := p.info.TypeOf(n.Fun).(*types.Signature); !ok || !f.Variadic() || f.Params().At(f.Params().Len()-1).Type().String() != "[]any" {
			return nil
		}
		var columns []string
		for _, arg := range n.Args {
			text, _ := p.constantString(arg)
			if strings.Contains(text, "%") {
				continue // a format
			}
			for cell := range strings.SplitSeq(text, "\t") {
				if columnTitle.MatchString(cell) || (cell != "" && columns != nil) {
					columns = append(columns, cell)
				}
			}
		}
		if len(columns) > 1 {
			return columns
		}
	}
	return nil
}

// constantRow returns the elements of a literal that has only constant strings, and nil for any other expression.
func (p *commandSource) constantRow(e ast.Expr) []string {
	literal, ok := e.(*ast.CompositeLit)
	if !ok {
		return nil
	}
	var row []string
	for _, element := range literal.Elts {
		text, ok := p.constantString(element)
		if !ok {
			return nil
		}
		row = append(row, text)
	}
	return row
}

func (p *commandSource) constantString(e ast.Expr) (string, bool) {
	value := p.info.Types[e].Value
	if value == nil || value.Kind() != constant.String {
		return "", false
	}
	return constant.StringVal(value), true
}

// recordJSONType records what encoding/json makes of a type, by JSON path. outer has the types around it, to end a
// recursive type.
func recordJSONType(fields *released.Recording, path string, t types.Type, note string, outer []types.Type) {
	t = withoutPointer(t)
	has := func(method string) bool {
		found, _, _ := types.LookupFieldOrMethod(t, true, nil, method)
		return found != nil
	}
	kind := "any"
	switch u := t.Underlying(); {
	case slices.Contains(outer, t):
		kind = "recursive"
	case t.String() == "time.Time":
		kind = "string date-time"
	case has("MarshalJSON"):
	case has("MarshalText"):
		kind = "string"
	case types.Identical(u, types.NewSlice(types.Typ[types.Byte])):
		kind = "string base64"
	default:
		outer = append(outer, t)
		switch u := u.(type) {
		case *types.Basic:
			kind = map[types.BasicInfo]string{types.IsBoolean: "boolean", types.IsInteger: "integer", types.IsFloat: "number",
				types.IsString: "string"}[u.Info()&^(types.IsUnsigned|types.IsUntyped)]
		case *types.Struct:
			kind = "object"
			recordJSONFields(fields, path, u, "", outer)
		case *types.Map:
			kind = "object"
			recordJSONType(fields, path+".*", u.Elem(), "", outer)
		case interface{ Elem() types.Type }: // a slice or an array
			kind = "array"
			recordJSONType(fields, path+"[]", u.Elem(), "", outer)
		}
	}
	fields.Add(path, kind+note)
}

func recordJSONFields(fields *released.Recording, path string, s *types.Struct, inherited string, outer []types.Type) {
	for i := range s.NumFields() {
		field := s.Field(i)
		name, options, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		embedded, isStruct := withoutPointer(field.Type()).Underlying().(*types.Struct)
		isPointer := withoutPointer(field.Type()) != types.Unalias(field.Type())
		note := inherited
		switch {
		case field.Embedded() && isStruct && name == "":
			if isPointer {
				note = ", optional"
			}
			recordJSONFields(fields, path, embedded, note, outer)
			continue
		case !field.Exported() || name == "-":
			continue
		case strings.Contains(options, "omit"):
			note = ", optional"
		case isPointer:
			note += ", or null"
		}
		if strings.Contains(options, "string") {
			note += ", quoted"
		}
		recordJSONType(fields, path+"."+cmp.Or(name, field.Name()), field.Type(), note, outer)
	}
}

func withoutPointer(t types.Type) types.Type {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	return types.Unalias(t)
}
