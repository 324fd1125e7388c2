package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// UpdateOption is an option for updating a counter, set or other data type.
type UpdateOption interface{ applyUpdate(*updateOp) }

func (o WriteOption) applyUpdate(u *updateOp)  { o(&u.settings) }
func (o ReadOption) applyUpdate(u *updateOp)   { o(&u.reading) }
func (o SloppyOption) applyUpdate(u *updateOp) { u.settings.sloppy = (*bool)(&o) }

// Update atomically applies the given changes to the counter, set or other data type that is stored
// under key.
func (b *Bucket) Update(ctx context.Context, key string, changes []Change, opts ...UpdateOption) error {
	u := &updateOp{opHeader: b.head("update", key)}
	u.write = true
	for _, o := range opts {
		o.applyUpdate(u)
	}
	if u.settings.ifMatch || len(u.settings.context) > 0 {
		return invalid("context", "IfMatch and Replaces are for plain values: changes of data types merge")
	}
	u.id = u.settings.requestID()
	u.atMostOnce = u.settings.delivery == AtMostOnce
	for _, c := range changes {
		u.changes = append(u.changes, c.change)
	}
	u.repeat = repeatOf(u.settings.delivery, u.changes...)
	if slices.ContainsFunc(u.changes, (*ringdv1.Change).GetClear) && !u.atMostOnce {
		return b.clear(ctx, u)
	}
	if !slices.ContainsFunc(u.changes, u.needsContext) {
		return b.sendUpdate(ctx, u)
	}
	return b.pinAndSend(ctx, u)
}

// needsContext reports whether Bucket.pin reads a context for the change c of u.
func (u *updateOp) needsContext(c *ringdv1.Change) bool {
	switch c.GetChange().(type) {
	case *ringdv1.Change_Remove:
		return true
	case *ringdv1.Change_Enable:
		return u.settings.delivery == ExactlyOnce
	}
	return false
}

// pinAndSend sends an update whose changes need contexts. A program's retry gets those of the first try.
func (b *Bucket) pinAndSend(ctx context.Context, u *updateOp) (err error) {
	given := slices.Clone(u.changes)
	hasOwnID := u.settings.id != RequestID{}
	isRetry := false
	if hasOwnID {
		var first []*ringdv1.Change
		if first, isRetry = b.c.firstReads.find(hashUpdate(u, given)); isRetry {
			u.changes = first
		}
	}
	if !isRetry {
		if err := b.pin(ctx, u.key.key, u); err != nil {
			return err
		}
	}
	if len(u.changes) > 0 { // otherwise there was nothing to remove
		err = b.sendUpdate(ctx, u)
	}
	// A removal that was dropped leaves no id by which members could recognise its retry.
	if errors.Is(err, ErrUnknown) || err == nil && hasOwnID && len(u.changes) < len(given) {
		b.c.firstReads.keep(hashUpdate(u, given), u.changes)
	}
	return err
}

func (b *Bucket) sendUpdate(ctx context.Context, u *updateOp) error {
	u.protoKey = protoKey(u.key)
	for _, c := range u.changes {
		u.size += proto.Size(c)
	}
	_, err := b.c.do(ctx, u)
	return err
}

// clear clears an object or a field in several requests, because clearing a large one takes longer than one
// request may.
func (b *Bucket) clear(ctx context.Context, u *updateOp) error {
	u.protoKey = protoKey(u.key)
	u.cursor = []byte{}
	for begun := false; ; begun = true {
		r, err := b.c.do(ctx, u)
		if e, ok := errors.AsType[*Error](err); ok && begun {
			e.Code = CodeUnknown
			e.MaybeApplied = true
			e.Message = "clearing failed after part of the data was removed: " + e.Message
		}
		u.cursor = r.GetUpdate().GetCursor()
		if err != nil || len(u.cursor) == 0 {
			return err
		}
		u.id = NewRequestID()
	}
}

// pin reads the causal context of each set element that u removes, and attaches it to the removal.
// All attempts then remove the same additions, and a late attempt can't remove a newer one. If the
// set never had the element, pin drops the removal. If u is exactly-once, pin also attaches a
// context to each change of a flag.
func (b *Bucket) pin(ctx context.Context, key string, u *updateOp) error {
	u.changes = withoutUndoneAdds(u.changes)
	errs := make([]error, len(u.changes))
	var reads sync.WaitGroup
	for i, c := range u.changes {
		if !u.needsContext(c) {
			continue
		}
		f := &fetchOp{fields: c.GetFields()}
		if change, ok := c.GetChange().(*ringdv1.Change_Remove); ok {
			f.element = append([]byte{}, change.Remove...)
		}
		f.sloppy = u.settings.sloppyForRead()
		f.settings.r = u.settings.readCount()
		reads.Go(func() {
			found, err := b.fetch(ctx, key, f)
			if err != nil {
				errs[i] = err
				return
			}
			seen := found.GetContext()
			if entries := found.GetEntries(); len(entries) > 0 {
				seen = entries[0].GetContext()
			}
			u.changes[i] = nil
			if len(seen) > 0 || f.element == nil {
				u.changes[i] = &ringdv1.Change{Fields: c.GetFields(), Change: c.GetChange(), Context: seen}
			}
		})
	}
	reads.Wait()
	u.changes = slices.DeleteFunc(u.changes, func(c *ringdv1.Change) bool { return c == nil })
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// withoutUndoneAdds drops each addition of an element that a later change removes. This can't be
// left to the member: Bucket.pin drops the removal of an element that the set never had, so the
// member might see only the addition.
func withoutUndoneAdds(changes []*ringdv1.Change) []*ringdv1.Change {
	removals := make(map[string][]*ringdv1.Change) // by element
	sameField := func(a, b *ringdv1.Field) bool { return proto.Equal(a, b) }
	for i, c := range slices.Backward(changes) {
		switch change := c.GetChange().(type) {
		case *ringdv1.Change_Remove:
			removals[string(change.Remove)] = append(removals[string(change.Remove)], c)
		case *ringdv1.Change_Add:
			sameSet := func(r *ringdv1.Change) bool { return slices.EqualFunc(r.GetFields(), c.GetFields(), sameField) }
			if slices.ContainsFunc(removals[string(change.Add)], sameSet) {
				changes = slices.Delete(changes, i, i+1)
			}
		}
	}
	return changes
}

type updateOp struct {
	opHeader
	settings writeSettings
	reading  readSettings // only for a Clear
	changes  []*ringdv1.Change
	cursor   []byte // where to resume a Clear that needs several requests
	protoKey *ringdv1.Key
}

func (u *updateOp) head() *opHeader { return &u.opHeader }

func (u *updateOp) message(timeout time.Duration) *ringdv1.PipelineRequest {
	options := &ringdv1.WriteOptions{Timeout: durationpb.New(timeout), Resent: u.resent}
	u.settings.fill(options)
	return &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Update{Update: &ringdv1.UpdateRequest{
		Key: u.protoKey, Changes: u.changes, Options: options, RequestId: u.id[:], Cursor: u.cursor, R: u.reading.r,
	}}}
}
