package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
)

// A cluster has stores over strict keys in a map, in the time of a synctest bubble. Members 0 to 2 own all keys, in that order.
type cluster struct {
	*testing.T
	members [5]*member
	agreed  atomic.Pointer[state.State]
	writes  atomic.Int64
	repeats atomic.Int64
	hints   atomic.Int64 // of contention
	// sharedCommits counts the calls that have committed with others.
	sharedCommits atomic.Int64
	// jointCalls counts the calls that joint writes have committed.
	jointCalls atomic.Int64
	// commandTakes is how long each command of a transaction takes.
	commandTakes time.Duration
	// clocks has what each member knows of the time of day. Set it before the first call.
	clocks [5]offsets
	// answersPings is false for members of a release without pings. Set it while no call is in progress.
	answersPings bool
	// disks is the answer to all pings. Set it before the first call.
	disks replica.PingAnswer
	// stuck is a keyset in which no transaction can end.
	stuck atomic.Pointer[keyset.ID]
	// isOverQuota says that the quota of database 0 is used up.
	isOverQuota atomic.Bool

	mu struct {
		sync.Mutex
		keys      map[replica.Key]causal.Object
		version   causal.Ballot
		fault     fault
		published []string
	}
}

// offsets say how far the ends of a member's clock.Span are from the true time.
type offsets struct{ earliest, latest time.Duration }

// A fault is called at each point of a member. It may sleep, and its error fails the member's request.
type fault func(member int, at point) error

type point int

const (
	beforeRead point = iota
	beforeWrite
	afterWrite
	beforeForward
	afterForward
	beforePageWrite
)

// These members own nothing.
const gateway, otherGateway = 3, 4

const owners = 3

var (
	errDown = replica.Errorf(replica.KindUnavailable, "down")
	errLost = txn.WithOutcome(errDown, true)
)

// inCluster runs a test in a new cluster.
func inCluster(t *testing.T, test func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t}
		c.mu.keys = make(map[replica.Key]causal.Object)
		r, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: owners})
		c.must(err)
		r, err = r.WithSlots(ring.Epoch{Generation: 1, Number: 2}, slices.Repeat([][]ring.MemberID{{{1}, {2}, {3}}}, r.Partitions()))
		c.must(err)
		types := map[string]replica.BucketType{state.RedisType: replica.NewStrictBucketType(state.RedisType, owners)}
		types[state.RedisPagesType] = replica.NewBucketType(state.RedisPagesType, owners)
		c.agreed.Store(&state.State{Ring: r, Settings: state.DefaultSettings(), BucketTypes: types})
		for i := range c.members {
			m, unread := &member{cluster: c, index: i}, new(atomic.Int64)
			m.store, c.members[i] = New(m, Counters{&c.writes, &c.repeats, unread, &c.sharedCommits, unread, unread, &c.jointCalls}, memory.Unpooled(keyset.CallBytesMax)), m
		}
		defer c.close()
		test(c)
	})
}

func (c *cluster) close() {
	time.Sleep(time.Hour) // all messages arrive
	for _, m := range c.members {
		m.store.Close()
		c.equal("the memory in use at the end", m.store.callsMemory.Used()+m.store.runnersMemory.Used(), int64(0))
	}
}

func (c *cluster) must(err error) {
	if c.Helper(); err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) equal(what string, got, want any) {
	if c.Helper(); got != want {
		c.Errorf("%.100s: got %.200s, want %.200s", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (c *cluster) change(edit func(*state.State)) {
	next := *c.agreed.Load()
	edit(&next)
	c.agreed.Store(&next)
}

func (c *cluster) setFault(f fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.fault = f
}

// callOf returns a call. Semicolons separate its commands, spaces their arguments, and ~ is a space within one.
func callOf(lines string) *Call {
	call := new(Call)
	for line := range strings.SplitSeq(lines, ";") {
		args := strings.Fields(line)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "~", " ")
		}
		call.Commands = append(call.Commands, args)
	}
	return call
}

// carryOut returns the replies to a call as words. Failures begin with "unknown" or "failed".
func (c *cluster) carryOut(at int, call *Call) string { return c.carryOutAs(c, at, call) }

func (c *cluster) carryOutAs(caller Caller, at int, call *Call) string {
	ended := make(chan error, 1)
	c.members[at].store.Begin(c.Context(), call, caller, func(err error) { ended <- err })
	switch err := <-ended; {
	case txn.MayBeApplied(err):
		return "unknown"
	case err != nil:
		return "failed: " + err.Error()
	case call.IsAborted:
		return "aborted"
	}
	return strings.Join(wordsOf(call.Replies), " ")
}

func wordsOf(replies []resp.Reply) (words []string) {
	for _, r := range replies {
		switch {
		case r.Kind == resp.KindNull:
			words = append(words, "nil")
		case r.Kind == resp.KindInteger:
			words = append(words, fmt.Sprint(r.Integer))
		case r.Text != "":
			words = append(words, r.Text)
		}
		words = append(words, wordsOf(r.Elements)...)
	}
	return words
}

func (c *cluster) do(at int, lines string) string { return c.carryOut(at, callOf(lines)) }

func (c *cluster) expect(lines, want string) {
	c.Helper()
	c.equal(lines, c.do(otherGateway, lines), want)
}

func (c *cluster) expectWords(lines, words string) {
	c.Helper()
	if got := c.do(otherGateway, lines); !strings.Contains(got, words) {
		c.Errorf("%.100s: got %.200s, want the words %q", lines, got, words)
	}
}

// liveKeys returns the strict keys that have a value.
func (c *cluster) liveKeys() map[replica.Key]causal.Object {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.mu.keys, func(_ replica.Key, o causal.Object) bool { return !o.LiveAt(time.Now().UnixMilli()) })
	return maps.Clone(c.mu.keys)
}

