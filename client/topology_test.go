package client_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// serveRing makes the members return a ring of the given epoch, in which one member owns everything.
func (c *cluster) serveRing(generation, number uint64, owner uint32, edits ...func(*ringdv1.RingResponse)) {
	c.editRing.Store(new(func(r *ringdv1.RingResponse) {
		r.Epoch = &ringdv1.Epoch{Generation: generation, Number: number}
		for _, row := range r.Rows {
			row.Owners = []uint32{owner}
		}
		for _, edit := range edits {
			edit(r)
		}
	}))
}

// taker puts a key, and returns the member that acknowledged it.
func (c *cluster) taker(t *testing.T, cl *client.Client) int {
	t.Helper()
	is(t, errOf(cl.Bucket("b").Put(t.Context(), "k", nil)), nil)
	log := c.log()
	return log[len(log)-1].member
}

// The client follows newer rings, and ignores older and malformed ones.
func TestWhichRingIsFollowed(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		f.serveRing(0, 0, 0, func(r *ringdv1.RingResponse) { r.Rows, r.Members = nil, nil })
		c := f.client(t, nil, f.members[0].address)
		defer c.Close()
		goesTo := func(want int) {
			t.Helper()
			<-time.After(40 * time.Second)
			same(t, results(f.taker(t, c)), want)
		}
		goesTo(0)
		f.serveRing(1, 5, 1)
		goesTo(1)
		f.serveRing(1, 4, 2)
		goesTo(1)
		f.serveRing(2, 1, 2)
		goesTo(2)
		f.serveRing(1, 9, 0)
		goesTo(2)
		for _, damage := range []func(*ringdv1.RingResponse){
			func(r *ringdv1.RingResponse) { r.Rows = r.Rows[:8] },
			func(r *ringdv1.RingResponse) { r.Rows, r.Partitions = r.Rows[:3], 3 },
			func(r *ringdv1.RingResponse) { r.Rows[1].Id = 0 },
			func(r *ringdv1.RingResponse) { r.Rows[1].Owners[0] = 3 },
		} {
			f.serveRing(3, 1, 0, damage)
			goesTo(2)
		}
	})
}

// A client that connects before the partitions have owners learns of them soon, although no request fails.
func TestFirstOwnersAreLearnedSoon(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		f.serveRing(0, 0, 0, func(r *ringdv1.RingResponse) { r.Rows, r.Members = nil, nil })
		c := f.client(t, nil, f.members[0].address)
		defer c.Close()
		<-time.After(5 * time.Second)
		f.serveRing(1, 1, 1)
		<-time.After(3 * time.Second)
		same(t, results(f.taker(t, c)), 1)
	})
}

// A failure makes the client fetch the ring soon, but many failures don't make it fetch the ring often.
func TestFailuresRefreshTheRing(t *testing.T) {
	for _, failure := range []string{unavailable, timedOut} {
		with(t, 2, func(t *testing.T, f *cluster) {
			f.serveRing(1, 1, 0)
			c := f.client(t, nil)
			defer c.Close()
			<-time.After(5 * time.Second)
			var fetches atomic.Int32
			f.serveRing(1, 2, 1, func(*ringdv1.RingResponse) { fetches.Add(1) })
			f.setHook(after(0, failure))
			_, _ = c.Bucket("b").Get(t.Context(), "k")
			f.setHook(nil)
			same(t, results(f.taker(t, c), fetches.Load() <= 11), 1, true)
		})
	}
}

// The client finds a member at its new address, although the epoch stays the same. It does not matter whether the old
// address came from the ring or from the caller.
func TestMemberChangesItsAddress(t *testing.T) {
	for dialed := range 2 {
		with(t, 2, func(t *testing.T, f *cluster) {
			moved := &member{c: f, index: 9, id: f.members[1].id, address: "10.0.0.9:7600"}
			f.strangers = []*member{moved}
			moved.start(false)
			defer moved.kill()
			f.serveRing(1, 1, 1)
			c := f.client(t, nil, f.members[dialed].address)
			defer c.Close()
			same(t, results(f.taker(t, c)), 1)
			f.serveRing(1, 1, 1, func(r *ringdv1.RingResponse) { r.Members[1].GrpcAddress = moved.address })
			<-time.After(time.Minute)
			// An address from the caller is preferred as long as it works.
			same(t, results(f.taker(t, c)), []int{9, 1}[dialed])
			f.members[1].kill()
			for range 60 {
				<-time.After(time.Second)
				f.taker(t, c)
			}
			same(t, results(f.taker(t, c)), 9)
		})
	}
}

