package sim

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

func (w *world) hasRanges() bool { return w.config.Workloads == WithRanges || w.hasIndexes() }

// gather answers a replica.MemberScan or a replica.Ranges from the member's own vnodes.
func (m *member) gather(env replica.Envelope, reply func(replica.Message)) {
	g, first := ordered.NewFanout(env, len(m.executors))
	var ask func([]ordered.VnodeRequest)
	ask = func(asks []ordered.VnodeRequest) {
		for _, a := range asks {
			m.submit(a.Envelope.Partition, vnode.Request{Envelope: a.Envelope, Reply: func(answer replica.Message) {
				more, whole := g.Take(a.Index, answer)
				ask(more)
				if whole != nil {
					reply(whole)
				}
			}})
		}
	}
	ask(first)
}

// readRound reads the next round of l from majorities.
func (m *member) readRound(l *ordered.Listing, wanted int, deadline time.Time, done func(quorum.Result)) {
	ask := l.Ask(wanted, m.w.now.UnixMilli())
	v := m.viewOf(ask.Range.Type, ask.Partitions[0], majority, deadline)
	m.launch(quorum.NewScan(v, ask), v, done)
}

// readStrictAsRange reads a strict key through a range that has only that key. The history counts it as a get.
func (m *member) readStrictAsRange(k replica.Key, deadline time.Time, done func(quorum.Result)) {
	q := ordered.Query{
		Type:   m.state.BucketTypes[k.Type],
		Bucket: k.Bucket,
		Keys:   replica.KeyRange{From: k.Key, To: k.Key + "\x00"},
		Values: true,
	}
	l := ordered.NewListing(q, []ring.PartitionID{m.state.Partition(k)}, "")
	m.readRound(l, 1, deadline, func(r quorum.Result) {
		if r.Err != nil {
			done(r)
			return
		}
		l.Add(r.Parts)
		switch e, isListed := l.Next(m.w.now.UnixMilli()); {
		case !isListed:
			done(quorum.Result{})
		case e.MustRead:
			m.reach("range: strict key read singly")
			m.readStrict(k, deadline, done)
		default:
			m.reach("range: strict key listed")
			done(quorum.Result{Object: e.Object, Context: register.ContextFor(e.Object)})
		}
	})
}

// rangeScan lists a range of a table's rows in order. It pauses between its rounds, and often
// begins a new page, so members fail and slots move while it holds a position.
type rangeScan struct {
	t          *tableWorkload
	began      time.Time
	query      ordered.Query
	partitions []ring.PartitionID
	listing    *ordered.Listing
	listed     []ordered.Entry
	// terms are the index terms that a query has to match.
	terms []string
}

// scanRanges lists ranges that the seed chooses, until faults end.
func (t *tableWorkload) scanRanges() {
	w := t.w
	q := ordered.Query{Type: t.of, Bucket: bucket, Reverse: w.chance(50), Values: true}
	a := t.rows[w.rng.IntN(len(t.rows))].key.Key
	b := t.rows[w.rng.IntN(len(t.rows))].key.Key
	switch w.rng.IntN(3) {
	case 0:
		q.Keys = replica.PrefixRange(ring.Collection(a, separator) + separator)
	case 1:
		q.Keys = replica.KeyRange{From: min(a, b), To: max(a, b)}
	}
	s := &rangeScan{t: t, began: w.now, query: q, partitions: ordered.Partitions(w.raft.state.Ring, q)}
	if w.hasIndexes() {
		s.makeQuery()
	}
	s.listing = ordered.NewListing(s.query, s.partitions, "")
	s.next()
}

// next reads a round after a pause.
func (s *rangeScan) next() {
	w, l := s.t.w, s.listing
	if w.healed {
		return
	}
	w.after(w.upTo(tablePause/4), func() {
		w.request(s.t.of.Name, func(m *member, deadline time.Time, answer func(quorum.Result)) {
			if l != s.listing {
				return // the member was paused, and the request has timed out
			}
			m.readRound(l, 1+w.rng.IntN(3), deadline, answer)
		}, s.take)
	})
}

func (s *rangeScan) take(r quorum.Result) {
	w, endsPage := s.t.w, r.Err != nil
	if r.Err == nil {
		s.listing.Add(r.Parts)
	}
	for ; !endsPage; endsPage = w.chance(25) {
		e, ok := s.listing.Next(w.now.UnixMilli())
		if !ok {
			break
		}
		s.listed = append(s.listed, e)
	}
	if s.listing.IsDone() {
		s.confirm(0, func() {
			if s.query.Index != "" {
				s.judgeQuery()
			} else {
				s.judge()
			}
			s.t.scanRanges()
		})
		return
	}
	if endsPage {
		s.listing = ordered.NewListing(s.query, s.partitions, s.listing.Position())
	}
	s.next()
}

// judge checks the order of the keys, and the rows that did not change during the scan.
func (s *rangeScan) judge() {
	w := s.t.w
	if s.query.Reverse {
		slices.Reverse(s.listed)
	}
	for i, e := range s.listed {
		isOutOfOrder := i > 0 && s.listed[i-1].Key >= e.Key
		if !s.query.Keys.Contains(e.Key) || isOutOfOrder {
			w.check.violate("the range %q of %s is wrong: %q is out of place", s.query.Keys, s.t.of.Name, e.Key)
		}
	}
	if w.recovered {
		return
	}
	if len(s.partitions) == 1 {
		w.reach("range: listed within a collection")
	} else {
		w.reach("range: listed across partitions")
	}
	for _, r := range s.t.rows {
		if r.unchangedSince(s.began) && s.query.Keys.Contains(r.key.Key) && !s.shows(r) {
			w.check.violate("the range %q of %s is wrong: it does not show %q with the values %q",
				s.query.Keys, s.t.of.Name, r.key.Key, r.values)
		}
	}
}

// shows reports whether the scan agrees with what the writer knows of a row.
func (s *rangeScan) shows(r *tableRow) bool {
	i := slices.IndexFunc(s.listed, func(e ordered.Entry) bool { return e.Key == r.key.Key })
	if i < 0 {
		return len(r.values) == 0
	}
	return slices.Equal(valuesOf(causal.Fold(s.listed[i].Object, causal.FoldOptions{})), r.values)
}
