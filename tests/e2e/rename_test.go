package e2e

import (
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
)

func TestMemberTakesAnotherNameUntilItHasJoined(t *testing.T) {
	t.Parallel()
	first := proctest.Start(t, 1).Members[0]
	join := "--join=" + first.At.GRPC
	m := proctest.New(t, "second", t.TempDir())
	mustSay(t, m.StartRefused("--name=a"), "belongs to no cluster")
	mustSay(t, m.StartRefused("--name=b", join, "--listen", first.At.GRPC), "address already in use")
	mustSay(t, m.StartRefused("--name", first.Name, join, "--role=gateway", "--zone=wrong"), "needs another name")
	m.Start(join)
	self := proctest.Status(t, m).Self
	if self.Name != "second" || self.Role != "storage" || self.Zone != "" {
		t.Errorf("it has joined as %v", self)
	}
	m.Kill()
	mustSay(t, m.StartRefused("--name=c", join), `belongs to member "second"`)
}
