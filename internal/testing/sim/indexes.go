package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode"
)

// With indexes, the value of a table's row is a JSON object whose field "t" is one digit. The
// operator adds and removes the index of that field while the run goes on.
const (
	indexName  = "t"
	beforeTerm = `{"t":`
	termsUsed  = 5
)

func (w *world) hasIndexes() bool {
	if w.config.Workloads == WithRaise {
		return w.config.Seed%3 == 2
	}
	return w.config.Workloads == WithIndexes
}

// withTerm returns a JSON value with a random index term. Half of the values also contain text,
// which makes them too long to be stored inline.
func (w *world) withTerm(text []byte) []byte {
	if w.chance(50) {
		return fmt.Appendf(nil, `%s%d}`, beforeTerm, w.rng.IntN(termsUsed))
	}
	return fmt.Appendf(nil, `%s%d,"v":%q}`, beforeTerm, w.rng.IntN(termsUsed), text)
}

// pickIndexes chooses the indexes that a bucket type has from now on.
func (w *world) pickIndexes() replica.Indexes {
	return [...]replica.Indexes{"", "t", "t", "t", "t,v", "t,v"}[w.rng.IntN(6)]
}

// pickOrdered chooses whether a bucket type is ordered from now on.
func (w *world) pickOrdered() bool { return w.hasRanges() && w.chance(65) }

// checkIndexes compares an executor's indexes with the disk after a step, whose batch is
// applied. The vnodes that have answered are checked too, so each is checked when it is first used
// after a crash.
func (m *member) checkIndexes(x *executor, fx vnode.Effects) {
	if !m.w.hasRanges() {
		return
	}
	partitions, isAll := changedPartitions(fx.Batch)
	for i := range fx.Answers {
		partitions = append(partitions, uint32(fx.Answers[i].Envelope.Partition))
	}
	if isAll {
		partitions = nil
	} else if len(partitions) == 0 {
		return
	}
	if err := x.machine.CheckIndexes(m.disk, partitions...); err != nil {
		m.w.check.violate("%s: %v", m.name, err)
	}
}

// makeQuery turns the scan into a query of a range of terms, or of several terms.
func (s *rangeScan) makeQuery() {
	w := s.t.w
	s.query.Index, s.query.Values = indexName, false
	if w.chance(35) {
		var texts []string
		for range 2 + w.rng.IntN(3) {
			t := fmt.Sprint(w.rng.IntN(termsUsed))
			s.terms = append(s.terms, t)
			texts = append(texts, t+[...]string{"", ".0"}[w.rng.IntN(2)])
		}
		s.query.Where = term.OneOf(texts)
		return
	}
	a, b := w.rng.IntN(termsUsed), w.rng.IntN(termsUsed)
	lowest, highest := min(a, b), max(a, b)
	for t := lowest; t <= highest; t++ {
		s.terms = append(s.terms, fmt.Sprint(t))
	}
	bounds := term.Bounds{From: fmt.Sprint(lowest), To: fmt.Sprint(highest)}
	if w.chance(50) {
		bounds.From, bounds.WithoutFrom = fmt.Sprint(lowest-1), true
	}
	if w.chance(50) {
		bounds.To, bounds.WithoutTo = fmt.Sprint(highest+1), true
	}
	s.query.Where = term.Union{bounds.Condition()}
}

// confirm reads the entries that must be read singly, beginning with s.listed[i], and removes those that don't match.
func (s *rangeScan) confirm(i int, then func()) {
	w := s.t.w
	switch {
	case w.healed:
	case i == len(s.listed):
		then()
	case !s.listed[i].MustRead:
		s.confirm(i+1, then)
	default:
		w.get(replica.Key{Type: s.t.of.Name, Bucket: bucket, Key: s.listed[i].Key}, func(r quorum.Result) {
			switch {
			case r.Err != nil:
			case s.query.Confirm(&s.listed[i], causal.Fold(r.Object, causal.FoldOptions{})):
				w.reach("query: match confirmed by a read")
				s.listed[i].Object = r.Object
				i++
			default:
				w.reach("query: match refuted by a read")
				s.listed = slices.Delete(s.listed, i, i+1)
			}
			w.after(w.upTo(tablePause/8), func() { s.confirm(i, then) })
		})
	}
}

// judgeQuery checks the order of the matches, and the rows that did not change during the query.
func (s *rangeScan) judgeQuery() {
	w := s.t.w
	if s.query.Reverse {
		slices.Reverse(s.listed)
	}
	if !slices.IsSortedFunc(s.listed,
		func(a, b ordered.Entry) int { return strings.Compare(a.Term.Text+a.Key, b.Term.Text+b.Key) }) {
		w.check.violate("the query of %s is wrong: its matches are out of order", s.t.of.Name)
	}
	w.reach("query: answered")
	got := make(map[string]string)
	for _, e := range s.listed {
		got[e.Key] += e.Term.Text
	}
	for _, r := range s.t.rows {
		want := ""
		for _, v := range r.values {
			if t := v[len(beforeTerm):][:1]; slices.Contains(s.terms, t) && s.query.Keys.Contains(r.key.Key) {
				want = t
			}
		}
		if !w.recovered && r.unchangedSince(s.began) && got[r.key.Key] != want {
			w.check.violate("the query of %s is wrong: it lists %q under %q instead of %q",
				s.t.of.Name, r.key.Key, got[r.key.Key], want)
		}
	}
}
