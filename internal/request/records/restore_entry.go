package records

import (
	"bytes"
	"context"
	"math/big"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/counts"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// entryRestore holds the state for restoring one entry of a CRDT, such as a set element or a map
// field.
type entryRestore struct {
	service *Service
	of      checks.DataObject
	kind    crdt.Kind // the entry's own kind, which in a map differs from the object's
	wanted  *ringdv1.Record
	write   replica.Write

	// The fields below are set by readPresent.
	stored  quorum.Part
	present *ringdv1.Record // nil if the entry has no value
	once    big.Int         // the sum of a counter's exactly-once increments
}

// restoreEntry restores one entry of a CRDT, such as a set element or a map field.
func (s *Service) restoreEntry(ctx context.Context, r *ringdv1.Record, overwrite bool) (restoreOutcome, error) {
	e, err := s.newEntryRestore(ctx, r)
	if err != nil {
		return 0, err
	}
	if hasExpired, err := s.check.HasExpired(e.write.Expiry); !r.Deleted && (hasExpired || err != nil) {
		return ringdv1.RestoreResponse_EXPIRED, err
	}
	if err := e.readPresent(ctx, s.check.ExpiredBy()); err != nil {
		return 0, err
	}
	keeps := e.present != nil && !overwrite
	if stored := e.present.GetExpiryUnixMs(); keeps && e.takesDefaultTTL() && isEarlier(e.write.Expiry, stored) {
		e.write.Expiry = stored
	}
	switch {
	case keeps && e.kind == crdt.HyperLogLog && !r.Deleted:
		return e.mergeSketch(ctx)
	case keeps && !e.takesDefaultTTL() && isEarlier(e.present.GetExpiryUnixMs(), e.write.Expiry):
		return ringdv1.RestoreResponse_KEPT, nil // a client may have set that expiry
	case e.isEqual(overwrite || e.takesDefaultTTL()):
		return ringdv1.RestoreResponse_EQUAL, nil
	case keeps && !e.isEqual(false):
		return ringdv1.RestoreResponse_KEPT, nil
	case r.Deleted:
		return ringdv1.RestoreResponse_DELETED, e.remove(ctx)
	}
	// Without overwrite, the restore must not alter what a client writes concurrently. So write
	// conditionally if the restored value could win against the client's (a register or flag), or
	// if the client's entry could inherit the restored expiry.
	addsExpiry := e.write.Expiry != 0 && e.present == nil
	if !overwrite && (e.kind == crdt.Register || e.kind == crdt.Flag || addsExpiry) {
		e.write.IfAbsent = e.present == nil
		e.write.IfMatch = e.present != nil
	}
	if e.kind == crdt.Counter {
		return ringdv1.RestoreResponse_WRITTEN, e.setCount(ctx)
	}
	return ringdv1.RestoreResponse_WRITTEN, s.writeRestored(ctx, e.write)
}

// takesDefaultTTL reports whether the record specifies no expiry, as is usual in an import. The
// entry then gets the bucket type's default TTL, counted from now, even if its value is unchanged.
// Without overwrite, it keeps a later expiry.
func (e *entryRestore) takesDefaultTTL() bool { return e.wanted.ExpiryUnixMs == nil }

// isEarlier reports whether the expiry a comes before b. 0 is never.
func isEarlier(a, b int64) bool { return a != 0 && (b == 0 || a < b) }

// newEntryRestore checks and translates a record.
func (s *Service) newEntryRestore(ctx context.Context, r *ringdv1.Record) (*entryRestore, error) {
	of, err := s.check.DataObjectFrom(ctx, r.Key)
	if err != nil {
		return nil, err
	}
	part, err := of.PartFrom(r.Entry)
	if err != nil {
		return nil, err
	}
	if err := of.CheckLength(part, "entry"); err != nil {
		return nil, err
	}
	e := &entryRestore{
		service: s,
		of:      of,
		kind:    part.Kind(of.BucketType.Data.Kind),
		wanted:  r,
		write:   replica.Write{Key: of.Part(part)},
	}
	e.write.Expiry, err = s.check.Expiry(ctx, &ringdv1.PutRequest{ExpiryUnixMs: r.ExpiryUnixMs}, of.Key.Type)
	if err != nil || r.Deleted {
		return e, err
	}
	e.write.Value, err = e.value(ctx)
	return e, err
}

// countDigitsMax limits the length of a counter's decimal value, because parsing it takes
// superlinear time.
const countDigitsMax = 32

// value validates the record's value and returns its stored form. It returns nil for a counter,
// whose value setCount computes.
func (e *entryRestore) value(ctx context.Context) (value []byte, err error) {
	fits := false
	switch v := e.wanted.Entry.Value.(type) {
	case *ringdv1.Entry_Element:
		fits = e.kind == crdt.Set || e.kind == crdt.GrowSet
	case *ringdv1.Entry_Counter:
		fits = e.kind == crdt.Counter
	case *ringdv1.Entry_WideCounter:
		if e.kind == crdt.Counter && len(v.WideCounter) <= countDigitsMax {
			_, fits = new(big.Int).SetString(v.WideCounter, 10)
		}
	case *ringdv1.Entry_Register:
		fits = e.kind == crdt.Register
		value = v.Register
		err = checks.Value(v.Register, checks.LimitsFor(ctx, e.service.member.State().Settings))
	case *ringdv1.Entry_Flag:
		fits, value = e.kind == crdt.Flag, crdt.Disabled
		if v.Flag {
			value = crdt.Enabled
		}
	case *ringdv1.Entry_Cardinality:
		fits = e.kind == crdt.HyperLogLog
		precision := e.of.BucketType.Data.Precision
		if value, err = crdt.JoinedSketch(precision, []causal.Sibling{{Value: e.wanted.Sketch}}); err != nil {
			err = replica.Invalid("sketch", "is not a HyperLogLog of precision %d", precision)
		}
	}
	if !fits {
		return nil, replica.Invalid("entry",
			"has the wrong kind of value: expected a %v for this entry of bucket type %q",
			e.kind, e.of.Key.Type)
	}
	return value, err
}

// readPresent reads the entry's current state, and sets the write's context to replace exactly that
// state.
func (e *entryRestore) readPresent(ctx context.Context, now int64) (err error) {
	e.stored.Name = e.write.Key.Key
	e.stored.Object, e.write.Context, err = e.service.readRestored(ctx, e.write.Key)
	if err != nil {
		return err
	}
	now = e.service.check.ExpiredByAfterRead(now)
	switch data := e.of.BucketType.Data; {
	case data.Kind == crdt.Counter:
		var read *quorum.CounterRead
		if read, err = e.service.keys.NewPager(e.of, nil, ownersMajority).ReadCounter(ctx); err != nil {
			return err
		}
		e.once.Set(read.Records.Total())
		e.present, err = counterRecord(read, e.service.check.ExpiredByAfterRead(now))
	case e.of.BucketType.Shown(e.stored.Object, now).Live():
		e.present, err = entryRecord(data, e.stored, now)
	}
	return err
}

// isEqual reports whether the stored entry already matches the record.
func (e *entryRestore) isEqual(expiryCounts bool) bool {
	switch {
	case e.present == nil || e.wanted.Deleted:
		return e.present == nil && e.wanted.Deleted
	case expiryCounts && e.present.GetExpiryUnixMs() != e.write.Expiry:
		return false
	case e.kind == crdt.HyperLogLog:
		return bytes.Equal(e.present.Sketch, e.write.Value)
	}
	return proto.Equal(e.present.Entry, e.wanted.Entry)
}

// mergeSketch merges the record's HyperLogLog sketch into the stored one.
func (e *entryRestore) mergeSketch(ctx context.Context) (restoreOutcome, error) {
	if !e.takesDefaultTTL() {
		e.write.Expiry = e.present.GetExpiryUnixMs()
	}
	both := []causal.Sibling{{Value: e.present.Sketch}, {Value: e.write.Value}}
	merged, err := crdt.JoinedSketch(e.of.BucketType.Data.Precision, both)
	isUnchanged := bytes.Equal(merged, e.present.Sketch) && e.write.Expiry == e.present.GetExpiryUnixMs()
	if err != nil || isUnchanged {
		return ringdv1.RestoreResponse_EQUAL, err
	}
	e.write.Value = merged
	return ringdv1.RestoreResponse_WRITTEN, e.service.writeRestored(ctx, e.write)
}

// setCount sets the counter to the record's value. The stored exactly-once increments are kept, so
// that their retries are still recognised, and their total is subtracted from the value written.
func (e *entryRestore) setCount(ctx context.Context) error {
	sum, err := crdt.SumOf(e.stored.Object.Siblings)
	if err != nil {
		return err
	}
	if sum, err = sum.Restored(new(big.Int).Sub(keyio.CounterOf(e.wanted.Entry), &e.once), clock.Wall()); err != nil {
		return replica.Invalid("entry", "%v", err)
	}
	e.write.Value = sum.Append(nil)
	return e.service.writeRestored(ctx, e.write)
}

// remove deletes the entry.
func (e *entryRestore) remove(ctx context.Context) error {
	if e.of.BucketType.Data.Kind != crdt.Counter {
		return e.service.removeParts(ctx, e.of, []quorum.Part{e.stored})
	}
	_, err := e.service.executor.Update(ctx, &ringdv1.UpdateRequest{
		Key: e.wanted.Key, Changes: []*ringdv1.Change{{Change: &ringdv1.Change_Clear{Clear: true}}},
		Options: &ringdv1.WriteOptions{W: counts.To(replica.Quorum), Sloppy: new(false)},
	})
	return err
}
