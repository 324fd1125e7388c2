package command

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
)

// lateYes is a person who agrees after something has happened.
type lateYes func()

func (happen lateYes) Read(p []byte) (int, error) {
	happen()
	return copy(p, "y\n"), nil
}

func TestPromotionLosesNoMoreThanWasAgreed(t *testing.T) {
	t.Parallel()
	east, west := startEmbedded(t, devcluster.Alike(1)), startEmbedded(t, devcluster.Alike(1))
	east.ok("bucket-type", "create", "names", "--strict")
	west.ok("site", "link", "east", east.env[addrVariable], "--as", "west", "--bucket-type", "names")
	west.ok("site", "status", "--wait", "1m")
	east.ok("site", "demote", "names", "--yes")
	if out := east.ok("site", "promote", "names", "--no-loss"); !strings.Contains(out, "Nothing is lost") || !strings.Contains(out, "is now the home") {
		t.Errorf("calling the move off: %s", out)
	}

	east.ok("site", "demote", "names", "--yes")
	person := *west.session
	person.terminal, person.in = true, lateYes(func() { west.ok("site", "unlink", "east") })
	if code, _, said := person.run("site", "promote", "names"); code == exit.OK || !strings.Contains(said, "Nothing is lost") || !strings.Contains(said, "more than was accepted") {
		t.Errorf("exit code %d after %s", code, said)
	}
	west.fails(exit.Failed, "This promotion is forced", "site", "promote", "names", "--no-loss")
	west.fails(exit.Usage, "The last transactions may be incomplete", "site", "promote", "names")
	west.fails(exit.Usage, "read-only", "put", "b", "k", "v", "--bucket-type", "names")
	west.ok("site", "promote", "names", "--yes")
}

func TestLinkAsksBeforeItRevivesKeys(t *testing.T) {
	t.Parallel()
	east, west := startEmbedded(t, devcluster.Alike(1)), startEmbedded(t, devcluster.Alike(1))
	link := []string{"site", "link", "east", east.env[addrVariable], "--bucket-type", "sessions"}
	east.ok("bucket-type", "create", "sessions", "--last-write-wins")
	west.ok(link...)
	west.ok("site", "unlink", "east")
	west.ok("put", "b", "k", "v", "--bucket-type", "sessions")
	west.fails(exit.Usage, `may bring deleted keys back: bucket type "sessions"`, link...)
	west.ok(append(link, "--yes")...)
}
