// Compatible checks that a program which compiles with a release of ringd also compiles with a later
// tree. It compares the packages that docs/packages.md promises, and "make lint" runs it.
//
//	compatible RELEASE_DIR TREE_DIR
package main

import (
	"fmt"
	"go/types"
	"log"
	"os"
	"regexp"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

const module = "github.com/ringd/ringd"

var promised = []string{"", "/client", "/client/coord", "/service", "/daemon", "/devcluster", "/api/ringd/v1"}

// internalFolders matches the folders above an internal package. No program can import such a
// package, so none notices if it moves.
var internalFolders = regexp.MustCompile(regexp.QuoteMeta(module) + `/internal/(\w+/)*`)

// newRPC matches the message of apidiff about a method that a service of the protocol has gained. As
// usual with gRPC, a program that implements such an interface has to embed an implementation.
var newRPC = regexp.MustCompile(`^ringdv1\.\w+(Client|Server)\.\w+: added$`)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: compatible RELEASE_DIR TREE_DIR")
	}
	release, tree := load(os.Args[1]), load(os.Args[2])
	var breaks []string
	for _, path := range promised {
		old, now := release[module+path], tree[module+path]
		for _, c := range apidiff.Changes(old, now).Changes {
			if !c.Compatible && !isOnlyMove(c.Message) && !newRPC.MatchString(old.Name()+"."+c.Message) {
				breaks = append(breaks, old.Name()+"."+c.Message)
			}
		}
		for _, name := range old.Scope().Names() {
			was, is := old.Scope().Lookup(name), now.Scope().Lookup(name)
			if _, isAlias := was.Type().(*types.Alias); isAlias && was.Exported() && is != nil {
				breaks = append(breaks, changedFields(old.Name()+"."+name, was.Type(), is.Type())...)
			}
		}
	}
	if len(breaks) > 0 {
		log.Fatalf("%s\nThese changes break programs: see docs/packages.md", strings.Join(breaks, "\n"))
	}
}

// load returns the promised packages of the tree in dir, by their import paths.
func load(dir string) map[string]*types.Package {
	var paths []string
	for _, path := range promised {
		paths = append(paths, module+path)
	}
	// With NeedDeps, the loader reads the source. Without, it would compile the whole release, which takes minutes.
	mode := packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedDeps
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: mode}, paths...)
	if err != nil {
		log.Fatal(err)
	}
	if packages.PrintErrors(loaded) > 0 {
		log.Fatalf("%s does not compile", dir)
	}
	byPath := make(map[string]*types.Package)
	for _, p := range loaded {
		byPath[p.PkgPath] = p.Types
	}
	return byPath
}

// isOnlyMove reports whether a message of apidiff names two types that differ only in the folders of
// internal packages.
func isOnlyMove(message string) bool {
	_, change, _ := strings.Cut(message, ": changed from ")
	old, now, _ := strings.Cut(change, " to ")
	return old != now && withoutFolders(old) == withoutFolders(now)
}

func withoutFolders(typeName string) string { return internalFolders.ReplaceAllString(typeName, "") }

// changedFields describes the exported fields of old, at any depth, that now lacks or has with another
// type. For an alias such as ringd.Config, apidiff compares only the name of the type behind it.
func changedFields(name string, old, now types.Type) (breaks []string) {
	fields, isStruct := old.Underlying().(*types.Struct)
	if !isStruct {
		return nil
	}
	for was := range fields.Fields() {
		if !was.Exported() {
			continue
		}
		field := name + "." + was.Name()
		is, _, _ := types.LookupFieldOrMethod(now, true, nil, was.Name())
		switch {
		case is == nil:
			breaks = append(breaks, field+": removed")
		case withoutFolders(was.Type().String()) != withoutFolders(is.Type().String()):
			breaks = append(breaks, fmt.Sprintf("%s: changed from %s to %s", field, was.Type(), is.Type()))
		default:
			breaks = append(breaks, changedFields(field, was.Type(), is.Type())...)
		}
	}
	return breaks
}