// objectLocked returns the state of a strict key. Any owner may lead the key, so it expires by the clock that is furthest ahead.
func (c *cluster) objectLocked(k replica.Key) causal.Object {
	ahead := max(c.clocks[0].earliest, c.clocks[1].earliest, c.clocks[2].earliest)
	if o := c.mu.keys[k]; o.LiveAt(time.Now().Add(ahead).UnixMilli()) {
		return o
	}
	return causal.Object{}
}

// The cluster is the Caller of all calls.

func (c *cluster) User() string { return "" }

func (c *cluster) IsAdministrator() bool { return true }

func (c *cluster) Allowed(int, command.Rights, string) bool {
	time.Sleep(c.commandTakes)
	return true
}

func (c *cluster) Publish(m command.Message) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.published = append(c.mu.published, m.Payload)
	return len(c.mu.published)
}

type member struct {
	*cluster
	index int
	store *Store
	// peekTakes is how long the member's disk takes, as a time.Duration.
	peekTakes atomic.Int64
	// isFull makes the member refuse the writes that it coordinates, except those that may use the reserve for deletions.
	isFull atomic.Bool
	// beforeListing may delay or fail the ranges that the member reads. Set it before they begin.
	beforeListing func(replica.Range) error
}

// pass takes the time of a message.
func (m *member) pass(at point) error {
	time.Sleep(200 * time.Microsecond)
	m.mu.Lock()
	f := m.mu.fault
	m.mu.Unlock()
	if f == nil {
		return nil
	}
	return f(m.index, at)
}

func (m *member) ID() ring.MemberID                  { return ring.MemberID{byte(m.index + 1)} }
func (m *member) State() *state.State                { return m.agreed.Load() }
func (m *member) IsUp(ring.MemberID) bool            { return true }
func (m *member) Observe(context.Context, CallStats) {}
func (m *member) ReportContention(keyset.ID)         { m.hints.Add(1) }

func (m *member) KeepsWaiting(now time.Time, w liveness.OwnerWait) bool {
	return m.ping(now, w).KeepsWaiting(now, w, time.Time{})
}

func (m *member) OwnersHealth(now time.Time, owners []ring.MemberID) liveness.Health {
	return m.ping(now, liveness.OwnerWait{Owners: owners}).Health(now, owners, make([]time.Time, len(owners)))
}

// ping returns a detector that has just pinged the owners.
func (m *member) ping(now time.Time, w liveness.OwnerWait) *liveness.Detector {
	var outcome replica.Event = replica.Lost{}
	if m.answersPings {
		outcome = replica.Answer{Message: m.disks}
	}
	var d liveness.Detector
	for _, id := range d.Ping(now, w) {
		d.Observe(id, outcome, 0)
	}
	return &d
}

func (m *member) TimeOfDay() clock.Span {
	now, by := time.Now().Round(0), m.clocks[m.index]
	return clock.Span{Earliest: now.Add(by.earliest), Latest: now.Add(by.latest)}
}

func (m *member) Change(_ context.Context, change func(*state.State) (state.Command, error)) error {
	_, err := change(m.State())
	return err
}

func (m *member) BucketType(_ context.Context, name string) (replica.BucketType, error) {
	return m.State().BucketTypes[name], nil
}

func (m *member) BeginReads(reads []ReadRequest) {
	for _, r := range reads {
		go func() { r.Done(m.Read(r.Get())) }()
	}
}

func (m *member) BeginPeek(k replica.Key, deadline time.Time, done func(causal.Object, error)) {
	go func() {
		time.Sleep(time.Duration(m.peekTakes.Load()))
		done(m.Peek(k, deadline))
	}()
}

