package sim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// silentLoss is the last phase of the runs that don't end with corrupt blocks. One member loses
// ranges of its synced records, and nothing tells it so. Clients then use the lost keys. No answer
// may lack a value, and all owners must have exactly the former values in the end.
type silentLoss struct {
	w      *world
	victim *member
	// lost has the values of the keys in the lost ranges, except for those that expire.
	lost map[replica.Key][]string
}

func (w *world) loseSilently() {
	members := w.serving()
	// Dense trees, which releases up to 0.2 have stored, can't verify their records.
	if w.endsWithLostBlocks() || w.config.Workloads == ManyMembers || w.mayHaveDenseTrees() || len(members) == 0 {
		return
	}
	l := silentLoss{w: w, victim: members[w.rng.IntN(len(members))], lost: make(map[replica.Key][]string)}
	before := w.storedValues()
	w.recovered = false // or await would accept losses
	w.settled = false
	l.inject()
	l.useKeys()
	l.heal()
	after := w.storedValues()
	maps.DeleteFunc(after, func(v string, _ bool) bool { return strings.Contains(v, strconv.Quote(addedValue)) })
	w.checkSameValues("a silent loss at "+l.victim.name+" has", before, after)
}

// inject removes a range of each bucket type that has two further owners. In half of the runs,
// older records appear in its place.
func (l *silentLoss) inject() {
	w, m := l.w, l.victim
	older := m.older
	if w.rng.IntN(2) == 0 {
		older = nil
	}
	m.crash()
	s := w.raft.state
	var ranges []storage.Range
	for p := range ring.PartitionID(w.config.Partitions) {
		for _, name := range slices.Sorted(maps.Keys(s.BucketTypes)) {
			if n := s.BucketTypes[name].N; n >= 3 && s.Ring.IsOwner(p, n, m.id) {
				ranges = append(ranges, m.pickPart(storage.TypeRanges(uint32(p), []byte(name))[0]))
			}
		}
	}
	had := m.lastingValues()
	m.replaceRanges(ranges, older)
	m.hasLostSilently = true
	has := m.lastingValues()
	for k, values := range had {
		if !slices.Equal(values, has[k]) {
			l.lost[k] = values
		}
	}
	w.log("%s has silently lost the ranges %q", m.name, ranges)
	m.start()
	w.drainUntil(w.now.Add(time.Second))
}

// lastingValues returns the values on the member's disk that don't expire.
func (m *member) lastingValues() map[replica.Key][]string {
	values := make(map[replica.Key][]string)
	for p := range ring.PartitionID(m.w.config.Partitions) {
		for k, o := range m.objects(p) {
			values[k] = lastingValuesOf(o)
		}
	}
	return values
}

// addedValue is the sibling that clients add to lost keys.
const addedValue = "sibling"

// lastingValuesOf names the values by their time and size, because a range leaves large ones out.
func lastingValuesOf(o causal.Object) (values []string) {
	for _, s := range o.Siblings {
		if !s.Tombstone && s.Expiry == 0 && string(s.Value) != addedValue {
			values = append(values, fmt.Sprintf("%d bytes of time %d", s.ValueSize, s.Time))
		}
	}
	return values
}

// useKeys sends a request for each lost key, all at once. Meanwhile a healthy member may be down.
func (l *silentLoss) useKeys() {
	w := l.w
	members := w.serving()
	away := members[w.rng.IntN(len(members))]
	if away != l.victim && w.rng.IntN(3) == 0 {
		away.stop()
		w.reach("silent loss while a member is down")
	}
	for _, k := range slices.SortedFunc(maps.Keys(l.lost), replica.Key.Compare) {
		w.reach("key silently lost")
		w.request(k.Type, func(m *member, deadline time.Time, answer func(quorum.Result)) {
			l.use(m, k, deadline, answer)
		}, func(r quorum.Result) { l.checkAnswer(k, r) })
	}
	w.drainUntil(w.now.Add(2 * opTimeout))
	away.start()
	w.drainUntil(w.now.Add(time.Second))
}

