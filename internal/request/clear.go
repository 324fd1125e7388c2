package request

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// clear empties a CRDT, or one field of a map, by removing its stored parts page by page. It also
// clears grow-only sets, which can't be deleted in any other way. If an earlier removal of a part
// has not reached all answering owners, the part is removed again.
//
// If cursor is not nil, clear begins after it, stops once a quarter of the timeout has passed, and
// returns the next cursor. It never stops within a counter, because the remaining parts would show
// a wrong count.
func (c *Core) clear(
	ctx context.Context, u crdtUpdate, change *ringdv1.Change, cursor []byte,
) (*ringdv1.UpdateResponse, error) {
	fields, kind, err := u.FieldsFrom(change.Fields)
	if err != nil {
		return nil, err
	}
	if u.options.Once {
		return nil, replica.Invalid("options",
			"exactly-once delivery is not available for clear, because a retry would also remove what was added since the first attempt: use at least once")
	}
	ctx, cancel := u.Bounded(ctx, u.options.Options)
	defer cancel()
	deadline, _ := ctx.Deadline()
	stopAt := clock.Now().Add(time.Until(deadline) / 4)
	begun := false
	failed := func(err error) (*ringdv1.UpdateResponse, error) {
		var e *replica.Error
		if begun && errors.As(err, &e) {
			partly := *e
			partly.Kind = replica.KindUnknown
			partly.MaybeApplied = true
			partly.Message = "the clear failed after removing some entries: " + e.Message
			return nil, &partly
		}
		return nil, err
	}
	first := replica.Parts{Key: u.Part(crdt.Part{Fields: fields}), After: string(cursor), Limit: keyio.RemovalsPerWrite}
	if first.After != "" && !strings.HasPrefix(first.After, first.Key.Key) {
		return nil, replica.Invalid("cursor", "belongs to another object or field")
	}
	entry, err := c.entryToClear(first.Key, kind, change.Context)
	if err != nil {
		return nil, err
	}
	folded := u.Part(crdt.Folded())
	var last []replica.Write // removes the sum of a counter's older increments, after all its other parts
	reading := replica.Options{R: u.clearR, Timeout: u.options.Options.Timeout}
	read := func(ask replica.Parts) (quorum.Parts, error) { return c.pageToClear(ctx, u.DataObject, ask, reading) }
	isFirstPage := first.After == ""
	for page, err := range ordered.PartPages(first, read) {
		if err != nil {
			return failed(err)
		}
		var removals []replica.Write
		for _, part := range slices.Concat(page.Parts, page.Unsettled) {
			if err := entry.checkCovers(part); err != nil {
				return failed(err)
			}
			w, err := c.removalFor(u.DataObject, part)
			switch {
			case err != nil:
				return failed(err)
			case w.Key == folded:
				last = append(last, w)
			default:
				removals = append(removals, w)
			}
		}
		if page.Done && !isFirstPage && u.BucketType.Data.Kind == crdt.Counter {
			// Increments may have been folded into the counter's sum between two pages, so read the sum again.
			if last, err = c.removalOfSum(ctx, u.DataObject, reading); err != nil {
				return failed(err)
			}
		}
		if page.Done {
			removals = append(removals, last...)
		}
		for u.writes = range slices.Chunk(removals, keyio.RemovalsPerWrite) {
			if _, err := c.writeParts(ctx, u); err != nil {
				return failed(err)
			}
			begun = true
		}
		if !page.Done && cursor != nil && u.BucketType.Data.Kind != crdt.Counter && !clock.Now().Before(stopAt) {
			return &ringdv1.UpdateResponse{Cursor: []byte(page.Through)}, nil
		}
		isFirstPage = false
	}
	return &ringdv1.UpdateResponse{}, nil
}

// pageToClear reads the next page of a clear.
//
// The tombstones of a counter's exactly-once increments stay for hours. So a clear first tries to get
// a single page that leaves out only such tombstones. That needs a counter whose sum has no value,
// because a subtotal does not show the records that the sum includes. Nor does it show the tombstones
// of a type with n=all (see removalFor).
func (c *Core) pageToClear(
	ctx context.Context, of checks.DataObject, ask replica.Parts, o replica.Options,
) (quorum.Parts, error) {
	if of.BucketType.Data.Kind != crdt.Counter || of.BucketType.Everywhere || ask.After != "" {
		return c.member.Parts(ctx, ask, o)
	}
	sumName := of.Part(crdt.Folded()).Key
	isSum := func(part quorum.Part) bool { return part.Name == sumName }
	omitted := 0 // increments that still count
	for _, limit := range quorum.LatestLimits {
		if limit < omitted {
			continue
		}
		page, err := c.member.Parts(ctx, replica.Parts{Key: ask.Key, Limit: limit, Latest: true}, o)
		if err != nil {
			return page, err
		}
		if page.OwnersDiffer {
			continue
		}
		if !page.Done || slices.ContainsFunc(page.Parts, isSum) {
			break
		}
		omitted = page.Omitted.Live()
		if omitted == 0 {
			return page, nil
		}
	}
	return c.member.Parts(ctx, ask, o)
}

