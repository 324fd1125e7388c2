package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica/causal"
)

// twoWrites is a pair of writes of one key, of which the first must not undo the second.
type twoWrites struct {
	bucketType    string
	first, second func(ctx context.Context, b *client.Bucket, key string) error
	// read returns what the key holds, and want is what the second write leaves.
	read func(ctx context.Context, b *client.Bucket, key string) (any, error)
	want any
}

func pairsOfWrites() map[string]twoWrites {
	all, owners := client.R(client.All), client.Sloppy(false)
	put := func(value string) func(context.Context, *client.Bucket, string) error {
		return func(ctx context.Context, b *client.Bucket, key string) error {
			_, err := b.Put(ctx, key, []byte(value), client.Overwrite())
			return err
		}
	}
	remove := func(ctx context.Context, b *client.Bucket, key string) error {
		_, err := b.Delete(ctx, key)
		return err
	}
	values := func(ctx context.Context, b *client.Bucket, key string) (any, error) {
		o, err := b.Get(ctx, key, all, owners)
		if errors.Is(err, client.ErrNotFound) {
			return "", nil
		}
		shown := ""
		for _, s := range o.Siblings {
			shown += string(s.Value)
		}
		return shown, err
	}
	increment := func(ctx context.Context, b *client.Bucket, key string) error { return b.Counter(key).Increment(ctx, 1) }
	assign := func(value string) func(context.Context, *client.Bucket, string) error {
		return func(ctx context.Context, b *client.Bucket, key string) error {
			return b.Register(key).Assign(ctx, []byte(value))
		}
	}
	return map[string]twoWrites{
		"put, put":           {"default", put("old"), put("new"), values, "new"},
		"put, delete":        {"default", put("old"), remove, values, ""},
		"latest put, put":    {"latest", put("old"), put("new"), values, "new"},
		"latest put, delete": {"latest", put("old"), remove, values, ""},
		"increment, the same": {"counters", increment, increment, func(ctx context.Context, b *client.Bucket, key string) (any, error) {
			return b.Counter(key).Value(ctx, all, owners)
		}, int64(2)},
		"assign, assign": {"registers", assign("old"), assign("new"), func(ctx context.Context, b *client.Bucket, key string) (any, error) {
			value, err := b.Register(key).Value(ctx, all, owners)
			return string(value), err
		}, "new"},
		"add, remove": {
			"sets",
			func(ctx context.Context, b *client.Bucket, key string) error {
				return b.Set(key).Add(ctx, []string{"e"})
			},
			func(ctx context.Context, b *client.Bucket, key string) error {
				return b.Set(key).Remove(ctx, []string{"e"})
			},
			func(ctx context.Context, b *client.Bucket, key string) (any, error) {
				return b.Set(key).Contains(ctx, "e", all, owners)
			},
			false,
		},
	}
}

// TestWriteThatWasSentOnceTakesEffectOnce pauses each owner in turn, while keys are written twice through a gateway and through the
// Go client. Whatever the paused owner has got meanwhile must not undo the second writes.
func TestWriteThatWasSentOnceTakesEffectOnce(t *testing.T) {
	t.Parallel()
	c := proctest.Start(t, 3)
	gateway := newGateway(t, "gateway", t.TempDir())
	gateway.Start("--join", c.Members[0].At.GRPC)
	for _, bucketType := range []*ringdv1.BucketType{
		{Name: "latest", LastWriteWins: new(true)},
		{Name: "counters", Data: ringdv1.DataKind_DATA_KIND_COUNTER},
		{Name: "registers", Data: ringdv1.DataKind_DATA_KIND_REGISTER},
		{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET},
	} {
		createType(t, proctest.Admin(t, c.Members[0]), bucketType)
	}
	direct := c.Client()
	writers := map[string]*client.Client{"client": direct, "gateway": clientOfOnly(t, gateway)}
	ctx, cancel := context.WithTimeout(t.Context(), 5*proctest.Within)
	defer cancel()
	each := func(round string, do func(w twoWrites, through *client.Client, key string)) {
		var all sync.WaitGroup
		for name, w := range pairsOfWrites() {
			for way, through := range writers {
				for i := range 4 {
					all.Go(func() { do(w, through, fmt.Sprint(round, ": ", name, " through the ", way, " ", i)) })
				}
			}
		}
		all.Wait()
	}
	for _, paused := range c.Members {
		// These writes make the connections, which a paused member would not accept.
		each("before "+paused.Name, func(w twoWrites, through *client.Client, key string) {
			_ = w.first(ctx, through.BucketType(w.bucketType).Bucket("b"), key)
		})
		repair(t, c)
		paused.Signal(syscall.SIGSTOP)
		var unknown sync.Map
		var acknowledged atomic.Int64
		each(paused.Name, func(w twoWrites, through *client.Client, key string) {
			b := through.BucketType(w.bucketType).Bucket("b")
			if err := errors.Join(w.first(ctx, b, key), w.second(ctx, b, key)); err != nil {
				t.Logf("%s: %v", key, err)
				unknown.Store(key, true)
				return
			}
			acknowledged.Add(1)
		})
		paused.Signal(syscall.SIGCONT)
		if all := int64(len(pairsOfWrites()) * len(writers) * 4); acknowledged.Load() < all*9/10 {
			t.Errorf("while %s was paused, %d of %d pairs of writes were acknowledged", paused.Name, acknowledged.Load(), all)
		}
		repair(t, c)
		each(paused.Name, func(w twoWrites, _ *client.Client, key string) {
			if _, ok := unknown.Load(key); !ok {
				is(t, key, w.want)(w.read(ctx, direct.BucketType(w.bucketType).Bucket("b"), key))
			}
		})
	}
}

