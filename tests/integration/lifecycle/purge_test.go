package lifecycle_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// A hint may have the only copy of a deletion.
func TestPurgeWaitsForTheHintsOfOtherMembers(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a, b := c.Members[0], c.Members[1]
	const answersWithHints = 3
	var asked atomic.Int32
	c.Filters[b].Set(t, func(env replica.Envelope, back peer.Answerer) bool {
		if _, ok := env.Message.(replica.FindStrays); !ok || env.Partition != 1 || asked.Add(1) > answersWithHints {
			return false
		}
		back.Answer(membertest.AnswerTo(env, replica.FindStraysAnswer{Any: true, HasHints: true}))
		return true
	})
	wait.Limits{Attempt: wait.Within}.For(t, "a purge that reaches b", func(ctx context.Context) error {
		_, unreached, err := a.Maintenance.PreparePurge(ctx)
		if err == nil && len(unreached) > 0 {
			return replica.Errorf(replica.KindUnavailable, "%q can't be reached", unreached)
		}
		return err
	})
	expect.Equal(t, "b was asked until it had no hints", asked.Load() > answersWithHints, true)
}

func TestPurgeFailsWhileAnotherMemberKeepsHints(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	c.Filters[c.Members[1]].Set(t, func(env replica.Envelope, back peer.Answerer) bool {
		_, isAsked := env.Message.(replica.FindStrays)
		if isAsked {
			back.Answer(membertest.AnswerTo(env, replica.FindStraysAnswer{Any: true, HasHints: true}))
		}
		return isAsked
	})
	wait.Until(t, "the purge names the hints", func() bool {
		_, _, err := c.Members[0].Maintenance.PreparePurge(t.Context())
		return err != nil && strings.Contains(err.Error(), "hints of member b: hinted handoff")
	})
}

// storeConcurrent gives the owners an object of k whose siblings were written by different actors.
func storeConcurrent(t *testing.T, k replica.Key, siblings []causal.Sibling, owners ...*membertest.Member) {
	t.Helper()
	var o causal.Object
	for i, s := range siblings {
		s.Dot = causal.Dot{Actor: causal.Actor(i + 1), Counter: 1}
		s.ValueSize = len(s.Value)
		o = causal.Write(o, causal.Context{}, s)
	}
	store := replica.Store{Key: k, Object: causal.AppendObject(nil, o)}
	for _, m := range owners {
		expect.NoError(t, membertest.FailureOf(membertest.Ask(t, m, m, m.State().Partition(k), store)))
	}
}

func prepareWholePurge(t *testing.T, c *membertest.Cluster) {
	t.Helper()
	for _, m := range c.Members {
		wait.Limits{Attempt: wait.Within}.For(t, "a purge that reaches all members", func(ctx context.Context) error {
			_, unreached, err := m.Maintenance.PreparePurge(ctx)
			if err == nil && len(unreached) > 0 {
				return replica.Errorf(replica.KindUnavailable, "%q can't be reached", unreached)
			}
			return err
		})
	}
}

