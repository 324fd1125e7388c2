package client_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// informed returns a client that has made enough requests to look up the default type, which has the given properties.
func (c *cluster) informed(t *testing.T, properties string, change func(*client.Config)) *client.Client {
	c.bucketType = parse(new(ringdv1.BucketType), properties)
	cl := c.client(t, change)
	c.spread(64, getter(t, cl))
	synctest.Wait()
	return cl
}

func getter(t *testing.T, c *client.Client) func(string) {
	return func(key string) { _, _ = c.Bucket("b").Get(t.Context(), key) }
}

func putter(t *testing.T, c *client.Client, size int, options ...client.PutOption) func(string) {
	return func(key string) { _, _ = c.Bucket("b").Put(t.Context(), key, make([]byte, size), options...) }
}

// spread calls do for n keys. It returns how many requests each member got, and how many went to each slot of their keys.
func (c *cluster) spread(n int, do func(key string)) (byMember, bySlot []int) {
	before := len(c.log())
	for i := range n {
		do(fmt.Sprint(i))
	}
	members := len(c.members)
	byMember, bySlot = make([]int, members), make([]int, members)
	for _, r := range c.log()[before:] {
		byMember[r.member]++
		bySlot[(r.member-c.owner(partitionOf("default", "b", r.key), 0)+members)%members]++
	}
	return byMember, bySlot
}

func (c *cluster) preferredBy(t *testing.T, cl *client.Client) *member {
	t.Helper()
	byMember, _ := c.spread(20, getter(t, cl))
	if slices.Max(byMember) < 19 { // one may be a sample
		t.Fatalf("the members got %v requests", byMember)
	}
	return c.members[slices.Index(byMember, slices.Max(byMember))]
}

func (c *cluster) wantFirstOwners(t *testing.T, what string, do func(key string)) {
	t.Helper()
	if _, bySlot := c.spread(20, do); bySlot[0] != 20 {
		t.Errorf("%s: the slots got %v requests", what, bySlot)
	}
}

func TestWhichRequestsPreferAnOwner(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.informed(t, `n:3`, nil)
		defer c.Close()
		preferred := f.preferredBy(t, c)
		old := client.Context("12345678")
		for what, do := range map[string]func(string){
			"puts":    putter(t, c, 100),
			"deletes": func(key string) { _, _ = c.Bucket("b").Delete(t.Context(), key, client.Replaces(old)) },
		} {
			if byMember, _ := f.spread(20, do); byMember[preferred.index] != 20 {
				t.Errorf("%s: the members got %v", what, byMember)
			}
		}
		f.wantFirstOwners(t, "ExactlyOnce", putter(t, c, 1, client.Deliver(client.ExactlyOnce)))
		f.wantFirstOwners(t, "large puts", putter(t, c, 17<<10))
	})
}

func TestWhichTypesPreferAnOwner(t *testing.T) {
	for _, properties := range []string{`n:3 strict:true`, `n:3 data:1`, `n:3 request_rate:9`, `n:3 r{number:1}`, `n:1`} {
		with(t, 3, func(t *testing.T, f *cluster) {
			c := f.informed(t, properties, nil)
			defer c.Close()
			f.wantFirstOwners(t, properties, getter(t, c))
		})
	}
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.informed(t, `n:3`, func(c *client.Config) { c.FirstOwner = true })
		defer c.Close()
		f.wantFirstOwners(t, "FirstOwner", getter(t, c))
	})
	with(t, 4, func(t *testing.T, f *cluster) {
		c := f.informed(t, `n:2 r{number:1} w{symbol:ALL}`, nil)
		defer c.Close()
		if _, bySlot := f.spread(100, getter(t, c)); bySlot[1] == 0 || bySlot[0]+bySlot[1] != 100 {
			t.Errorf("with n=2, the slots got %v requests", bySlot)
		}
	})
}

func TestClientsPreferDifferentMembers(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		preferred := make(map[*member]bool)
		for i := 0; len(preferred) < 2; i++ {
			if i == 30 {
				t.Fatal("30 clients prefer the same member")
			}
			c := f.informed(t, `n:3`, nil)
			defer c.Close()
			preferred[f.preferredBy(t, c)] = true
		}
	})
}