// use reads k in one of several ways. It may add a sibling first.
func (l *silentLoss) use(m *member, k replica.Key, deadline time.Time, answer func(quorum.Result)) {
	t := m.state.BucketTypes[k.Type]
	v := m.view(k, majority, deadline)
	keepsSiblings := !t.Linearizable && !v.Quorums.LastWriteWins && !v.Quorums.HasParts
	write := replica.Write{Key: k, Return: replica.ReturnBody, Options: majority}
	switch way := l.w.rng.IntN(5); {
	case way == 0 && t.Linearizable:
		write.Confirm = true
		m.write(write, deadline, false, answer)
	case way == 0 && keepsSiblings:
		write.Request = l.w.newRequestID()
		write.Value = []byte(addedValue)
		m.write(write, deadline, false, func(quorum.Result) { m.launch(quorum.NewRead(v, k), v, answer) })
	case way == 1:
		m.launch(quorum.NewPartsPage(v, replica.Parts{Key: k, Limit: 1}), v, func(r quorum.Result) {
			answer(resultFor(k, r.Parts, r.Err))
		})
	case way == 2 && !t.Linearizable:
		ask := replica.Range{
			Type: k.Type, Bucket: k.Bucket, Keys: replica.KeyRange{From: k.Key}, Limit: 1, BytesMax: 1 << 20,
		}
		m.launch(quorum.NewRangesRead(m.state.Ring, t, []quorum.View{v}, ask), v, func(r quorum.Result) {
			if r.Err == nil {
				r = resultFor(k, r.Ranges[0], nil)
			}
			answer(r)
		})
	case way == 3:
		ask := replica.MemberScan{
			Range:      replica.Range{Type: k.Type, Bucket: k.Bucket, Keys: replica.KeyRange{From: k.Key}, Limit: 1},
			Partitions: []ring.PartitionID{v.Partition},
		}
		m.launch(quorum.NewScan(v, ask), v, func(r quorum.Result) {
			if found := r.Parts.Parts; len(found) > 0 && found[0].Name == k.Key && found[0].Unconfirmed {
				m.launch(quorum.NewRead(v, k), v, answer)
				return
			}
			answer(resultFor(k, r.Parts, r.Err))
		})
	default:
		m.launch(quorum.NewRead(v, k), v, answer)
	}
}

// resultFor returns what a page that begins at k says about k.
func resultFor(k replica.Key, page quorum.Parts, err *replica.Error) quorum.Result {
	if len(page.Parts) == 0 || page.Parts[0].Name != k.Key {
		return quorum.Result{Err: err}
	}
	return quorum.Result{Object: page.Parts[0].Object}
}

func (l *silentLoss) checkAnswer(k replica.Key, r quorum.Result) {
	if r.Err != nil {
		return
	}
	l.w.reach("silently lost key read")
	got := lastingValuesOf(r.Object)
	if !slices.Equal(got, l.lost[k]) {
		l.w.check.violate("after a silent loss at %s, %q has the values %q instead of %q", l.victim.name, k, got, l.lost[k])
	}
}

// heal runs anti-entropy, which must not spread the loss. Then it has the victim check all its
// records, as a scrub does, and lets it repair them.
func (l *silentLoss) heal() {
	w := l.w
	for _, m := range w.serving() {
		for _, pair := range handoff.Pairs(m.state.Ring, m.id) {
			m.decide(upkeep.Compare{Pair: pair})
		}
	}
	w.drainUntil(w.now.Add(2 * time.Second))
	for p := range ring.PartitionID(w.config.Partitions) {
		l.victim.decide(upkeep.CheckTree{Partition: p, Then: func(upkeep.TreeReport, error) {}})
	}
	w.drainUntil(w.now.Add(3 * time.Second))
	w.await(100*time.Millisecond, w.unsettled)
	w.settled = true
	w.drain()
	w.now = w.now.Add(20 * time.Second) // lets interrupted anti-entropy sessions time out
	l.victim.hasLostSilently = false
	w.converge()
}
