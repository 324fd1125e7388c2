package quorum_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Paging through owners that differ, with pages of any size, yields each name with a value once, in order.
func TestPagesAreComplete(t *testing.T) {
	all := strings.Split("123456", "")
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		holds := make(map[string]causal.Object) // by owner and name
		var want []string
		for _, name := range all {
			var merged causal.Object
			for _, owner := range []string{"a", "b", "c"} {
				if rng.IntN(2) == 0 {
					holds[owner+name] = oneOf(rng, written(1, 1), deleted(1, 2), written(1, 3))
					merged = causal.Merge(merged, holds[owner+name])
				}
			}
			if merged.Live() {
				want = append(want, name)
			}
		}
		v := viewAt("a", "")
		v.Quorums.R = 3
		var got []string
		for page := (quorum.List{}); !page.Done; {
			after := page.Through
			parts, lists := drive(t, quorum.NewPartsPage(v, replica.Parts{After: after})), make(map[ring.MemberID]replica.ListAnswer)
			ownerOf := make(map[ring.MemberID]string)
			for i, owner := range []string{"a", "b", "c"} {
				rest := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return name <= after || holds[owner+name].Context == nil })
				n := min(len(rest), 1+rng.IntN(3))
				l, p := replica.ListAnswer{Done: n == len(rest)}, replica.PartsAnswer{Done: n == len(rest), Names: rest[:n]}
				for _, name := range p.Names {
					o := holds[owner+name]
					l.Entries, p.Objects = append(l.Entries, replica.ListEntry{Name: name, Live: o.Live(), Context: o.Context}), append(p.Objects, readOf(o).Object)
				}
				lists[v.Owners[i].ID], ownerOf[v.Owners[i].ID] = l, owner
				parts.answer(owner, p)
			}
			list := listed(v, replica.List{After: after}, func(s replica.Send) replica.Message {
				if m, ok := s.Message.(replica.Parts); ok {
					return onePart(m.Key.Key, holds[ownerOf[s.To]+m.Key.Key])
				}
				return lists[s.To]
			})
			page = quorum.List{Through: parts.result.Parts.Through, Done: parts.result.Parts.Done}
			for _, p := range parts.result.Parts.Parts {
				page.Names = append(page.Names, p.Name)
			}
			wantSame(t, "the page of parts and the page of names", page, list.List)
			if got = append(got, page.Names...); !page.Done && page.Through <= after {
				t.Fatalf("seed %d: no progress after %q", seed, after)
			}
		}
		wantSame(t, fmt.Sprint("seed ", seed), got, want)
	}
}

// listed runs a listing to its end.
func listed(v quorum.View, ask replica.List, answer func(replica.Send) replica.Message) *quorum.Result {
	op, now := quorum.NewListPage(v, ask), time.Unix(1, 0)
	fx := op.Step(now, replica.Begin{})
	for sends := fx.Sends; fx.Result == nil; sends = append(sends[1:], fx.Sends...) {
		fx = op.Step(now, replica.Answer{Seq: sends[0].Seq, Message: answer(sends[0])})
	}
	return fx.Result
}

// onePart returns the answer of an owner that has only this record, or none if o is empty.
func onePart(name string, o causal.Object) replica.PartsAnswer {
	if o.Context == nil {
		return replica.PartsAnswer{Done: true}
	}
	return replica.PartsAnswer{Names: []string{name}, Objects: [][]byte{readOf(o).Object}, Done: true}
}

// The records of a bucket are read unless the owners name the same value in it. Earlier releases name none.
func TestListOfBuckets(t *testing.T) {
	v := viewAt("a", "")
	for digests, want := range map[[2]uint64]string{{7, 7}: "[b]", {7, 8}: "[]", {7, 0}: "[]", {0, 0}: "[]"} {
		found := listed(v, replica.List{Buckets: true}, func(s replica.Send) replica.Message {
			if _, ok := s.Message.(replica.Parts); ok {
				return onePart("k", deleted(1, 2))
			}
			owner := slices.IndexFunc(v.Owners, func(c quorum.Candidate) bool { return c.ID == s.To })
			return replica.ListAnswer{Entries: []replica.ListEntry{{Name: "b", Live: true, Digest: digests[owner]}}, Done: true}
		})
		wantSame(t, fmt.Sprint("names with the digests ", digests), found.List.Names, want)
	}
}

