package requests_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

func TestAdviceTellsSlowOwnersFromMissingOnes(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a, b := c.Members[0], c.Members[1]
	read := func(o replica.Options) error {
		return expect.ErrOf(a.Get(t.Context(), replica.Get{Key: membertest.Key("k"), Options: o}))
	}
	membertest.Hold[replica.Read](t, c.Filters[b])
	wait.Until(t, "a longer timeout is advised", func() bool {
		return strings.Contains(fmt.Sprint(read(replica.Options{Timeout: 50 * time.Millisecond})), "a longer timeout helps")
	})
	c.Filters[b].Clear()
	expect.NoError(t, b.Close())
	for _, request := range []func() error{
		func() error { return read(replica.Options{}) },
		func() error { return expect.ErrOf(a.Write(t.Context(), membertest.WriteOf(membertest.Key("k"), "v"))) },
	} {
		wait.Until(t, "a lower r or w is advised", func() bool {
			text := fmt.Sprint(request())
			return strings.Contains(text, "reaches only 1 of the 2 owners") && strings.Contains(text, "lower r or w") && !strings.Contains(text, "timeout")
		})
	}
	expect.NoError(t, read(replica.Options{R: 1}))
}

func TestAForwardedWriteIsAdvisedOnce(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 4)
	a := c.Members[0]
	c.Create(t, replica.NewBucketType("three", 3))
	membertest.Share(t, c.Members...)
	var keys []replica.Key
	for i := range 200 {
		keys = append(keys, replica.Key{Type: "three", Bucket: "b", Key: fmt.Sprint(i)})
	}
	foreign := slices.IndexFunc(keys, func(k replica.Key) bool {
		return !slices.Contains(a.State().Ring.FirstOwners(a.State().Partition(k), 3), a.ID)
	})
	if foreign < 0 {
		t.Fatal("the member owns all keys")
	}
	expect.NoError(t, c.Members[3].Close())
	w := membertest.WriteOf(keys[foreign], "v")
	w.Options = replica.Options{W: replica.All, Sloppy: replica.Off}
	advices := func() int { return strings.Count(fmt.Sprint(expect.ErrOf(a.Write(t.Context(), w))), "lower r or w") }
	wait.Until(t, "the member misses an owner", func() bool { return !a.Coordinator.Up(c.Members[3].ID) && advices() > 0 })
	if n := advices(); n != 1 {
		t.Errorf("the error gives its advice %d times", n)
	}
}