func TestPurgeErasesTheLosersOfLastWriteWins(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a := c.Members[0]
	newest := replica.NewBucketType("newest", 2)
	newest.LastWriteWins = true
	c.Create(t, newest)
	write := func(value string, at causal.HLC, request byte) causal.Sibling {
		return causal.Sibling{Value: []byte(value), ValueSize: len(value), Time: at, Request: causal.RequestID{15: request}}
	}
	once := func(s causal.Sibling) causal.Sibling {
		s.Once = true
		return s
	}
	deletion := causal.Sibling{Tombstone: true, Time: 2}
	cases := map[string]struct {
		siblings []causal.Sibling
		want     string
	}{
		"overwritten":    {[]causal.Sibling{write("old", 1, 1), write("new", 3, 2), write("older", 2, 3)}, "new"},
		"deleted":        {[]causal.Sibling{write("old", 1, 1), deletion}, ""},
		"written again":  {[]causal.Sibling{write("new", 3, 1), deletion}, "new"},
		"retried loser":  {[]causal.Sibling{write("old", 1, 1), write("new", 2, 2), write("old", 3, 1)}, "new"},
		"retried winner": {[]causal.Sibling{write("old", 1, 1), once(write("new", 2, 2)), once(write("new", 3, 2))}, "new"},
	}
	keyOf := func(name string) replica.Key { return replica.Key{Type: newest.Name, Bucket: "b", Key: name} }
	for name, concurrent := range cases {
		storeConcurrent(t, keyOf(name), concurrent.siblings, c.Members...)
	}
	prepareWholePurge(t, c)
	for name, concurrent := range cases {
		k := keyOf(name)
		shown := newest.Shown(membertest.Get(t, a, k), time.Now().UnixMilli())
		var got string
		if shown.Live() {
			got = string(shown.Siblings[0].Value)
		}
		expect.Equal(t, "the value of "+name, got, concurrent.want)
		for _, m := range c.Members {
			record, _ := m.Store.Engine().Get(membertest.DataKey(m.State().Partition(k), k)) // a deleted key may be gone
			expect.Equal(t, name+" keeps a loser", bytes.Contains(record, []byte("old")), false)
		}
	}
}

func TestPurgeErasesTheLosersOfRegisters(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	for _, kind := range []crdt.Kind{crdt.Register, crdt.Map} {
		dataType := replica.NewBucketType(fmt.Sprint("kind", int(kind)), 2)
		dataType.Data.Kind = kind
		c.Create(t, dataType)
	}
	keyOf := func(kind crdt.Kind, name string, fields ...crdt.Field) replica.Key {
		return replica.Key{Type: fmt.Sprint("kind", int(kind)), Bucket: "b", Key: crdt.Part{Fields: fields}.Name(name)}
	}
	old, newer := causal.Sibling{Value: []byte("old"), Time: 1}, causal.Sibling{Value: []byte("new"), Time: 2}
	expired := old
	expired.Expiry = 1000
	registers := make(map[replica.Key]string)
	for name, siblings := range map[string][]causal.Sibling{
		"overwritten":      {newer, old},
		"beside a removal": {old, newer, {Tombstone: true, Time: 3}},
		"expired":          {expired, newer},
	} {
		inMap := keyOf(crdt.Map, name, crdt.Field{Kind: crdt.Map, Name: "m"}, crdt.Field{Kind: crdt.Register, Name: "r"})
		for _, k := range []replica.Key{keyOf(crdt.Register, name), inMap} {
			storeConcurrent(t, k, siblings, c.Members...)
			registers[k] = name + " in " + k.Type
		}
	}
	lapsed := keyOf(crdt.Register, "expired winner")
	storeConcurrent(t, lapsed, []causal.Sibling{old, {Value: []byte("new"), Time: 2, Expiry: 1000}}, c.Members...)
	flag := keyOf(crdt.Map, "k", crdt.Field{Kind: crdt.Flag, Name: "f"})
	storeConcurrent(t, flag, []causal.Sibling{{Value: crdt.Enabled, Time: 1}, {Value: crdt.Disabled, Time: 2}}, c.Members...)
	prepareWholePurge(t, c)
	for _, m := range c.Members {
		stored := func(k replica.Key) ([]byte, []causal.Sibling) {
			record, err := m.Store.Engine().Get(membertest.DataKey(m.State().Partition(k), k))
			expect.NoError(t, err)
			o, err := causal.DecodeObject(record)
			expect.NoError(t, err)
			return record, o.Current(time.Now().UnixMilli()).Siblings
		}
		for k, name := range registers {
			record, siblings := stored(k)
			expect.Equal(t, "the value of "+name, string(crdt.Latest(siblings)), "new")
			expect.Equal(t, name+" keeps a loser", bytes.Contains(record, []byte("old")), false)
		}
		record, _ := m.Store.Engine().Get(membertest.DataKey(m.State().Partition(lapsed), lapsed)) // it may be gone
		hasValue := bytes.Contains(record, []byte("old")) || bytes.Contains(record, []byte("new"))
		expect.Equal(t, "an expired register keeps a value", hasValue, false)
		_, siblings := stored(flag)
		expect.Equal(t, "the flag, whose older write wins", crdt.IsEnabled(siblings, false), true)
	}
}

