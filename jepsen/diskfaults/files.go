package diskfaults

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"

	"github.com/ringd/ringd/jepsen/diskfaults/layout"
)

// file is a file of a data directory.
type file struct {
	name    string // the path from the data directory
	content []byte
	records layout.Records
	// older has the earlier contents that differ from the present one.
	older []olderCopy
}

// olderCopy is an earlier content of a file, or the content of a file that it has replaced.
type olderCopy struct {
	origin  string
	content []byte
}

// listing has the files of a data directory by kind, and in the order of their names.
type listing map[string][]*file

var numbers = regexp.MustCompile(`\d+([-.]\d+)*`)

// kindOf returns the kind of a file, which is its path with N in place of numbers.
func kindOf(name string) string { return numbers.ReplaceAllString(name, "N") }

// rotatedKinds are the kinds in which the newest file is the one in use. The others are a kind of
// their own, so that they take no trials from it.
var rotatedKinds = []string{"store/MANIFEST-N", "store/N.log"}

// list reads a data directory, also while its member runs.
func list(dir string) (listing, error) {
	files := listing{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		// The harness removes endpoints.json before each start, to see when the member serves.
		if err != nil || entry.IsDir() || name == "endpoints.json" {
			return err
		}
		content, err := os.ReadFile(path.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		files[kindOf(name)] = append(files[kindOf(name)], &file{name: name, content: content})
		return err
	})
	for _, kind := range rotatedKinds {
		if newest := len(files[kind]) - 1; newest > 0 {
			files[kind+"~previous"] = files[kind][:newest]
			files[kind] = files[kind][newest:]
		}
	}
	return files, err
}

// findRecords sets the records of all files. A table or blob file that a kill has left unfinished has none.
func (l listing) findRecords() {
	for _, files := range l {
		for _, f := range files {
			f.records, _ = layout.Of(f.name, f.content)
		}
	}
}

// addOlder gives each file its copy from an earlier listing. A file that did not exist then gets
// the newest one of its kind, as after a lost write to reused blocks.
func (l listing) addOlder(earlier listing, when string) {
	for kind, files := range l {
		for _, f := range files {
			var old *file
			for _, old = range earlier[kind] {
				if old.name == f.name {
					break
				}
			}
			if old != nil && !slices.Equal(old.content, f.content) {
				f.older = append(f.older, olderCopy{path.Base(old.name) + " from " + when, old.content})
			}
		}
	}
}
