package quorum_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// changesFrom begins a page for a reader that has followed the given owner.
func changesFrom(t *testing.T, v quorum.View, owner string) *driver {
	v.Quorums.RepairBlocking = true
	return drive(t, quorum.NewChanges(v, replica.Changes{Type: "default", From: replica.Position{Owner: idOf(owner)}}))
}

func listing(keys ...replica.Key) replica.ChangesAnswer {
	return replica.ChangesAnswer{Keys: keys, Next: replica.Position{At: 42}}
}

func (d *driver) wantChanges(objects ...causal.Object) {
	d.t.Helper()
	if d.result == nil || d.result.Err != nil || !d.last.Finished {
		d.t.Fatalf("got %+v, want a page", d.result)
	}
	page := d.result.Changes
	wantSame(d.t, "changes, position", []any{len(page.Changes), page.Next.At}, []any{len(objects), 42})
	for i, o := range objects {
		wantSame(d.t, "object", causal.AppendObject(nil, page.Changes[i].Object), causal.AppendObject(nil, o))
	}
}

func TestIdlePartitionCostsOneMessage(t *testing.T) {
	d := changesFrom(t, viewAt("a", ""), "c")
	d.answer("c", listing())
	d.wantChanges()
	wantSame(t, "further messages", len(d.open), 0)
}

func TestChangeIncludesTheSourceAndIsAtAMajority(t *testing.T) {
	old, latest := written(1, 1), written(1, 2)
	d := changesFrom(t, viewAt("a", ""), "c")
	d.answer("c", listing(testKey))
	d.answer("a", readOf(old))
	d.tick()
	d.answer("b", readOf(old))
	d.wantNoResult() // a majority has answered, but not the source
	d.answer("c", readOf(latest))
	d.wantNoResult() // only the source has the write
	d.answer("a", replica.StoreAnswer{Durable: true})
	d.wantChanges(latest)
}

func TestPageFailsIfTheSourceCantBeRead(t *testing.T) {
	d := changesFrom(t, viewAt("a", ""), "c")
	d.answer("c", listing(testKey))
	d.answer("a", readOf(written(1, 1)))
	d.answer("c", refused(replica.KindCorrupt))
	d.wantError(replica.KindUnavailable, false)
}

func TestReadsOfAPageEndInAnyOrder(t *testing.T) {
	second := replica.Key{Type: "default", Bucket: "b", Key: "second"}
	d := changesFrom(t, viewAt("a", ""), "a")
	d.answer("a", listing(testKey, second))
	for len(d.open) > 0 {
		d.wantNoResult()
		last, o := len(d.open)-1, written(1, 1)
		if d.open[last].Message.(replica.Read).Key == second {
			o = deleted(1, 2)
		}
		d.answerAt(last, readOf(o))
	}
	d.wantChanges(written(1, 1), deleted(1, 2))
}

func TestNextOwnerListsTheChanges(t *testing.T) {
	for name, fail := range map[string]func(*driver){
		"refusal":     func(d *driver) { d.answer("c", refused(replica.KindUnavailable)) },
		"lost answer": func(d *driver) { d.answer("c", nil) },
		"silence":     (*driver).tick,
	} {
		t.Run(name, func(t *testing.T) {
			d := changesFrom(t, viewAt("d", ""), "c")
			fail(d)
			d.answer("a", listing(testKey))
			if name == "silence" {
				d.answer("c", listing()) // it is too late
			}
			d.answer("b", readOf(written(1, 1)))
			d.wantNoResult()
			d.answer("a", readOf(written(1, 1)))
			d.wantChanges(written(1, 1))
		})
	}
	d := changesFrom(t, viewAt("d", "c"), "c")
	d.answer("a", listing())
	d.wantChanges()
}

