package e2e

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// readBack puts a new key at one member, and gets it at another, with the default quorums.
func readBack(ctx context.Context, writer, reader ringdv1.KVClient, bucketType, name string) error {
	key := &ringdv1.Key{BucketType: bucketType, Bucket: []byte("b"), Key: []byte(name)}
	if _, err := writer.Put(ctx, &ringdv1.PutRequest{Key: key, Value: []byte("v")}); err != nil {
		return fmt.Errorf("put %v: %w", key, err)
	}
	found, err := reader.Get(ctx, &ringdv1.GetRequest{Key: key})
	if err != nil {
		return fmt.Errorf("get %v: %w", key, err)
	}
	if len(found.Siblings) == 0 {
		return fmt.Errorf("the get of %v has missed the put before it", key)
	}
	return nil
}

func TestGetsFindPutsWhileMembersJoinAndLeave(t *testing.T) {
	t.Parallel()
	c := proctest.Start(t, 3)
	joining(t, c, "m3", "m4")
	var members []ringdv1.KVClient
	for _, p := range c.Members[:3] {
		members = append(members, proctest.KV(t, p))
	}
	types := []*ringdv1.BucketType{{Name: "one", N: 1}, {Name: "two", N: 2}, {Name: "three"}, {Name: "all", Everywhere: true}}
	for _, bucketType := range types {
		bucketType.Timeout = durationpb.New(wait.Within)
		createType(t, proctest.Admin(t, c.Members[0]), bucketType)
	}
	// On a busy machine, a member may answer nothing for seconds. It must not count as down then.
	ctl(t, c.Members[0], "settings", "set", "read_after", "20s")
	ctl(t, c.Members[0], "settings", "set", "sloppy_after", "20s")

	var isOver atomic.Bool
	var clients sync.WaitGroup
	defer clients.Wait()
	defer isOver.Store(true)
	for _, bucketType := range types {
		for client := range 3 {
			clients.Go(func() {
				for i := 0; !isOver.Load() && !t.Failed(); i++ {
					name := fmt.Sprint(client, "-", i)
					if err := readBack(t.Context(), members[i%3], members[(i+1)%3], bucketType.Name, name); err != nil {
						t.Error(err)
					}
				}
			})
		}
	}
	for _, action := range []ringdv1.MemberChange_Action{ringdv1.MemberChange_JOIN, ringdv1.MemberChange_LEAVE} {
		stage(t, c.Members[0], change("m3", action), change("m4", action))
		commit(t, c.Members[0])
		settled(t, c.Members[0], c.Members[:3]...)
	}
}

// A frozen member keeps its connections open. Two of five are frozen, so some keys have one owner left.
func TestFallbacksStandInForFrozenOwners(t *testing.T) {
	t.Parallel()
	c := proctest.Start(t, 5)
	createType(t, proctest.Admin(t, c.Members[0]), &ringdv1.BucketType{Name: "t", Timeout: durationpb.New(10 * time.Second)})
	kv := proctest.KV(t, c.Members[0])
	for i := range 20 {
		wait.For(t, "the type to serve", func(ctx context.Context) error { return readBack(ctx, kv, kv, "t", fmt.Sprint("before", i)) })
	}
	for _, p := range c.Members[3:] {
		p.Signal(syscall.SIGSTOP)
		defer p.Signal(syscall.SIGCONT)
	}
	// The timeout ends before the connections are found dead.
	var clients sync.WaitGroup
	for i := range 60 {
		clients.Go(func() {
			if err := readBack(t.Context(), kv, kv, "t", fmt.Sprint(i)); err != nil {
				t.Error(err)
			}
		})
	}
	clients.Wait()
}
