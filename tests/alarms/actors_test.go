package alarms

import (
	"context"
	"fmt"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// crashLoop writes to bucket types of every n. A vnode has an actor for each, so fewer crashes are enough.
func crashLoop(t *trial) {
	const entries, crashesMax = 200, 250
	t.start(3)
	types := []*ringdv1.BucketType{{Name: "two", N: 2}, {Name: "three", N: 3}, {Name: "all", Everywhere: true}}
	for _, bucketType := range types {
		createType(t.T, t.Cluster, bucketType)
	}
	t.set("anti_entropy_every", "10s")
	crashing := t.Members[2]
	writeAll := func(round int) {
		kv := proctest.KV(t.T, crashing)
		for i := range 4 * partitions * len(types) {
			k := keyOf(fmt.Sprint(round, "-", i))
			k.BucketType = types[i%len(types)].Name
			wait.For(t.T, "a put", func(ctx context.Context) error {
				_, err := kv.Put(ctx, &ringdv1.PutRequest{Key: k})
				return err
			})
		}
	}
	t.show(problem{
		what: "a member is killed again and again, and coordinates writes in between",
		cause: func() {
			for round := range crashesMax {
				writeAll(round)
				crashing.Kill()
				crashing.Start()
				n, err := process.Metric(within(t.T), t.Members[0].At.HTTP, "ringd_vnode_seen_entries_max")
				check(t.T, err)
				if n >= entries {
					return
				}
			}
			t.Fatalf("after %d crashes, no seen vector has %d entries", crashesMax, entries)
		},
		mend:        func() {},
		raises:      []alarm{{"actors_growing", "m0", `has grown to 2\d\d entries`}},
		mayRaise:    []string{"actors_growing", "repair_behind"},
		restarts:    true,
		longestWait: 30 * time.Minute,
	})
}