// If one owner has a value and the other a concurrent deletion, the key is listed exactly if a read finds the value.
// There are more such keys than are read at the same time.
func TestListOfOwnersThatAreNotOrdered(t *testing.T) {
	value, deletion, ofTwin := written(1, 1), deleted(2, 2), deleted(2, 2)
	value.Siblings[0].Request, value.Siblings[0].Once = causal.RequestID{7}, true
	ofTwin.Spent = []causal.RequestID{{7}}
	var live, dead replica.ListAnswer
	var want []string
	for i := range 200 {
		name := fmt.Sprintf("%03d", i)
		live.Entries = append(live.Entries, replica.ListEntry{Name: name, Live: true, Context: value.Context})
		dead.Entries = append(dead.Entries, replica.ListEntry{Name: name, Context: deletion.Context})
		if i%2 == 0 {
			want = append(want, name)
		}
	}
	v := viewAt("a", "")
	v.Deadline = time.Time{}
	for _, hasValue := range v.Owners[:2] {
		answer := func(s replica.Send) replica.Message {
			read, isRead := s.Message.(replica.Parts)
			switch name := read.Key.Key; {
			case !isRead && s.To == hasValue.ID:
				return live
			case !isRead:
				return dead
			case s.To == hasValue.ID:
				return onePart(name, value)
			case slices.Contains(want, name):
				return onePart(name, deletion)
			default:
				return onePart(name, ofTwin)
			}
		}
		wantSame(t, "names", listed(v, replica.List{}, answer).List.Names, want)
	}
}

// A page is an error if a key in doubt can't be read.
func TestListWithAFailedRead(t *testing.T) {
	d := drive(t, quorum.NewListPage(viewAt("a", ""), replica.List{}))
	d.answer("a", replica.ListAnswer{Entries: []replica.ListEntry{{Name: "k", Live: true, Context: written(1, 1).Context}}})
	d.answer("b", replica.ListAnswer{Entries: []replica.ListEntry{{Name: "k", Context: deleted(2, 1).Context}}})
	d.answer("a", nil)
	d.answer("b", nil)
	d.wantError(replica.KindUnavailable, false)
}

// A part that an owner has seen and no longer has stays deleted. Concurrent values of a part are merged.
func TestPartsAreJudgedBySeen(t *testing.T) {
	stale := replica.PartsAnswer{Names: []string{"gone", "kept"}, Objects: [][]byte{readOf(written(1, 1)).Object, readOf(written(1, 3)).Object}, Done: true}
	reaped := replica.PartsAnswer{Names: []string{"kept"}, Objects: [][]byte{readOf(written(2, 1)).Object}, Seen: written(1, 2).Context, Done: true}
	for _, owners := range []string{"ab", "ba"} {
		d := drive(t, quorum.NewPartsPage(viewAt("a", ""), replica.Parts{}))
		d.answer(owners[:1], stale)
		d.answer(owners[1:], reaped)
		d.answer("c", reaped)
		wantSame(t, "parts", d.result.Parts.Parts, []quorum.Part{{Name: "kept", Object: causal.Merge(written(1, 3), written(2, 1))}})
	}
}

// A page with too few good answers is an error, never a shorter page.
func TestPageFails(t *testing.T) {
	begin := func() *driver {
		d := drive(t, quorum.NewPartsPage(viewAt("a", ""), replica.Parts{}))
		d.answer("a", replica.PartsAnswer{Done: true})
		return d
	}
	for kind, m := range map[replica.Kind]replica.Message{
		replica.KindUnavailable: replica.Committed{}, replica.KindOverloaded: refused(replica.KindOverloaded),
		replica.KindCorrupt: replica.PartsAnswer{Names: []string{"k"}, Objects: [][]byte{{255}}},
	} {
		d := begin()
		d.answer("b", nil)
		d.answer("c", m)
		d.wantError(kind, false)
	}
	d := begin()
	d.tick()
	d.sent("c")
	d.tick()
	d.wantError(replica.KindUnknown, false)
}

// A member's own copy answers for parts, but not for lists and not for strict requests.
func TestPagesOfACopy(t *testing.T) {
	v := viewAt("d", "")
	v.Quorums.R, v.Copies = 1, []ring.MemberID{v.Self}
	drive(t, quorum.NewPartsPage(v, replica.Parts{})).sent("a")
	v.Quorums.Sloppy = true
	drive(t, quorum.NewPartsPage(v, replica.Parts{})).sent("d")
	drive(t, quorum.NewListPage(v, replica.List{})).sent("a")
}
