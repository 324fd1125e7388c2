package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/counters"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// writePlanner computes the object that results from a client's write, at an owner or at a fallback.
// It checks the write's conditions and limits, and gives the write its dot.
//
// Invariant: it saves no object. So a caller can plan the writes of several keys, and then save all
// or none of them.
type writePlanner struct {
	view      *view.View
	batch     *records.Batch
	ownership *ownership // read-only
	history   *history.History
	counters  *counters.Counters
	objects   *objectStore // only to prefetch what the caller's save will need
	once      *onceGuard
	absence   *absenceGuard
	notify    func(NoticeKind)
	// contextEntries is Config.ContextEntries.
	contextEntries int
}

// preparedWrite is a write of one key that is not saved yet.
type preparedWrite struct {
	before records.StoredObject
	after  causal.Object
	// encoded is the new object, encoded for the other owners. If Coordinate.MayOmitValues is set,
	// it leaves out the large values of the key's earlier siblings.
	encoded []byte
	dot     causal.Dot
	// isRepeated is set if this vnode already has the write from an earlier attempt of the request.
	// Nothing has to be saved.
	isRepeated bool
}

// prepare computes the object that results from a write. It saves nothing.
func (pl *writePlanner) prepare(m replica.Coordinate) (preparedWrite, error) {
	w := m.Write
	s, err := pl.batch.Load(w.Key)
	if err != nil {
		return preparedWrite{}, err
	}
	pl.objects.prefetchSave(w.Key, s.Object)
	if err := pl.batch.Reads.Check(); err != nil {
		return preparedWrite{}, err
	}
	pl.history.CheckDots(w.Context.Dots())
	class := pl.view.Types[w.Key.Type].Class
	before := s.Object
	if len(before.Spent) > 0 {
		before = before.ForgetSpent(pl.once.closedByAll(class))
	}
	dot, isHere := before.HasRequest(w.Request)
	if isHere && before.IsExactlyOnce(w.Request) {
		m.IfRepeated = replica.SkipRepeated
	}
	if isHere && m.IfRepeated == replica.ReportRepeated {
		return preparedWrite{}, errRepeated
	}
	skipsRepeat := isHere && m.IfRepeated == replica.SkipRepeated
	if skipsRepeat || before.IsSpent(w.Request) {
		out := preparedWrite{before: s, dot: dot, isRepeated: true}
		out.after, out.encoded, err = pl.batch.Whole(s)
		if err != nil {
			return preparedWrite{}, err
		}
		if w.Once {
			pl.notify(NoticeRepeated)
		}
		return out, nil
	}
	if err := pl.once.checkRequestsKept(w, before); err != nil {
		return preparedWrite{}, err
	}
	after, dot, err := pl.write(history.Owner, class, before, m)
	if err != nil {
		return preparedWrite{}, err
	}
	return preparedWrite{before: s, after: after, encoded: causal.AppendObject(nil, after), dot: dot}, nil
}

// write applies the write in m to the key's current object (before). It returns the resulting
// object and the write's new dot.
func (pl *writePlanner) write(
	as history.VnodeRole, class int, before causal.Object, m replica.Coordinate,
) (causal.Object, causal.Dot, error) {
	fail := func(err error) (causal.Object, causal.Dot, error) { return causal.Object{}, causal.Dot{}, err }
	if m.Conditional && !m.Expect.Dominates(before.Context) {
		return fail(replica.Errorf(replica.KindAborted,
			"the key was written while the condition was checked: read it and try again"))
	}
	before, err := pl.withKnown(as, m.Write.Key, before, m.Known)
	if err != nil {
		return fail(err)
	}
	if err := pl.checkCanReplace(as, before, &m); err != nil {
		return fail(err)
	}
	if m.MayAskPresent && needsMajority(before, &m.Write) {
		return fail(errUnconfirmed)
	}
	if m.Present != nil && m.Present[0] != nil {
		before, err = pl.withPresent(as, m.Write.Key, before, *m.Present[0])
		if err != nil {
			return fail(err)
		}
	}
	if m.Write.Once && m.Write.Change == crdt.Observe && !m.Write.Delete {
		return pl.observeOnce(as, class, before, m)
	}
	// The write will be applied to base, and will replace the siblings that the causal context ctx
	// covers.
	ctx, base := m.Write.Context, before
	if m.IfRepeated == replica.WriteRepeated && m.Write.Request != (causal.RequestID{}) {
		base = base.Without(func(s causal.Sibling) bool { return s.Request == m.Write.Request && !s.Once })
	}
	replacesAll := m.LastWriteWins || (m.Write.Change.Blind() && !m.Write.Delete)
	mayBeVoid := replacesAll && pl.once.mayBeVoid(&m.Write)
	if replacesAll {
		if mayBeVoid {
			// Don't replace all siblings: keep some that were written after the request began (see
			// WithoutOlder). This write may be a retry whose first attempt was overwritten at
			// another owner. A later merge would then discard the retry, and the key would have
			// neither this value nor the newer ones.
			base = before.WithoutOlder(m.Write.Request.Time(), kindOf)
		} else {
			ctx.Seen = ctx.Seen.Join(before.Context)
		}
	}
	if !replacesAll && !m.Write.Delete {
		// Drop expired siblings now. Background expiry deletes only whole keys, so it skips a key
		// that still has a live value.
		base = base.Without(func(s causal.Sibling) bool {
			return s.Expiry != 0 && s.Expired(pl.view.TimeReached.UnixMilli())
		})
	}
	if err := checkLimits(before, base, ctx, m); err != nil {
		return fail(err)
	}
	// Read the large values, which have their own records, only now: a write that was refused above does not need them.
	if !m.MayOmitValues || m.Write.Change != crdt.Put {
		if before, err = pl.batch.WithValues(m.Write.Key, before); err != nil {
			return fail(err)
		}
		base = base.WithValuesOf(before)
	}
	if err := pl.counters.CheckOverflow(before, m.Write); err != nil {
		return fail(err)
	}
	sibling, kept, err := pl.newSibling(as, class, before, ctx, &m)
	if err != nil {
		return fail(err)
	}
	if len(kept) > 0 {
		base.Siblings, ctx = kept, causal.Context{}
	}
	if mayBeVoid {
		// Date the write after the kept siblings, so that it wins even if their timestamps came
		// from a clock that runs fast.
		for i := range base.Siblings {
			sibling.Time = max(sibling.Time, base.Siblings[i].Time+1)
		}
	}
	if !m.Write.Delete {
		base = base.WithoutTombstones()
	}
	after := causal.Write(base, ctx, sibling)
	if as == history.Owner { // a fallback can't tell which entries of the causal context the owners still need
		after = pl.shortenContext(class, m.Write.Key, before, after)
	}
	return after, sibling.Dot, nil
}