// A client spreads its requests while its preferred member is in trouble, and returns afterwards.
func TestSpreadsWhilePreferredMemberIsInTrouble(t *testing.T) {
	for name, trouble := range map[string]struct {
		hook     hook
		requests int // until the client has noticed
	}{
		"overloaded":           {func(context.Context, *member, *request) *response { return refuse(codes.ResourceExhausted) }, 2},
		"very slow":            {after(300*time.Millisecond, `get{}`), 1},
		"slower than the rest": {after(5*time.Millisecond, `get{}`), 2048},
	} {
		with(t, 3, func(t *testing.T, f *cluster) {
			c := f.informed(t, `n:3`, func(c *client.Config) { c.HedgeShare = 0 }) // hedges would hide the trouble
			defer c.Close()
			preferred := f.preferredBy(t, c)
			preferred.setHook(trouble.hook)
			f.spread(trouble.requests, getter(t, c))
			preferred.setHook(nil)
			<-time.After(100 * time.Millisecond) // its late answer ends any suspicion
			f.wantFirstOwners(t, name, getter(t, c))
			<-time.After(2 * time.Second)
			f.connect(t, c)
			if f.preferredBy(t, c) != preferred {
				t.Errorf("%s: another member is preferred afterwards", name)
			}
		})
	}
}

// Members that are equally slow are no reason to spread. With last-write-wins, no put goes to another member as a sample.
func TestStaysWithPreferredMember(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.informed(t, `n:3 last_write_wins:true`, nil)
		defer c.Close()
		preferred := f.preferredBy(t, c)
		if byMember, _ := f.spread(300, putter(t, c, 1)); byMember[preferred.index] != 300 {
			t.Errorf("the members got %v puts", byMember)
		}
		f.setHook(after(100*time.Millisecond, `get{}`))
		if byMember, _ := f.spread(2100, getter(t, c)); byMember[preferred.index] != 2100-8 {
			t.Errorf("the members got %v reads", byMember)
		}
	})
}

func TestSpreadsBeyondAFullFrame(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.informed(t, `n:3`, nil)
		defer c.Close()
		f.setHook(after(time.Millisecond, `get{}`))
		byMember, _ := f.spread(500, func(key string) { go getter(t, c)(key); synctest.Wait() })
		<-time.After(time.Second)
		if slices.Min(byMember) < 40 || slices.Max(byMember) < 256 {
			t.Errorf("the members got %v requests", byMember)
		}
	})
}

// The owners take turns at the batches of a restore, and a member that can't be reached is left out.
func TestRestoreGoesToOwners(t *testing.T) {
	with(t, 4, func(t *testing.T, f *cluster) {
		var asked []string
		c := f.client(t, func(c *client.Config) {
			c.DialOptions = append(c.DialOptions, grpc.WithUnaryInterceptor(
				func(ctx context.Context, method string, args, reply any, cc *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
					if out, ok := reply.(*ringdv1.RestoreResponse); ok {
						asked, out.Results = append(asked, cc.Target()), []*ringdv1.RestoreResponse_Result{{}}
						return nil
					}
					return next(ctx, method, args, reply, cc, opts...)
				}))
		})
		defer c.Close()
		restore := func(entry *ringdv1.Entry) []string {
			asked = nil
			for range 3 {
				key := &ringdv1.Key{BucketType: "default", Bucket: []byte("b"), Key: []byte(f.keyAt(1))}
				_, _, err := c.Restore(t.Context(), &ringdv1.RestoreRequest{Records: []*ringdv1.Record{{Key: key, Entry: entry}}})
				is(t, err, nil)
			}
			slices.Sort(asked)
			return slices.Compact(asked)
		}
		same(t, results(restore(nil), restore(new(ringdv1.Entry))), f.addresses()[1:], f.addresses()[1:2])
		f.members[1].kill()
		same(t, results(slices.Contains(restore(nil), f.members[1].address)), false)
	})
}

// With last-write-wins, an attempt that a busy member begins late would replace the caller's next write.
func TestWriteByTheClockWaitsForABusyMember(t *testing.T) {
	for properties, attempts := range map[string]int{`n:3`: 2, `n:3 last_write_wins:true`: 1} {
		with(t, 3, func(t *testing.T, f *cluster) {
			c := f.informed(t, properties, nil)
			defer c.Close()
			late := after(600*time.Millisecond, `put{}`)
			f.preferredBy(t, c).setHook(func(ctx context.Context, m *member, r *request) *response {
				if r.GetPut() == nil {
					return nil
				}
				return late(ctx, m, r)
			})
			before := len(f.log())
			var put sync.WaitGroup
			put.Go(func() { putter(t, c, 1)("slow") })
			for range 10 {
				<-time.After(50 * time.Millisecond)
				getter(t, c)("other")
			}
			put.Wait()
			got := 0
			for _, r := range f.log()[before:] {
				if r.key == "slow" {
					got++
				}
			}
			if got != attempts {
				t.Errorf("%s: %d attempts, want %d", properties, got, attempts)
			}
		})
	}
}
