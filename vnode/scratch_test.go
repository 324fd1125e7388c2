package vnode_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode"
)

// newCachingLeader returns an owner that leads the given keys, and has them in its cache. Each has its name as its value.
func newCachingLeader(t *testing.T, keys ...string) *bench {
	b := newStrictOwner(t, self, other, third)
	b.config.CacheBytes = 1 << 20
	b.crash()
	for i, key := range keys {
		for range i + 1 { // so that the ballots differ
			b.lead(replica.Propose{Write: replica.Write{Key: keyNamed(key), Value: []byte(key)}})
		}
	}
	return b
}

func TestAnswersOutlastLaterRequests(t *testing.T) {
	b := newCachingLeader(t, "strict/a", "strict/b")
	first := b.do(get("strict/a")).(replica.ReadAnswer)
	b.do(replica.Read{Key: keyNamed("strict/b")})
	b.do(get("strict/b"))
	o, err := causal.DecodeObject(first.Object)
	b.equal("the first answer", []any{values(o), first.Context, err}, []any{"[strict/a]", o.Context, nil})
}

// The few allocations that remain are those of the answer.
func TestCachedRegistersAreDecodedWithoutAllocations(t *testing.T) {
	b := newCachingLeader(t, "strict/k")
	accept := replica.Accept{Key: strictKey, Object: b.do(get("strict/k")).(replica.ReadAnswer).Object}
	for _, m := range []replica.Message{replica.Read{Key: strictKey}, accept} {
		events := []vnode.Event{b.address(m)}
		if n := testing.AllocsPerRun(100, func() { b.machine.Step(b.now, events, b.disk) }); n > 3 {
			t.Errorf("%T allocates %.1f times", m, n)
		}
	}
}
