package command

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
)

// originOf returns the flag that chooses the cluster of the first backup in a place.
func (s *session) originOf(place ...string) string {
	s.t.Helper()
	_, listed, _ := s.run(words("backup list -o json", place...)...)
	return "--from-cluster=" + regexp.MustCompile(`"cluster": *"([^"]+)"`).FindStringSubmatch(listed)[1]
}

func TestRestoreTakesOnlyWhatWasChosen(t *testing.T) {
	t.Parallel()
	prod, staging := startEmbedded(t, devcluster.Alike(1)), startEmbedded(t, devcluster.Alike(1))
	ofProd, ofStaging := t.TempDir(), t.TempDir()
	prod.runAll("user create leaver --no-password; put b k prod; backup " + ofProd)
	staging.runAll("put b k staging; backup " + ofStaging + "; backup --full " + ofStaging)

	t.Run("users", func(t *testing.T) {
		e := prod.sub(t)
		e.runAll("user remove leaver; delete b k")
		for _, flags := range []string{"", "--overwrite", e.originOf(ofProd), "--users"} {
			e.runAll("restore "+flags, ofProd)
			if isBack := strings.Contains(e.answerTo("user list"), "leaver"); isBack != (flags == "--users") {
				t.Errorf("after restore %s, the removed user is back: %v", flags, isBack)
			}
		}
		e.fails(exit.Usage, "--users", words("restore --users --bucket b", ofProd)...)
		e.fails(exit.Usage, "--users", words("restore --users --skip-users", ofProd)...)
	})
	t.Run("keys in only the last type", func(t *testing.T) {
		e := startEmbedded(t, devcluster.Alike(1))
		e.runAll("bucket-type create zones; put b k v --bucket-type zones")
		e.fails(exit.Usage, "has keys", "restore", ofStaging)
	})
	t.Run("clusters", func(t *testing.T) {
		e, newest := prod.sub(t), "000002-full.ringbackup"
		fromStaging, fromProd := e.originOf(ofStaging), e.originOf(ofProd)
		for _, flags := range []string{"", "--resume", "--salvage", "--number 1", "--bucket b"} {
			e.fails(exit.Usage, strings.Replace(fromStaging, "=", " ", 1), words("restore --overwrite "+flags, ofStaging)...)
		}
		must(os.Link(filepath.Join(ofStaging, newest), filepath.Join(ofProd, newest)))
		e.fails(exit.Usage, "several clusters", words("restore --overwrite", ofProd)...)
		if got := e.answerTo("get b k"); got != "prod" {
			t.Errorf("a refused restore has written %q", got)
		}
		for _, step := range [][2]string{
			{ofProd + " " + fromStaging, "staging"}, {ofProd + " " + fromProd, "prod"}, {filepath.Join(ofStaging, newest), "staging"},
		} {
			if e.runAll("restore --overwrite " + step[0]); e.answerTo("get b k") != step[1] {
				t.Errorf("restore %s has not brought %q", step[0], step[1])
			}
		}
	})
}
