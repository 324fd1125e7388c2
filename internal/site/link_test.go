package site_test

import (
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

func TestUnequalSitesShareWritesAndOutliveMembers(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 3, 32), startSite(t, "west", 3, 8)
	east.create(plain("t"))
	east.fill("t", "old", 40, strings.Repeat("v", 10_000))
	west.link(east, "t")
	west.awaitKeys("t", 40)
	west.put("t", "k", "from west")
	east.put("t", "k", "from east", client.Replaces(east.awaitValues("t", "k", "from west").Context))
	west.awaitValues("t", "k", "from east")

	for _, flow := range []*ringdv1.LinkFlow{west.awaitStatus(isCaughtUp).Incoming, east.awaitStatus(isCaughtUp).Outgoing} {
		if flow.CellsCopied != 32 || flow.Keys < 40 || flow.Bytes == 0 || flow.Bytes > 100_000 {
			t.Errorf("after 400 kB that compress well, the flow is %v", flow)
		}
	}
	if r, err := west.verify(east, "t"); err != nil || r.Keys != 41 || r.Differing+r.Changing > 0 || r.CellsLeft > 0 {
		t.Errorf("verify: %v, %v", r, err)
	}

	must(t, west.cluster.Stop("m2"))
	must(t, east.cluster.Stop("m3"))
	east.fill("t", "east", 20, "v")
	west.fill("t", "west", 20, "v")
	east.awaitKeys("t", 81)
	west.awaitKeys("t", 81)
}
