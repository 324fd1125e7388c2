package e2e

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// TestLateRemovals: while a member is paused, the client repeats its removals at other members, and then writes
// again. When the member goes on, it carries out its attempts, too. They remove only what was there when the
// client made them, and not what was acknowledged since. With exactly-once delivery they leave no trace.
// Otherwise a deletion may take effect again, and stands beside the new value.
func TestLateRemovals(t *testing.T) {
	t.Parallel()
	c := proctest.Start(t, 3)
	cl := c.Client()
	ctx, cancel := context.WithTimeout(t.Context(), 5*proctest.Within) // for some hundred requests
	defer cancel()
	values := cl.Bucket("b")
	sets := bucketOf(t, c, cl, "sets", ringdv1.DataKind_DATA_KIND_SET)
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Error(err)
		}
	}
	const n = 60
	deliveryOf := func(i int) client.Delivery { return []client.Delivery{client.AtLeastOnce, client.ExactlyOnce}[i%2] }
	var deletes []*ringdv1.DeleteRequest
	var removals []*ringdv1.UpdateRequest
	paused := proctest.KV(t, c.Members[0])
	get(t, paused, "none") // makes the connection, which a paused member would not accept
	pausedTypes := dataTypes(t, c.Members[0])
	for i := range n {
		key := fmt.Sprint(i)
		old, err := values.Put(ctx, key, []byte("old"), client.W(client.All))
		ok(err)
		ok(sets.Set(key).Add(ctx, []string{"e"}, client.W(client.All)))
		setKey := keyIn("sets", "b", key)
		found, err := pausedTypes.Fetch(ctx, &ringdv1.FetchRequest{Key: setKey, Element: []byte("e")})
		if err != nil || len(found.Entries) != 1 {
			t.Fatal(found, err)
		}
		id, setID := client.NewRequestID(), client.NewRequestID()
		options := &ringdv1.WriteOptions{Delivery: ringdv1.Delivery(deliveryOf(i)), Timeout: patient}
		deletes = append(deletes, &ringdv1.DeleteRequest{Key: keyIn("", "b", key), Context: old.Context, RequestId: id[:], Options: options})
		removals = append(removals, &ringdv1.UpdateRequest{Key: setKey, RequestId: setID[:], Options: options, Changes: []*ringdv1.Change{
			{Change: &ringdv1.Change_Remove{Remove: []byte("e")}, Context: found.Entries[0].Context},
		}})
	}

	c.Members[0].Signal(syscall.SIGSTOP)
	var late, all sync.WaitGroup
	var carriedOut atomic.Int64
	tried := func(err error) {
		if err == nil {
			carriedOut.Add(1)
		} else if status.Code(err) != codes.ResourceExhausted { // it may refuse some of so many at once
			t.Error(err)
		}
	}
	for i := range n {
		key, deliver := fmt.Sprint(i), client.Deliver(deliveryOf(i))
		late.Go(func() {
			_, err := paused.Delete(ctx, deletes[i])
			tried(err)
		})
		late.Go(func() {
			_, err := pausedTypes.Update(ctx, removals[i])
			tried(err)
		})
		all.Go(func() {
			_, err := values.Delete(ctx, key, client.WithRequestID(client.RequestID(deletes[i].RequestId)), deliver)
			ok(err)
			_, err = values.Put(ctx, key, []byte("new"))
			ok(err)
		})
		all.Go(func() {
			ok(sets.Set(key).Remove(ctx, []string{"e"}, client.WithRequestID(client.RequestID(removals[i].RequestId)), deliver))
			ok(sets.Set(key).Add(ctx, []string{"e"}))
		})
	}
	all.Wait()
	c.Members[0].Signal(syscall.SIGCONT)
	late.Wait()
	if carriedOut.Load() == 0 {
		t.Error("the member carried out none of the late attempts")
	}

	for i := range n {
		key := fmt.Sprint(i)
		o, err := values.Get(ctx, key, client.R(client.All), client.Sloppy(false))
		siblings := o.Siblings
		if deliveryOf(i) != client.ExactlyOnce {
			siblings = slices.DeleteFunc(siblings, func(s client.Sibling) bool { return s.Deleted })
		}
		if err != nil || len(siblings) != 1 || string(siblings[0].Value) != "new" {
			t.Errorf("%s, deleted and put again: %+v, %v", key, o.Siblings, err)
		}
		is(t, key+", removed and added again", true)(sets.Set(key).Contains(ctx, "e", client.R(client.All), client.Sloppy(false)))
	}
}