// readEntry is the entry of a counter, register, flag or HyperLogLog, as a client has read it.
type readEntry struct {
	name string // of the part that stores the entry
	seen causal.Context
}

// entryToClear opens the context of a clear of the part k. It returns nil if there is no context.
func (c *Core) entryToClear(k replica.Key, kind crdt.Kind, sealed []byte) (*readEntry, error) {
	if len(sealed) == 0 {
		return nil, nil
	}
	if hasEntries(kind) {
		return nil, replica.Invalid("context",
			"belongs to one entry, but clear removes all entries of a %v: remove that entry, or leave the context out", kind)
	}
	seen, err := c.check.Open(k, sealed)
	return &readEntry{name: k.Key, seen: seen}, err
}

// checkCovers returns an error if the part holds a write that the client may not have read. A clear
// can't spare that write, because a context does not say what a counter's count was. A nil e covers
// everything.
func (e *readEntry) checkCovers(part quorum.Part) error {
	if e == nil || !part.Object.Live() {
		return nil
	}
	if part.Name != e.name {
		return replica.Invalid("context",
			"does not cover the counter's exactly-once increments: subtract the count, or leave the context out")
	}
	isUnread := func(s causal.Sibling) bool { return !s.Tombstone && !e.seen.Covers(s.Dot) }
	if slices.ContainsFunc(part.Object.Siblings, isUnread) {
		return replica.Errorf(replica.KindPrecondition,
			"context: the entry was changed since the context was read, so nothing is cleared: read it again")
	}
	return nil
}

// hasEntries reports whether an object or a field of the given kind may have several entries.
func hasEntries(kind crdt.Kind) bool {
	return kind == crdt.Set || kind == crdt.GrowSet || kind == crdt.Map
}

// clearQuorum returns how many owners a clear reads. A counter always needs a majority, because its
// parts give a wrong count if only some of them are removed.
func clearQuorum(r *ringdv1.UpdateRequest, kind crdt.Kind) (replica.Count, error) {
	if r.R == nil {
		return replica.Quorum, nil
	}
	if !hasEntries(kind) || !r.Changes[0].GetClear() {
		return 0, replica.Invalid("r", "applies only to the clearing of a set or a map")
	}
	var count replica.Count
	err := checks.ParseQuorumFields(checks.QuorumField{Name: "r", From: r.R, To: &count})
	return cmp.Or(count, replica.Quorum), err
}

// removalFor returns the write that removes the given part of a CRDT during a clear.
//
// A counter stores exactly-once increments as separate parts, and later compacts them into a sum.
// The tombstone of either kind of part records what was removed, except in bucket types with n=all.
// There, non-owners hold copies too, and could never purge such a tombstone.
func (c *Core) removalFor(of checks.DataObject, part quorum.Part) (replica.Write, error) {
	w, err := of.Removal(part)
	t := of.BucketType
	needsMeta := t.Data.Kind == crdt.Counter && w.Change != crdt.Increment && !t.Everywhere
	if err != nil || !needsMeta {
		return w, err
	}
	w.Meta, err = crdt.RemovalMeta(strings.TrimPrefix(part.Name, of.Part(crdt.Part{}).Key), part.Object.Siblings)
	return w, err
}

// removalOfSum reads the record into which a counter's older increments were folded, and returns
// the write that removes it. It returns nil if there is no such record.
func (c *Core) removalOfSum(
	ctx context.Context, of checks.DataObject, o replica.Options,
) (writes []replica.Write, _ error) {
	page, err := c.member.Parts(ctx, replica.Parts{Key: of.Part(crdt.Folded()), Limit: 1}, o)
	sums := slices.Concat(page.Parts, page.Unsettled)
	if err != nil || len(sums) == 0 {
		return nil, err
	}
	w, err := c.removalFor(of, sums[0])
	return []replica.Write{w}, err
}