func (m *member) BeginLead(w replica.Write, deadline time.Time, done func(quorum.Result, error)) {
	go func() { done(m.Lead(w, deadline)) }()
}

func (m *member) Read(g replica.Get) (quorum.Result, error) {
	began := time.Now()
	err := m.pass(beforeRead)
	if time.Since(began) > g.Options.Timeout {
		return quorum.Result{}, errSilent
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return quorum.Result{Object: m.objectLocked(g.Key)}, err
}

// Peek is right only at the first owner, and at the coordinator of joint writes.
func (m *member) Peek(k replica.Key, _ time.Time) (causal.Object, error) {
	if m.index > 0 && (m.index != coordinator || !m.State().HasJointWrites) {
		return causal.Object{}, nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.keys[k], nil
}

func (m *member) Lead(w replica.Write, deadline time.Time) (quorum.Result, error) {
	if err := m.pass(beforeWrite); err != nil || time.Now().After(deadline) {
		return quorum.Result{}, cmp.Or(err, errLost)
	}
	if id := m.stuck.Load(); id != nil && w.Key == id.Key() && !slices.Equal(w.Meta, replica.UnsettledGroup) && !slices.Equal(w.Meta, replica.LockedGroup) {
		return quorum.Result{}, errDown
	}
	result, err := m.Write(m.Context(), w)
	return result, cmp.Or(txn.WithOutcome(m.pass(afterWrite), true), err)
}

func (m *member) Write(_ context.Context, w replica.Write) (quorum.Result, error) {
	if m.isFull.Load() && !w.Delete && w.ContentType != replica.RemainderType {
		return quorum.Result{}, replica.ReasonDiskFull.Errorf("the disk is full")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if (w.IfAbsent || w.IfMatch) && storedIn(m.objectLocked(w.Key)).version() != register.Version(w.Context) {
		return quorum.Result{}, replica.Errorf(replica.KindPrecondition, "changed")
	}
	return quorum.Result{Context: m.storeLocked(w)}, nil
}

func (c *cluster) storeLocked(w replica.Write) causal.Context {
	c.mu.version++
	written := register.Context(c.mu.version, owners)
	c.mu.keys[w.Key] = causal.Object{Context: written.Seen, Siblings: []causal.Sibling{{
		Value: w.Value, ContentType: w.ContentType, Meta: w.Meta, Expiry: w.Expiry, Tombstone: w.Delete, State: &causal.State{Version: c.mu.version},
	}}}
	return written
}

func (m *member) WriteUncounted(ctx context.Context, w replica.Write) (quorum.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, w.Options.Timeout)
	defer cancel()
	if err := cmp.Or(m.pass(beforePageWrite), ctx.Err()); err != nil {
		return quorum.Result{}, err
	}
	return m.Write(ctx, w)
}

func (m *member) ReadRanges(_ context.Context, partitions []ring.PartitionID, ask replica.Range, _ replica.Options) ([]quorum.Parts, error) {
	if list := m.beforeListing; list != nil {
		if err := list(ask); err != nil {
			return nil, err
		}
	}
	pages := make([]quorum.Parts, len(partitions))
	for k, o := range m.liveKeys() {
		if i := slices.Index(partitions, m.State().Partition(k)); i >= 0 && k.Type == ask.Type && k.Bucket == ask.Bucket && ask.Keys.Contains(k.Key) {
			pages[i].Parts = append(pages[i].Parts, quorum.Part{Name: k.Key, Object: o})
		}
	}
	for i := range pages {
		p := &pages[i]
		slices.SortFunc(p.Parts, func(a, b quorum.Part) int { return strings.Compare(a.Name, b.Name) })
		if p.Done = len(p.Parts) < ask.Limit; !p.Done {
			p.Parts, p.Through = p.Parts[:ask.Limit], p.Parts[ask.Limit-1].Name
		}
	}
	return pages, nil
}

func (m *member) Forward(to ring.MemberID, batch replica.RedisBatch, _ time.Time, done func(replica.RedisAnswer, error)) {
	go func() {
		if err := m.pass(beforeForward); err != nil {
			done(replica.RedisAnswer{}, err)
			return
		}
		m.members[to[0]-1].store.Receive(batch, func(answer replica.RedisAnswer, err error) {
			go func() { done(answer, cmp.Or(txn.WithOutcome(m.pass(afterForward), true), err)) }()
		})
	}()
}

func (m *member) CheckQuota(db int) error {
	if db == 0 && m.isOverQuota.Load() {
		return replica.ReasonQuota.Errorf("used up")
	}
	return nil
}
