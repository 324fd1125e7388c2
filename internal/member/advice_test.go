package member

import (
	"fmt"
	"slices"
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

func TestAForwardedWriteIsAdvisedOnce(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 4)
	a := c.members[0]
	c.create(t, replica.NewBucketType("three", 3))
	share(t, c.members...)
	var keys []replica.Key
	for i := range 200 {
		keys = append(keys, replica.Key{Type: "three", Bucket: "b", Key: fmt.Sprint(i)})
	}
	foreign := slices.IndexFunc(keys, func(k replica.Key) bool {
		return !slices.Contains(a.State().Ring.FirstOwners(a.State().Partition(k), 3), a.dir.ID())
	})
	if foreign < 0 {
		t.Fatal("the member owns all keys")
	}
	must(t, c.members[3].Close())
	w := writeOf(keys[foreign], "v")
	w.Options = replica.Options{W: replica.All, Sloppy: replica.Off}
	advices := func() int { return strings.Count(fmt.Sprint(errOf(a.Write(t.Context(), w))), "lower r or w") }
	wait.Until(t, "the member misses an owner", func() bool { return !a.coord.Up(c.members[3].dir.ID()) && advices() > 0 })
	if n := advices(); n != 1 {
		t.Errorf("the error gives its advice %d times", n)
	}
}
