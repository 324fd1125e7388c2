package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// fakeRaftLog stands in for raft: it applies commands to the cluster state one after the other. It
// has no leader. A member takes part as long as it can reach a majority of the members.
type fakeRaftLog struct {
	w     *world
	state *state.State
	// outUntil is the end of an outage during which no command commits.
	outUntil time.Time
	rings    map[ring.Epoch]*ring.Ring
}

const (
	// logDelay is the longest time until a command is agreed on. proposeWithin is how long its proposer waits.
	logDelay      = 30 * time.Millisecond
	proposeWithin = time.Second
)

const ringSeed = 7

var errFateUnknown = replica.Errorf(replica.KindUnknown, "no leader answered: the fate of the command is unknown")

func newFakeRaftLog(w *world) (*fakeRaftLog, error) {
	r, err := ring.New(ring.Config{Seed: ringSeed, Partitions: w.config.Partitions, Replicas: w.config.Replicas})
	if err != nil {
		return nil, err
	}
	t := replica.NewBucketType(bucketType, w.config.Replicas)
	counting := replica.NewBucketType(counterType, w.config.Replicas)
	counting.Data.Kind = crdt.Counter
	// No workload uses this type. Because it exists, members begin copies of the partitions that they don't own.
	everywhere := replica.NewBucketTypeEverywhere("everywhere", w.config.Replicas)
	first := &state.State{
		Format: 3, ClusterID: "simulated" + w.site, Version: 1, Secret: make([]byte, 32), Ring: r,
		Members:     make(map[ring.MemberID]state.Member),
		BucketTypes: map[string]replica.BucketType{t.Name: t, counting.Name: counting, everywhere.Name: everywhere},
		Settings:    w.limits.settings,
	}
	if w.config.Workloads == ManyMembers {
		delete(first.BucketTypes, everywhere.Name)
	}
	for _, t := range w.singleTypes() {
		first.BucketTypes[t.Name] = t
	}
	for _, k := range w.strictKeys {
		first.BucketTypes[k.key.Type] = replica.NewStrictBucketType(k.key.Type, k.n)
	}
	for name, t := range first.BucketTypes {
		t.Feed = w.feed()
		t.Ordered = w.hasRanges() && w.config.Seed%3 > 0
		first.BucketTypes[name] = t
	}
	for _, l := range w.feeds.ledgers {
		first.BucketTypes[l.of.Name] = l.of
	}
	if w.federation != nil {
		w.shareTypes(first.BucketTypes)
	}
	first.Settings.OnceWindow = onceWindow
	first.Settings.AntiEntropyEvery, first.Settings.HintEvery = 4*time.Second, 300*time.Millisecond
	first.Settings.ReadAfter, first.Settings.SloppyAfter = 100*time.Millisecond, 50*time.Millisecond
	l := &fakeRaftLog{w: w, rings: make(map[ring.Epoch]*ring.Ring)}
	l.state, err = (*state.State)(nil).Apply(state.Command{Bootstrap: first})
	if err != nil {
		return nil, err
	}
	return l, nil
}

// apply carries out a command now.
func (l *fakeRaftLog) apply(c state.Command) error {
	next, err := l.state.Apply(c)
	if err != nil {
		return err
	}
	l.install(next)
	return nil
}

// install makes next the cluster state. Members learn of it a little later.
func (l *fakeRaftLog) install(next *state.State) {
	moved, isRecovery := next.Ring != l.state.Ring, !next.SharesLog(l.state)
	l.w.noteAdded(l.state.Ring, next.Ring)
	l.state = next
	for i := range next.Ring.Partitions() {
		p := ring.PartitionID(i)
		for _, id := range next.Ring.Owners(p) {
			m := l.w.byID[id]
			if isRecovery && !m.owned[p] {
				m.givenBack[p] = true
			}
			m.owned[p] = !m.givenBack[p]
		}
	}
	if err := next.Ring.Check(); err != nil {
		l.w.check.violate("the agreed ring: %v", err)
	}
	for _, m := range l.w.members {
		l.w.after(l.w.upTo(logDelay), m.followLog)
	}
	if moved {
		l.w.noteStrictOwners()
		l.w.auditMoved()
	}
}

// loseLeaders makes some members, including m, lag behind the log for a while. Then all other
// members lose power, and an operator starts a recovery at m.
func (w *world) loseLeaders(m *member) {
	later := w.now.Add(w.upTo(lagAtRemoval))
	behind := map[*member]bool{m: true}
	for _, o := range w.serving() {
		behind[o] = behind[o] || w.rng.IntN(2) == 0
	}
	weightMin := 1
	if len(w.strictKeys) > 0 && !w.loses() && w.chance(w.strictShare()) {
		// Few recoveries would revert to the former owners of a strict key, because refusals soon spread a
		// newer ring. To force that case, move many slots and hide all new states from m. The former owners
		// have dropped their data by then. Runs that lose a disk are excluded: a partition would lose two
		// replicas, which ringd does not promise to survive.
		later, weightMin = w.now.Add(lagAtRemoval), 4
		behind, m.ignorantUntil = map[*member]bool{m: true}, later
	}
	for _, o := range w.members {
		if behind[o] {
			o.lagUntil = later
		}
	}
	// Slots move meanwhile, and the members that lag don't hear of it.
	if placed := w.placed(); len(placed) > 0 {
		w.commit(map[ring.MemberID]state.Change{
			placed[w.rng.IntN(len(placed))].id: {Weight: weightMin + w.rng.IntN(3)},
		})
	}
	w.at(later, func() {
		if w.healed {
			return
		}
		for _, o := range w.where(func(o *member) bool { return o.up && !behind[o] }) {
			o.crash()
			w.restart(o)
		}
		w.recover(m)
	})
}

