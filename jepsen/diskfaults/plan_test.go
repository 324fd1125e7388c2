package diskfaults

import (
	"os"
	"regexp"
	"slices"
	"testing"
	"testing/fstest"
)

// specsOfUnknownFiles returns the trials for three kinds of file that the package does not know.
func specsOfUnknownFiles(t *testing.T) []spec {
	listWith := func(content string) listing {
		dir := t.TempDir()
		f := &fstest.MapFile{Data: []byte(content)}
		if err := os.CopyFS(dir, fstest.MapFS{"a": f, "b": f, "new/17.index": f, "new/18.index": f}); err != nil {
			t.Fatal(err)
		}
		files, err := list(dir)
		if err != nil {
			t.Fatal(err)
		}
		return files
	}
	files := listWith("new")
	files.findRecords()
	files.addOlder(listWith("old"), "earlier")
	return slices.Concat(specsOf(files, cleanStop), specsOf(files, kill))
}

func TestUnknownFileGetsEveryFault(t *testing.T) {
	specs := specsOfUnknownFiles(t)
	for _, class := range faultClasses {
		c := Config{Only: regexp.MustCompile("^new/N.index:" + class)}
		if got := c.plan(specs); len(got) != 4 {
			t.Errorf("%s has the trials %v, want one for each stop and role", class, got)
		}
	}
}

func TestSampleIsEvenAndRepeatable(t *testing.T) {
	c := Config{Seed: 7, Trials: 3 * len(faultClasses), Only: regexp.MustCompile("")}
	sample := c.plan(specsOfUnknownFiles(t))
	kinds, pairs := map[string]bool{}, map[spec]bool{}
	for i, s := range sample {
		kinds[s.kind] = true
		pairs[spec{kind: s.kind, fault: s.fault}] = true
		if len(kinds) != min(i+1, 3) || len(pairs) != i+1 {
			t.Fatalf("the last trial of %v is a repetition", sample[:i+1])
		}
	}
	if again := c.plan(specsOfUnknownFiles(t)); len(again) != c.Trials || !slices.Equal(again, sample) {
		t.Errorf("the same seed gives %v and %v", sample, again)
	}
}

func TestTrialOfLaterRoundCanBeRepeated(t *testing.T) {
	const name = "a:zeros:kill:leader:3"
	c := Config{Only: regexp.MustCompile("^" + name + "$")}
	if got := c.plan(specsOfUnknownFiles(t)); len(got) != 1 || got[0].String() != name {
		t.Errorf("planned %v, want %s", got, name)
	}
}
