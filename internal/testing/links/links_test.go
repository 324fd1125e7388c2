package links

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestLinks(t *testing.T) {
	repository, err := readTree(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	if len(repository.pages["README.md"].links) == 0 {
		t.Fatal("the README was not read")
	}
	for _, line := range repository.broken() {
		t.Errorf("%s leads nowhere", line)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	// Each ' stands for a backquote.
	const guide = `# Guide
## The job of 'ringctl lock'
## Owners don't agree, *yet*?
## Pub/sub
## disk_low
## Limits
## Limits
'''sh
# A comment
[in a block](nowhere.md)
'''
'[in a span](nowhere.md)'
`
	for _, c := range []struct {
		file, text string
		want       []string
	}{
		{"docs/a.md", "[a](guide.md) [b](../store) [c](/store/DESIGN.md) ![d](a%20plot.png) [e](https://example.com/x.md)", nil},
		{"docs/a.md", "[a](guide.md#the-job-of-ringctl-lock) [b](guide.md#owners-dont-agree-yet) [c](guide.md#pubsub)", nil},
		{"docs/a.md", "# Top\n[a](#top) [b](guide.md#disk_low) [c](guide.md#limits-1)", nil},
		{"docs/a.md", "[a](Guide.md) [b](store) ![c](plot.png) [d](../../docs)", []string{"Guide.md", "store", "plot.png", "../../docs"}},
		{"docs/a.md", "[a](#guide) [b](guide.md#limits-2) [c](guide.md#a-comment)", []string{"#guide", "guide.md#limits-2", "guide.md#a-comment"}},
		{"docs/a.md", "| a |\n|---|\n| [b](cell.md) |\n\n[c][d]\n\n[d]: reference.md", []string{"cell.md", "reference.md"}},
		{"store/log/a.go", `// DESIGN.md, ../DESIGN.md, guide.md#limits, "Pub/sub" in docs/guide.md, https://example.com/x.md`, nil},
		{"store/a.go", `// ../DESIGN.md, docs/gone.md, docs/guide.md#gone.`, []string{"../DESIGN.md", "docs/gone.md", "docs/guide.md#gone"}},
		{"other/a.go", `"see \"Gone\" in docs/guide.md" // DESIGN.md`, []string{`"Gone\" in docs/guide.md`, "DESIGN.md"}},
		{"alerts.yml", "runbook: docs/guide.md#disk_full", []string{"docs/guide.md#disk_full"}},
		{"node_modules/a.md", "[a](nowhere.md)", nil},
	} {
		small, err := readTree(fstest.MapFS{
			"docs/guide.md":   {Data: []byte(strings.ReplaceAll(guide, "'", "`"))},
			"docs/a plot.png": {},
			"store/DESIGN.md": {},
			c.file:            {Data: []byte(c.text)},
		})
		if err != nil {
			t.Fatal(err)
		}
		var want []string
		for _, link := range c.want {
			want = append(want, c.file+": "+link)
		}
		if got := small.broken(); !slices.Equal(got, want) {
			t.Errorf("in %q, the broken links are %q, want %q", c.text, got, want)
		}
	}
}
