package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
)

const modulePrefix = "github.com/raftmq/raftmq/"

// programPackage is a package that raftmq is built from.
type programPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
	sources                 map[string][]byte // by the name of the file within the module; only for packages of this module
}

// listProgram returns the packages of raftmq, each after those that it imports.
func listProgram(t *testing.T) []programPackage {
	t.Helper()
	packages, err := listProgramOnce()
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

var listProgramOnce = sync.OnceValues(func() ([]programPackage, error) {
	// These are the settings with which the tests build the program, so the export data comes from the build cache.
	list := exec.Command("go", "list", "-trimpath", "-buildvcs=false", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles", modulePrefix+"cmd/raftmq")
	list.Env, list.Stderr = append(os.Environ(), "CGO_ENABLED=0"), os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	replaced, err := overlayFiles()
	if err != nil {
		return nil, err
	}
	var packages []programPackage
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		p := programPackage{sources: map[string][]byte{}}
		if err := d.Decode(&p); err != nil {
			return nil, err
		}
		if dir, ours := strings.CutPrefix(p.ImportPath, modulePrefix); ours {
			for _, name := range p.GoFiles {
				file := filepath.Join(p.Dir, name)
				if p.sources[dir+"/"+name], err = os.ReadFile(cmp.Or(replaced[file], file)); err != nil {
					return nil, err
				}
			}
		}
		packages = append(packages, p)
	}
	return packages, nil
})

// overlayFiles returns the files that an -overlay in GOFLAGS replaces, so that a mutation shows in the source as it
// does in the compiled code.
func overlayFiles() (map[string]string, error) {
	var overlay struct{ Replace map[string]string }
	for _, flag := range strings.Fields(os.Getenv("GOFLAGS")) {
		if file, ok := strings.CutPrefix(flag, "-overlay="); ok {
			text, err := os.ReadFile(file)
			if err == nil {
				err = json.Unmarshal(text, &overlay)
			}
			return overlay.Replace, err
		}
	}
	return nil, nil
}

// commandSource is the type-checked source of the packages that print the output of commands: those below cmd and
// bench.
type commandSource struct {
	fset     *token.FileSet
	info     *types.Info
	files    []*ast.File
	packages map[string]*types.Package
	compiled types.Importer // for all other packages
	// declarations has the functions, and the initial values of the package-level variables.
	declarations map[types.Object]ast.Node
	// rows has the literals {"name", …, function} and the map entries "name": function, by which mqadmin declares its
	// commands.
	rows map[string][]ast.Node
}

func loadCommandSource(t *testing.T) *commandSource {
	p := &commandSource{
		fset: token.NewFileSet(),
		info: &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{},
			Uses: map[*ast.Ident]types.Object{}, Instances: map[*ast.Ident]types.Instance{}},
		packages: map[string]*types.Package{}, declarations: map[types.Object]ast.Node{}, rows: map[string][]ast.Node{},
	}
	exports := map[string]string{}
	p.compiled = importer.ForCompiler(p.fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for _, pkg := range listProgram(t) {
		exports[pkg.ImportPath] = pkg.Export
		if !strings.HasPrefix(pkg.ImportPath, modulePrefix+"cmd/") && !strings.HasPrefix(pkg.ImportPath, modulePrefix+"bench") {
			continue
		}
		first := len(p.files)
		for name, text := range pkg.sources {
			file, err := parser.ParseFile(p.fset, name, text, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			p.files = append(p.files, file)
		}
		checked, err := (&types.Config{Importer: p}).Check(pkg.ImportPath, p.fset, p.files[first:], p.info)
		if err != nil {
			t.Fatal(err)
		}
		p.packages[pkg.ImportPath] = checked
		for _, variable := range p.info.InitOrder {
			p.declarations[variable.Lhs[0]] = variable.Rhs
		}
	}
	for _, file := range p.files {
		for n := range ast.Preorder(file) {
			p.index(n)
		}
	}
	return p
}

// Import implements types.Importer.
func (p *commandSource) Import(path string) (*types.Package, error) {
	if pkg := p.packages[path]; pkg != nil {
		return pkg, nil
	}
	return p.compiled.Import(path)
}

func (p *commandSource) index(n ast.Node) {
	addRow := func(first, last ast.Expr) {
		if name, ok := p.constantString(first); ok {
			if _, ok := p.info.TypeOf(last).Underlying().(*types.Signature); ok {
				p.rows[name] = append(p.rows[name], last)
			}
		}
	}
	switch n := n.(type) {
	case *ast.FuncDecl:
		p.declarations[p.info.Defs[n.Name]] = n
	case *ast.KeyValueExpr:
		addRow(n.Key, n.Value)
	case *ast.CompositeLit:
		if len(n.Elts) > 1 {
			addRow(n.Elts[0], n.Elts[len(n.Elts)-1])
		}
	}
}

// function finds the source of a function value of the running program.
func (p *commandSource) function(t *testing.T, value any) ast.Node {
	t.Helper()
	f := runtime.FuncForPC(reflect.ValueOf(value).Pointer())
	name, line := f.FileLine(f.Entry())
	for _, file := range p.files {
		if !strings.HasSuffix(name, "/"+p.fset.File(file.Pos()).Name()) {
			continue
		}
		for n := range ast.Preorder(file) {
			switch n.(type) {
			case *ast.FuncLit, *ast.FuncDecl:
				if p.fset.Position(n.Pos()).Line == line {
					return n
				}
			}
		}
	}
	t.Fatalf("no source for %s at %s:%d: make RunE a function or a function literal, not a method value", f.Name(), name, line)
	return nil
}

// callee returns the identifier that names the called function, or nil.
func callee(call *ast.CallExpr) *ast.Ident {
	if selector, ok := call.Fun.(*ast.SelectorExpr); ok {
		return selector.Sel
	}
	name, _ := call.Fun.(*ast.Ident)
	return name
}

// argumentOf returns the first argument if n is a call of the function with the given full name, and nil otherwise.
func (p *commandSource) argumentOf(n ast.Node, fullName string) ast.Expr {
	if call, ok := n.(*ast.CallExpr); ok {
		if f, ok := p.info.Uses[callee(call)].(*types.Func); ok && f.FullName() == fullName {
			return call.Args[0]
		}
	}
	return nil
}

// walk visits the start nodes and every function and package-level variable that they refer to, directly or not. typeOf
// gives the type of an expression; for a type parameter or a parameter of type any, that is the type which the caller
// passed.
func (p *commandSource) walk(start []ast.Node, visit func(n ast.Node, typeOf func(ast.Expr) types.Type)) {
	type bindings = map[token.Pos]types.Type // by the position of the parameter
	seen := map[string]bool{}
	var enter func(ast.Node, bindings)
	enter = func(root ast.Node, bound bindings) {
		key := fmt.Sprint(root.Pos(), bound)
		if seen[key] {
			return
		}
		seen[key] = true
		resolve := func(t types.Type) types.Type {
			if parameter, ok := t.(*types.TypeParam); ok {
				return cmp.Or(bound[parameter.Obj().Pos()], t)
			}
			return t
		}
		typeOf := func(e ast.Expr) types.Type {
			if name, ok := e.(*ast.Ident); ok && p.info.Uses[name] != nil && bound[p.info.Uses[name].Pos()] != nil {
				return bound[p.info.Uses[name].Pos()]
			}
			return resolve(p.info.TypeOf(e))
		}
		args := map[*ast.Ident][]ast.Expr{}
		for n := range ast.Preorder(root) {
			visit(n, typeOf)
			switch n := n.(type) {
			case *ast.CallExpr: // visited before the identifier of its function
				args[callee(n)] = n.Args
			case *ast.Ident:
				for _, target := range p.targets(p.info.Uses[n], root) {
					passed := bindings{}
					if f, ok := target.(*types.Func); ok {
						for i, arg := range args[n] {
							if params := f.Signature().Params(); i < params.Len() && types.Identical(params.At(i).Type(), types.Universe.Lookup("any").Type()) {
								passed[params.At(i).Pos()] = typeOf(arg)
							}
						}
						for i := range p.info.Instances[n].TypeArgs.Len() {
							passed[f.Signature().TypeParams().At(i).Obj().Pos()] = resolve(p.info.Instances[n].TypeArgs.At(i))
						}
					}
					enter(p.declarations[target], passed)
				}
			}
		}
	}
	for _, n := range start {
		enter(n, nil)
	}
}

// targets returns the declared objects that a use of o leads to: o itself or, for an interface method, that method of
// the types used in scope.
func (p *commandSource) targets(o types.Object, scope ast.Node) []types.Object {
	f, isFunc := o.(*types.Func)
	if isFunc {
		o = f.Origin()
	}
	if p.declarations[o] != nil {
		return []types.Object{o}
	}
	if !isFunc || f.Pkg() == nil || p.packages[f.Pkg().Path()] == nil {
		return nil
	}
	var methods []types.Object
	abstract := f.Signature().Recv().Type().Underlying().(*types.Interface)
	for n := range ast.Preorder(scope) {
		if e, ok := n.(ast.Expr); ok && p.info.Types[e].IsValue() && types.Implements(p.info.TypeOf(e), abstract) {
			if method, _, _ := types.LookupFieldOrMethod(p.info.TypeOf(e), true, f.Pkg(), f.Name()); p.declarations[method] != nil {
				methods = append(methods, method)
			}
		}
	}
	return methods
}
