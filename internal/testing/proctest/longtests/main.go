// Longtests prints arguments for "go test". They select the tests in the given folders that may do less under
// "go test -short". So a run with these arguments completes a run with -short, and repeats little of it.
//
// Run it in the module's root. It goes by names and not by types, so it may name too many tests, but never too few.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

func main() {
	args, err := longTests(os.DirFS("."), os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "longtests:", err)
		os.Exit(1)
	}
	fmt.Println(args)
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

func longTests(module fs.FS, folders []string) (string, error) {
	helpers, tests, err := parseTestCode(module)
	if err != nil {
		return "", err
	}
	var long, packages []string
	for _, folder := range folders {
		own := tests[path.Clean(folder)]
		users := usersOf("Short", slices.Concat(helpers, own))
		before := len(long)
		for name := range users {
			if name == "TestMain" || name == "init" {
				long = append(long, ".*")
			} else if testName.MatchString(name) {
				long = append(long, name)
			}
		}
		if len(long) > before {
			packages = append(packages, "./"+path.Clean(folder))
		}
	}
	slices.Sort(long)
	return "-run ^(" + strings.Join(slices.Compact(long), "|") + ")$ " + strings.Join(packages, " "), nil
}

// parseTestCode returns the test files of each folder, and the other files that import package testing.
func parseTestCode(module fs.FS) (helpers []*ast.File, tests map[string][]*ast.File, err error) {
	tests = make(map[string][]*ast.File)
	err = fs.WalkDir(module, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name() == "testdata" || d.Name()[0] == '.'):
			return fs.SkipDir
		case path.Ext(name) != ".go":
			return nil
		}
		src, err := fs.ReadFile(module, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, src, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		if strings.HasSuffix(name, "_test.go") {
			tests[path.Dir(name)] = append(tests[path.Dir(name)], file)
		} else if slices.ContainsFunc(file.Imports, func(i *ast.ImportSpec) bool { return i.Path.Value == `"testing"` }) {
			helpers = append(helpers, file)
		}
		return nil
	})
	return helpers, tests, err
}

// usersOf returns the names of the functions, methods and variables that mention a name, directly or through each other.
func usersOf(name string, files []*ast.File) map[string]bool {
	mentionedBy := make(map[string][]string)
	for _, file := range files {
		ast.Inspect(file, func(declaration ast.Node) bool {
			var names []*ast.Ident
			switch d := declaration.(type) {
			case *ast.FuncDecl:
				names = []*ast.Ident{d.Name}
			case *ast.ValueSpec:
				names = d.Names
			default:
				return true
			}
			for node := range ast.Preorder(declaration) {
				if mentioned, ok := node.(*ast.Ident); ok {
					for _, user := range names {
						mentionedBy[mentioned.Name] = append(mentionedBy[mentioned.Name], user.Name)
					}
				}
			}
			return false
		})
	}
	users := make(map[string]bool)
	for open := mentionedBy[name]; len(open) > 0; open = open[1:] {
		if !users[open[0]] {
			users[open[0]] = true
			open = append(open, mentionedBy[open[0]]...)
		}
	}
	return users
}