// clientOfOnly returns a client that can reach no other member than p.
func clientOfOnly(t *testing.T, p *proctest.Process) *client.Client {
	t.Helper()
	config := client.DefaultConfig()
	config.AttemptAfter = proctest.Within
	config.DialOptions = []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		if address != p.At.GRPC {
			return nil, errors.New("no route")
		}
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	})}
	cl, err := client.DialConfig(within(t), config, p.At.GRPC)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cl.Close() })
	return cl
}

// TestFirstAttemptComesAfterTheNextWrite has an owner miss a resent put. It then takes the caller's next put, and at last the
// first attempt of the earlier one.
func TestFirstAttemptComesAfterTheNextWrite(t *testing.T) {
	t.Parallel()
	c := proctest.Start(t, 3)
	createType(t, proctest.Admin(t, c.Members[0]), &ringdv1.BucketType{Name: "latest", LastWriteWins: new(true)})
	ctl(t, c.Members[0], "settings", "set", "anti_entropy_every", "1h")
	put := func(at *proctest.Process, k *ringdv1.Key, value string, id client.RequestID, replaces []byte, resent bool) (written []byte) {
		wait.For(t, "a put at "+at.Name, func(ctx context.Context) error {
			r, err := proctest.KV(t, at).Put(ctx, &ringdv1.PutRequest{
				Key: k, Value: []byte(value), RequestId: id[:], Context: replaces, Options: &ringdv1.WriteOptions{Resent: resent},
			})
			written = r.GetContext()
			return err
		})
		return written
	}
	late, other := c.Members[2], c.Members[0]
	latest, plain, id := keyIn("latest", "b", "k"), key("k"), client.NewRequestID()
	late.Stop()
	put(other, latest, "old", id, nil, true)
	old := put(other, plain, "old", id, nil, true)
	late.Launch()
	late.WaitServing()
	other.Stop() // so that only the third member can tell that the first attempts are void
	put(late, latest, "new", client.NewRequestID(), nil, false)
	put(late, plain, "new", client.NewRequestID(), old, false)
	for _, k := range []*ringdv1.Key{latest, plain} {
		put(late, k, "old", id, nil, false)
		r, err := proctest.KV(t, late).Get(within(t), &ringdv1.GetRequest{Key: k})
		is(t, "the values in type "+k.BucketType, []string{"new"})(valuesOf(r), err)
	}
}

// TestResentPutLeavesALaterValue loses the answer to a put, whose value another client then replaces.
func TestResentPutLeavesALaterValue(t *testing.T) {
	t.Parallel()
	kv, id := proctest.KV(t, proctest.Start(t, 1).Members[0]), client.NewRequestID()
	request := &ringdv1.PutRequest{Key: key("k"), Value: []byte("old"), RequestId: id[:]}
	first, err := kv.Put(within(t), request)
	if err != nil {
		t.Fatal(err)
	}

	wait.For(t, "a value with a later timestamp", func(ctx context.Context) error {
		r, err := kv.Put(ctx, &ringdv1.PutRequest{Key: key("k"), Value: []byte("new"), Context: first.Context, Return: ringdv1.PutRequest_RETURN_HEAD})
		if err != nil {
			return err
		}
		if first = r; r.Siblings[0].ModifiedUnixMs <= causal.RequestID(id).Time().UnixMilli() {
			return errors.New("it was written in the same millisecond")
		}
		return nil
	})
	request.Options = &ringdv1.WriteOptions{Resent: true}
	_, err = kv.Put(within(t), request)
	refusal{code: codes.Aborted, field: "resent"}.check(t, err)
	is(t, "the values", []string{"new"})(valuesOf(get(t, kv, "k")), nil)
}

// A member takes a resent write only if it can tell what became of the first attempt.
func TestWritesThatCantBeResent(t *testing.T) {
	t.Parallel()
	c := proctest.Start(t, 4)
	at, resent := c.Members[0], &ringdv1.WriteOptions{Resent: true}
	kv := proctest.KV(t, at)
	ahead := causal.NewRequestID(time.Now().Add(proctest.Within), [10]byte{})
	_, err := kv.Put(within(t), &ringdv1.PutRequest{Key: key("k"), RequestId: ahead[:], Options: resent})
	invalid("request_id", "can't be resent").check(t, err)

	createType(t, proctest.Admin(t, at), &ringdv1.BucketType{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET})
	add := func(element string) *ringdv1.Change {
		return &ringdv1.Change{Change: &ringdv1.Change_Add{Add: []byte(element)}}
	}
	_, err = dataTypes(t, at).Update(within(t), &ringdv1.UpdateRequest{Key: keyIn("sets", "b", "k"), Changes: []*ringdv1.Change{add("a"), add("b")}, Options: resent})
	invalid("resent", "a single add").check(t, err)

	// Two members are left. Of some keys, one is an owner and the other a fallback.
	c.Members[2].Stop()
	c.Members[3].Stop()
	refused := 0
	for i := range 40 {
		if _, err := kv.Put(within(t), &ringdv1.PutRequest{Key: key(fmt.Sprint(i)), Options: resent}); err != nil {
			refused++
		}
	}
	if refused == 0 {
		t.Error("a fallback has stood in for an owner of a resent put")
	}
}
