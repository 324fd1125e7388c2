//go:build box

package kubetest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// These match what a reader of the manual has to replace.
var (
	exampleImage = regexp.MustCompile(`registry\.example\.com/ringd:\w+`)
	examplePlace = regexp.MustCompile(`s3://BUCKET[\w/]*`)
)

// manual returns the commands in the first block below a heading of docs/kubernetes.md, with this node's image and bucket.
func manual(t *testing.T, heading string) []string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(repository, "docs", "kubernetes.md"))
	must(t, err)
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, block, _ := strings.Cut(section, "```sh\n")
	block, _, found := strings.Cut(block, "\n```")
	if !found {
		t.Fatalf("docs/kubernetes.md has no commands below the heading %q", heading)
	}
	block = exampleImage.ReplaceAllLiteralString(block, image)
	block = examplePlace.ReplaceAllLiteralString(block, backupPlace)
	return strings.Split(strings.ReplaceAll(block, "\\\n", ""), "\n")
}

// follow types the commands below a heading of the manual. There may be at most commandsMax.
func (c *cluster) follow(t *testing.T, heading string, commandsMax int) {
	t.Helper()
	commands := manual(t, heading)
	t.Logf("%q takes %d commands", heading, len(commands))
	if len(commands) > commandsMax {
		t.Errorf("that is more than %d", commandsMax)
	}
	for _, command := range commands {
		c.diary.note("%s", c.run(t, command))
	}
}
