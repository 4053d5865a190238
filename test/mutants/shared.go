package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Compiling takes far longer than most tests, so the mutants share one build ("mutant schemata"). In it, each mutant is
// a copy of its function, and the original starts with a guard that calls the copy if the environment names that
// mutant:
//
//	func (q *Queue) Full(n int) bool { if activeMutant == "never-full" { return q.mutant7(n) }; return n >= q.limit }
//	func (q *Queue) mutant7(n int) bool { return false }

// switchVariable is the environment variable that names the active mutant of the shared build.
const switchVariable = "MUTANT"

const switchFile = "package %s\n\nimport \"os\"\n\nvar activeMutant = os.Getenv(%q)\n"

// insertion is text to be inserted at a byte offset of a source file.
type insertion struct {
	at   int
	text string
}

// sharedSources returns the files of the shared build by their names, and the names of the mutants that it contains.
func sharedSources(chosen []mutant) (files map[string]string, contained map[string]bool, err error) {
	files, contained = map[string]string{}, map[string]bool{}
	insertions := map[string][]insertion{}
	for i, m := range chosen {
		source, err := m.source()
		if err != nil {
			return nil, nil, fmt.Errorf("mutant %s: %w", m.name, err)
		}
		if m.ownBuild || filepath.Ext(m.file) != ".go" {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), m.file, source, parser.SkipObjectResolution)
		if err != nil {
			return nil, nil, err
		}
		if add := m.guardedCopy(goFile{file, source}, fmt.Sprint("mutant", i)); add != nil {
			contained[m.name], files[m.file] = true, source
			insertions[m.file] = append(insertions[m.file], add...)
			files[filepath.Join(filepath.Dir(m.file), "mutant_switch.go")] = fmt.Sprintf(switchFile, file.Name.Name, switchVariable)
		}
	}
	for name, all := range insertions {
		slices.SortStableFunc(all, func(a, b insertion) int { return cmp.Compare(b.at, a.at) })
		for _, in := range all {
			files[name] = files[name][:in.at] + in.text + files[name][in.at:]
		}
	}
	return files, contained, nil
}

// source reads the file of m, and checks invariant 1.
func (m *mutant) source() (string, error) {
	source, err := os.ReadFile(m.file)
	if err != nil {
		return "", err
	}
	if n := strings.Count(string(source), m.is); n != 1 {
		return "", fmt.Errorf("%s has the text to be replaced %d times", m.file, n)
	}
	return string(source), nil
}

// guardedCopy returns the guard and the copy, which is called copyName. It returns nil if m needs a build of its own:
// it changes more than the body of one function, or a copy of that function would not behave as the original does.
func (m *mutant) guardedCopy(file goFile, copyName string) []insertion {
	from := strings.Index(file.source, m.is)
	function := file.functionAround(from, from+len(m.is))
	if function == nil || function.Type.TypeParams != nil {
		return nil
	}
	body := strings.Replace(file.text(function.Body), m.is, m.becomes, 1)
	if strings.Contains(body, "recover()") { // it works only in the deferred function itself
		return nil
	}
	declared, called := copyName, copyName
	if function.Recv != nil {
		_, names := file.named(function.Recv)
		if len(names) == 0 {
			return nil
		}
		declared, called = file.text(function.Recv)+" "+copyName, names[0]+"."+copyName
	}
	parameters, arguments := file.named(function.Type.Params)
	call := called + "(" + strings.Join(arguments, ", ") + ")"
	results, leave := "", call+"; return"
	if function.Type.Results != nil {
		results, leave = file.text(function.Type.Results), "return "+call
	}
	return []insertion{
		{file.offset(function.Body.Lbrace) + 1, fmt.Sprintf(" if activeMutant == %q { %s };", m.name, leave)},
		{len(file.source), fmt.Sprintf("\nfunc %s(%s) %s %s\n", declared, strings.Join(parameters, ", "), results, body)},
	}
}

// goFile is a syntax tree with its source.
type goFile struct {
	*ast.File
	source string
}

func (f goFile) offset(p token.Pos) int { return int(p - f.FileStart) }

func (f goFile) text(n ast.Node) string { return f.source[f.offset(n.Pos()):f.offset(n.End())] }

// functionAround returns the function that has the bytes [from, end) between the braces of its body, or nil.
func (f goFile) functionAround(from, end int) *ast.FuncDecl {
	for _, d := range f.Decls {
		if function, ok := d.(*ast.FuncDecl); ok && function.Body != nil && f.offset(function.Body.Lbrace) < from && end <= f.offset(function.Body.Rbrace) {
			return function
		}
	}
	return nil
}

// named returns the parameters that a function body can refer to, as they are declared and as they are passed on.
func (f goFile) named(list *ast.FieldList) (parameters, arguments []string) {
	for _, field := range list.List {
		for _, name := range field.Names {
			if name.Name == "_" {
				continue
			}
			argument := name.Name
			if _, variadic := field.Type.(*ast.Ellipsis); variadic {
				argument += "..."
			}
			parameters, arguments = append(parameters, name.Name+" "+f.text(field.Type)), append(arguments, argument)
		}
	}
	return parameters, arguments
}
