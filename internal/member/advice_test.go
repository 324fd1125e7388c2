package member

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

func TestAdviceTellsSlowOwnersFromMissingOnes(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	a, b := c.members[0], c.members[1]
	read := func(o replica.Options) error {
		return errOf(a.Get(t.Context(), replica.Get{Key: key("k"), Options: o}))
	}
	hold[replica.Read](t, c.filters[b])
	wait.Until(t, "a longer timeout is advised", func() bool {
		return strings.Contains(fmt.Sprint(read(replica.Options{Timeout: 50 * time.Millisecond})), "a longer timeout helps")
	})
	c.filters[b].clear()
	must(t, b.Close())
	for _, request := range []func() error{
		func() error { return read(replica.Options{}) },
		func() error { return errOf(a.Write(t.Context(), writeOf(key("k"), "v"))) },
	} {
		wait.Until(t, "a lower r or w is advised", func() bool {
			text := fmt.Sprint(request())
			return strings.Contains(text, "reaches only 1 of the 2 owners") && strings.Contains(text, "lower r or w") && !strings.Contains(text, "timeout")
		})
	}
	must(t, read(replica.Options{R: 1}))
}