// Data that is on its way to a member gets no deletions.
func TestPurgeWaitsForAMoveToTheMember(t *testing.T) {
	t.Parallel()
	a := membertest.StartCluster(t, 1).Members[0]
	b := membertest.Start(t, "b", a.Endpoints().GRPC)
	membertest.Share(t, a, b)

	// The raft log does not have this move, so it never ends.
	next, err := a.State().Apply(state.Command{CreateBucketType: new(replica.NewBucketType("new", 1))})
	expect.NoError(t, err)
	next.LastMove++
	next.MovesTotal = 1
	next.Moves = []replica.Move{{Number: next.LastMove, Partition: 2, From: a.Internals.ID, To: b.Internals.ID}}
	membertest.Adopt(t, next, b)
	wait.Until(t, "the purge names the move", func() bool {
		_, _, err := b.Maintenance.PreparePurge(t.Context())
		return err != nil && strings.Contains(err.Error(), "partition 2 has yet to move")
	})
}

// Members remove a deleted type's keys and index entries in the background, and so may do it after the purge.
func TestPurgeComesAfterTheRemovalOfADeletedType(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 1)
	a := c.Members[0]
	people := replica.NewBucketType("people", 1)
	people.Indexes = expect.Got(replica.NewIndexes("n"))(t)
	c.Create(t, people)
	value := "0"
	for n := 1; n < 1000; n++ {
		value += fmt.Sprint(",", n)
	}
	for i := range 8 {
		k := replica.Key{Type: people.Name, Bucket: "b", Key: fmt.Sprint(i)}
		expect.NoError(t, expect.ErrOf(a.Write(t.Context(), membertest.WriteOf(k, `{"n":[`+value+`]}`))))
	}
	countEntries := func() (n int) {
		entries := storage.MemberIndexRange(people.Name)
		expect.NoError(t, a.Store.Engine().Scan(entries.Lower, entries.Upper, func(_, _ []byte) bool { n++; return true }))
		return n
	}
	expect.Equal(t, "entries", countEntries(), 8000)
	membertest.Agree(t, func() error {
		return a.Apply(t.Context(), state.Command{DeleteBucketType: &state.DeleteBucketType{Name: people.Name}})
	})
	wait.Limits{Attempt: wait.Within}.For(t, "a purge", func(ctx context.Context) error {
		_, _, err := a.Maintenance.PreparePurge(ctx)
		return err
	})
	expect.Equal(t, "entries before the purge", countEntries(), 0)
}

// With n=2, an expired key can't be deleted while one of its owners is down.
func TestPartialPurgeLeavesTheExpiredKeysThatItCannotDelete(t *testing.T) {
	t.Parallel()
	a, b, down := startThree(t)
	c := &membertest.Cluster{Members: []*membertest.Member{a, b, down}}
	c.Create(t, replica.NewBucketType("pair", 2))
	for p := range a.State().Ring.Partitions() {
		w := membertest.WriteOf(membertest.KeyIn(a, "pair", ring.PartitionID(p)), "v")
		w.Expiry = time.Now().Add(-time.Hour).UnixMilli()
		wait.For(t, "a put", func(ctx context.Context) error { return expect.ErrOf(a.Write(ctx, w)) })
	}
	membertest.Stop(t, down)
	for _, m := range []*membertest.Member{a, b} {
		wait.Limits{Attempt: wait.Within}.For(t, "a purge without c", func(ctx context.Context) error {
			_, unreached, err := m.Maintenance.PreparePurge(ctx)
			if err == nil && !slices.Equal(unreached, []string{"c"}) {
				return fmt.Errorf("it misses %q", unreached)
			}
			return err
		})
	}
}