// checkCanReplace refuses a write whose context names a value that neither this vnode nor the read
// before the write has found. The new object would not cover that value, which would then return,
// even after a deletion of the key. With last-write-wins, a put hides it by its timestamp.
func (pl *writePlanner) checkCanReplace(as history.VnodeRole, o causal.Object, m *replica.Coordinate) error {
	w := &m.Write
	if len(w.Context.Own) == 0 || (m.LastWriteWins && !w.Delete) {
		return nil
	}
	var seen causal.Vector
	if as == history.Owner {
		seen = pl.history.Known(w.Key)
	}
	if w.Context.NamesUnknownWrite(o.Context, seen) {
		return replica.Errorf(replica.KindUnavailable,
			"the context names a value that none of the members that answered has received: try again later, or read the key again")
	}
	return nil
}

// withKnown decodes the object that other vnodes hold for k (known), and merges it into this
// vnode's object (have).
func (pl *writePlanner) withKnown(
	as history.VnodeRole, k replica.Key, have causal.Object, known []byte,
) (causal.Object, error) {
	if len(known) == 0 {
		return have, nil
	}
	incoming, err := causal.DecodeObject(known)
	if err != nil {
		return have, err
	}
	return pl.withPresent(as, k, have, causal.Known{Object: incoming})
}

// withPresent merges two objects of the key k: this vnode's (have) and that of other vnodes
// (present). It drops each sibling that the other vnodes once merged but no longer hold, because it
// was replaced or deleted there.
func (pl *writePlanner) withPresent(
	as history.VnodeRole, k replica.Key, have causal.Object, present causal.Known,
) (causal.Object, error) {
	incoming := present.Object.Vouch(present.Seen, have)
	pl.history.CheckDots(incoming.Context)
	if as == history.Fallback {
		return causal.Merge(have, incoming), nil
	}
	if err := pl.absence.verifyIf(mayHaveLost(pl.history.Known(k), have, incoming), k); err != nil {
		return have, err
	}
	after, _ := causal.Receive(have, pl.history.Known(k), incoming)
	return after, nil
}

// checkLimits returns an error if a write would let a key grow too much. The error is
// errKeyNearLimit if the key stays within its limits but grows beyond m.AskAbove: the other owners
// then have to be asked first.
//
// checkLimits allows a write that leaves the key with a single value, or no larger than it was. So
// clients can shrink a key that has outgrown its limits, for example through writes on both sides
// of a network partition.
func checkLimits(before, base causal.Object, ctx causal.Context, m replica.Coordinate) error {
	if m.HeldByOthers != nil {
		before, base = causal.Merge(before, m.HeldByOthers[0]), causal.Merge(base, m.HeldByOthers[0])
	}
	was, after := replica.SizeOf(before), replica.Size{Siblings: 1, Bytes: len(m.Write.Value)}
	for i := range base.Siblings {
		if s := &base.Siblings[i]; !ctx.Covers(s.Dot) {
			after.Siblings++
			after.Bytes += s.ValueSize
		}
	}
	if after.Siblings == 1 {
		return nil
	}
	grows := func(was, after, limit int) bool { return limit > 0 && after > limit && after > was }
	const advice = "read the key and write with the context that the read gave"
	switch {
	case grows(was.Siblings, after.Siblings, m.SiblingsMax):
		return replica.Invalid("context", "the key would have %d siblings, above the limit of %d: %s",
			after.Siblings, m.SiblingsMax, advice)
	case grows(was.Bytes, after.Bytes, m.ObjectBytesMax):
		return replica.Invalid("context", "the key's siblings would have %d bytes, above the limit of %d: %s",
			after.Bytes, m.ObjectBytesMax, advice)
	case grows(was.Siblings, after.Siblings, m.AskAbove.Siblings), grows(was.Bytes, after.Bytes, m.AskAbove.Bytes):
		return errKeyNearLimit
	}
	return nil
}

// shortenContext returns the object that results from a write to k (after). If its causal context
// is long, shortenContext first removes the entries that are safe to leave out.
func (pl *writePlanner) shortenContext(class int, k replica.Key, before, after causal.Object) causal.Object {
	if pl.ownership.isIncomplete || !shortensContexts(pl.view, class) || len(after.Context) <= pl.contextEntries {
		return after
	}
	if pl.view.Types[k.Type].IsShared {
		return after // other sites may still need every entry of the causal context
	}
	return pl.history.ShortenContext(class, k, before, after)
}

// shortensContexts reports whether causal contexts may be shortened for a class (all keys with the
// same n). That is not allowed for bucket types that are stored on every member, because the owners
// don't track which writes all those members have merged.
func shortensContexts(v *view.View, class int) bool {
	return class != v.Classes().Copies()
}