func TestPageOfChangesFails(t *testing.T) {
	changesFrom(t, viewAt("a", "bc"), "a").wantError(replica.KindUnavailable, false)

	d := changesFrom(t, viewAt("a", ""), "a")
	d.answer("a", replica.Failure{Err: &replica.Error{Kind: replica.KindPrecondition, Field: "position"}})
	d.wantError(replica.KindPrecondition, false)

	d = changesFrom(t, viewAt("a", ""), "a")
	for _, owner := range []string{"a", "b", "c"} {
		d.answer(owner, refused(replica.KindStorage))
	}
	d.wantError(replica.KindUnavailable, false)

	for _, isListed := range []bool{false, true} {
		if d = changesFrom(t, viewAt("a", ""), "a"); isListed {
			d.answer("a", listing(testKey))
		}
		for d.result == nil {
			d.tick()
		}
		d.wantError(replica.KindUnknown, false)
		wantSame(t, "time until the failure", d.now.Sub(start), time.Minute)
	}
}

func TestStrictChangeIsNotOlderThanTheSource(t *testing.T) {
	chosen := voteOf(registerAt(6))
	begin := func() *driver {
		d := changesFrom(t, strictView("a", ""), "c")
		d.answer("c", listing(testKey))
		d.answer("a", chosen)
		return d
	}
	d := begin()
	d.answer("c", chosen)
	d.wantChanges(registerAt(6))

	for name, source := range map[string]func(*driver){
		"is ahead":  func(d *driver) { d.answer("c", voteOf(registerAt(7))) },
		"fails":     func(d *driver) { d.answer("c", nil) },
		"is silent": (*driver).tick,
	} {
		t.Run("the source "+name, func(t *testing.T) {
			d := begin()
			source(d)
			d.answer("b", chosen)
			d.wantNoResult()
			wantSame(t, "confirms", d.sent("a").(replica.Propose).Write.Confirm, true)
			d.answer("a", proposedAt(7))
			d.answer("a", replica.Committed{})
			d.answer("b", replica.Accepted{})
			d.wantChanges(registerAt(7))
		})
	}
}

func TestObjectOfTheSourceIsConfirmedOrRead(t *testing.T) {
	old, latest := written(1, 1), written(1, 2)
	begin := func() *driver {
		d, list := changesFrom(t, viewAt("a", ""), "c"), listing(testKey)
		list.Objects = [][]byte{causal.AppendObject(nil, latest)}
		d.answer("c", list)
		d.wantNoResult()
		return d
	}
	d := begin()
	d.answer("a", replica.DigestsAnswer{Digests: []uint64{latest.Digest()}})
	d.wantChanges(latest)
	wantSame(t, "further messages", len(d.open), 0)

	for _, answer := range []replica.Message{
		replica.DigestsAnswer{Digests: []uint64{old.Digest()}}, replica.DigestsAnswer{}, refused(replica.KindCorrupt), nil,
	} {
		if d = begin(); answer == nil {
			d.tick()
			answer = replica.DigestsAnswer{Digests: []uint64{latest.Digest()}} // too late
		}
		d.answer("a", answer)
		d.answer("c", readOf(latest))
		d.answer("a", readOf(old))
		d.wantNoResult()
		d.answer("a", replica.StoreAnswer{Durable: true})
		d.wantChanges(latest)
	}
}

func TestEveryStrictChangeHasAVersion(t *testing.T) {
	tombstoneAt := func(b causal.Ballot, state causal.State) replica.ReadAnswer {
		o := registerAt(b)
		state.Voted = true
		o.Siblings[0] = causal.Sibling{Dot: b.Dot(3), Tombstone: true, State: &state}
		return voteOf(o)
	}
	for name, c := range map[string]struct {
		answer replica.ReadAnswer
		want   causal.Ballot
	}{
		"a value":                         {voteOf(registerAt(6)), 6},
		"a deletion, proposed again":      {tombstoneAt(9, causal.State{Version: 7}), 7},
		"a forgotten deletion":            {replica.ReadAnswer{Seen: causal.Ballots{Accepted: 20}.Vector(3)}, 20},
		"a refused write after that":      {tombstoneAt(22, causal.State{Forgotten: 20}), 22},
		"a key that has never had values": {replica.ReadAnswer{}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			d := changesFrom(t, strictView("a", ""), "c")
			d.answer("c", listing(testKey))
			d.answer("a", c.answer)
			d.answer("c", c.answer)
			wantSame(t, "version", d.result.Changes.Changes[0].Version, c.want)
		})
	}
}