// Attempts go to the owners in the order of their slots, and only then to other members. The owners depend on the
// bucket type too.
func TestOrderOfAttempts(t *testing.T) {
	with(t, 4, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.setHook(after(0, unavailable))
		for _, bucketType := range []string{"s", "t", "u"} {
			before := len(f.log())
			_, _ = c.BucketType(bucketType).Bucket("b").Get(t.Context(), "k")
			for i, r := range f.log()[before:] {
				same(t, results(r.member), f.owner(partitionOf(bucketType, "b", "k"), i))
			}
		}
	})
}

// Refreshing the ring does not disturb requests in flight.
func TestRefreshKeepsConnections(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		c := f.client(t, func(c *client.Config) { c.RingRefresh = time.Second }, f.members[0].address)
		defer c.Close()
		f.setHook(after(4*time.Second, `put{}`))
		is(t, errOf(c.Bucket("b").Put(t.Context(), f.keyAt(1), nil, client.Deliver(client.AtMostOnce))), nil)
	})
}

// If another member takes over an address from the ring, it does not get the requests for the former one.
func TestAnotherMemberAtAKnownAddress(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		other := &member{c: f, index: 9, id: "another", address: f.members[1].address}
		f.strangers = []*member{other}
		other.start(false)
		defer other.kill()
		c := f.client(t, nil, f.members[0].address)
		defer c.Close()
		f.connect(t, c)
		f.members[1].kill()
		synctest.Wait()
		for range 2 {
			is(t, errOf(c.AdminOf(f.members[1].id).Status(t.Context(), &ringdv1.StatusRequest{})), client.ErrUnavailable)
		}
	})
}

// If another cluster takes over an address, no kind of request reaches it.
func TestNoRequestReachesAnotherCluster(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		other := another(f)
		defer other.close()
		other.members[0].address = f.members[0].address
		c := f.client(t, nil)
		defer c.Close()
		f.connect(t, c)
		f.members[0].kill()
		synctest.Wait()
		ctx, b := t.Context(), c.Bucket("b")
		for range 2 {
			is(t, errOf(b.Put(ctx, "small", nil)), client.ErrUnavailable)
			is(t, errOf(b.Put(ctx, "large", make([]byte, 300<<10))), client.ErrUnavailable)
			is(t, b.BatchPut(ctx, []client.PutItem{{Key: "1"}, {Key: "2"}})[0].Err, client.ErrUnavailable)
			is(t, errOf(c.Admin().Commit(ctx, &ringdv1.CommitRequest{})), client.ErrUnavailable)
			is(t, errOf(c.Admin().Ring(ctx, &ringdv1.RingRequest{})), client.ErrUnavailable)
			for range b.Keys(ctx) {
			}
		}
		same(t, results(len(other.log())), 0)
	})
}

// A dialed address may answer late, for example because the member checks a password. Calls that went to the
// member's advertised address in the meantime must go on.
func TestLateAnswerAtDialedAddressEndsNoCall(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		const alias = "10.0.1.2:7600"
		m := f.members[1]
		delays := map[string]time.Duration{alias: 200 * time.Millisecond, m.address: 2 * time.Second}
		c := f.client(t, func(c *client.Config) {
			c.DialOptions = []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
				select {
				case <-time.After(delays[address]):
				case <-ctx.Done():
				}
				if address == alias {
					address = m.address
				}
				return f.dial(ctx, address)
			})}
		}, f.members[0].address, alias)
		defer c.Close()
		is(t, errOf(c.AdminOf(m.id).Status(t.Context(), &ringdv1.StatusRequest{})), nil)
	})
}