// recover begins a new log at m, from the newest state among the members that m can reach. Later
// changes are forgotten, moves included.
func (w *world) recover(m *member) {
	newest := m.state
	var reached []ring.MemberID
	for _, o := range w.serving() {
		if !w.net.connected(m, o) {
			continue
		}
		reached = append(reached, o.id)
		if o.state.NewerThan(newest) {
			newest = o.state
		}
	}
	// Members that only the lost log knew of would be lost with all their data.
	for id, known := range w.raft.state.Members {
		if was, ok := newest.Members[id]; !ok || was.Gone != known.Gone {
			return
		}
	}
	if !m.serving() || len(newest.Members) != len(w.raft.state.Members) {
		return
	}
	next, err := newest.RecoverWith(m.id, reached, w.now)
	w.log("a person begins a new log at %s: %v", m.name, err)
	if err != nil {
		return
	}
	w.reach("recovery")
	if newest.Ring.Epoch() != w.raft.state.Ring.Epoch() {
		w.reach("recovery that went back to former owners")
		w.recovered = true
	}
	w.recovered = w.recovered || !maps.Equal(newest.BucketTypes, w.raft.state.BucketTypes)
	for _, name := range slices.Sorted(maps.Keys(w.raft.state.BucketTypes)) {
		if _, isKept := newest.BucketTypes[name]; !isKept {
			w.lostTypes = append(w.lostTypes, w.raft.state.BucketTypes[name])
		}
	}
	w.exemptStrictKeys(newest.Ring)
	w.check.forgetGiven(w.raft.state.Ring, newest.Ring)
	w.raft.install(next)
}

// reaches reports whether m can take part in the log: it is connected to a majority of the members, counting itself.
func (l *fakeRaftLog) reaches(m *member) bool {
	if l.w.now.Before(l.outUntil) {
		return false
	}
	all, got := 0, 0
	for _, other := range l.w.members {
		if other.out || other.dead {
			continue
		}
		all++
		if other == m || (other.up && l.w.net.connected(m, other)) {
			got++
		}
	}
	return 2*got > all
}

// propose submits a member's command, and calls done with the outcome or with errFateUnknown. If
// the member's process ends first, done is not called.
func (l *fakeRaftLog) propose(m *member, c state.Command, done func(error)) {
	w := l.w
	told := false
	incarnation := m.incarnation
	tell := func(err error) {
		if !told && m.alive(incarnation) {
			told = true
			m.unpaused(incarnation, func() { done(err) })
		}
	}
	w.after(proposeWithin, func() { tell(errFateUnknown) })
	if w.chance(5) {
		w.reach("proposal lost")
		m.proposalLost(c)
		return
	}
	w.after(w.upTo(logDelay), func() {
		if !l.reaches(m) {
			w.reach("proposal without a leader")
			m.proposalLost(c)
			return
		}
		err := l.apply(c)
		w.log("%s proposes %s: %v", m.name, describe(c), err)
		if err == nil && c.FinishMoves != nil {
			m.reach("moves agreed on, and nobody told")
		}
		if w.chance(10) {
			w.reach("proposal agreed on, and its answer lost")
			return
		}
		w.after(w.upTo(logDelay), func() { tell(err) })
	})
}

// proposalLost counts lost proposals that leave the member fenced.
func (m *member) proposalLost(c state.Command) {
	if c.FinishMoves == nil {
		return
	}
	for _, move := range m.state.Active() {
		if !move.Rebuild && slices.Contains(c.FinishMoves.Numbers, move.Number) {
			m.reach("fenced, and the proposal lost")
		}
	}
}

func describe(c state.Command) string {
	switch {
	case c.AddMember != nil:
		return "a member " + c.AddMember.Member.Name
	case c.StartMember != nil:
		return fmt.Sprintf("start %d", c.StartMember.Before+1)
	case c.RemoveMember != nil:
		return "its leave"
	case c.FinishMoves != nil:
		return fmt.Sprintf("the end of moves %v", c.FinishMoves.Numbers)
	}
	return "a change"
}

// followLog installs the present cluster state, unless the member is cut off from the log.
func (m *member) followLog() {
	if m.up && m.state != m.w.raft.state && !m.w.now.Before(m.pausedUntil) &&
		!m.w.now.Before(m.lagUntil) && m.w.raft.reaches(m) {
		m.adopt(m.w.raft.state)
	}
}

// adopt takes over a cluster state, if it is a newer one.
func (m *member) adopt(s *state.State) {
	if !m.up || !s.NewerThan(m.state) || m.w.now.Before(m.ignorantUntil) {
		return
	}
	w := m.w
	if r, ok := w.raft.rings[s.Ring.Epoch()]; ok && r != s.Ring {
		w.check.violate("two rings of epoch %v", s.Ring.Epoch())
	}
	w.raft.rings[s.Ring.Epoch()] = s.Ring
	m.state = s
	if s.IsOut(m.id) {
		w.log("%s is out", m.name)
		w.reach("member that heard that it is out")
		m.out, m.up = true, false
		return
	}
	for _, x := range m.executors {
		x.mailbox = append(x.mailbox, m.installed())
		m.wake(x)
	}
}
