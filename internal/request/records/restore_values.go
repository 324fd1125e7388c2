package records

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/lockrecord"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// restoreValues restores the plain values of a key.
func (s *Service) restoreValues(ctx context.Context, r *ringdv1.Record, overwrite bool) (restoreOutcome, error) {
	key, wanted, err := s.valuesFrom(ctx, r)
	if err != nil {
		return 0, err
	}
	t, err := s.member.BucketType(ctx, key.Type)
	if err != nil {
		return 0, err
	}
	if outcome, isGroup, err := s.restoreKeyset(t, key, r, overwrite); isGroup {
		return outcome, err
	}
	mark, now := markOf(r.PieceOf, wanted), s.check.ExpiredBy()
	wanted = slices.DeleteFunc(wanted, func(v causal.Sibling) bool {
		hasExpired, clockErr := s.check.HasExpired(v.Expiry)
		err = cmp.Or(err, clockErr)
		return hasExpired
	})
	if err != nil || (len(wanted) == 0 && !r.Deleted) {
		return ringdv1.RestoreResponse_EXPIRED, err
	}
	if (t.LastWriteWins || t.Linearizable) && len(wanted) > 1 {
		wanted = wanted[len(wanted)-1:]
	}
	found, read, err := s.readRestored(ctx, key)
	if err != nil {
		return 0, err
	}
	present := shownValues(t, found, s.check.ExpiredByAfterRead(now))
	if s.rules != nil && t.Linearizable && len(present) == 1 && len(wanted) == 1 {
		if value, ok := s.revived(present[0].Value, wanted[0].Value, overwrite); ok {
			wanted[0].Value = value
			return s.restoreStrict(ctx, replica.Write{Key: key, Context: read}, wanted, markOf(nil, wanted))
		}
		if !overwrite && s.lacksOnlyStamp(present[0].Value, wanted[0].Value) {
			return ringdv1.RestoreResponse_EQUAL, nil
		}
	}
	missing := withoutValues(wanted, present)
	isBegun := len(present) > 0 && mark.isOnAll(present)
	w := replica.Write{Key: key, Context: read}
	hasNoOthers := len(present) == len(wanted) && len(r.PieceOf) == 0
	switch {
	case len(missing) == 0 && (isBegun || hasNoOthers):
		return ringdv1.RestoreResponse_EQUAL, nil
	case isBegun && !t.Linearizable:
		wanted = missing
		w.Context = causal.Context{}
	case isHeldLock(t, present), !isBegun && len(present) > 0 && !overwrite:
		return ringdv1.RestoreResponse_KEPT, nil
	case t.Linearizable:
		return s.restoreStrict(ctx, w, wanted, mark)
	case r.Deleted:
		w.Delete = true
		return ringdv1.RestoreResponse_DELETED, s.writeRestored(ctx, w)
	default:
		// A concurrent client write becomes a sibling. With last-write-wins it would be lost, so write only
		// if the key is still absent.
		w.IfAbsent = t.LastWriteWins && !overwrite
	}
	for _, v := range wanted {
		w.Value = v.Value
		w.ContentType = v.ContentType
		w.Meta = v.Meta
		w.Expiry = v.Expiry
		w.Request = mark.requestID(v, read)
		if err := s.writeRestored(ctx, w); err != nil {
			return 0, err
		}
	}
	return ringdv1.RestoreResponse_WRITTEN, nil
}

// isHeldLock reports whether a key's present values are those of a lock that somebody holds. A
// restore must not replace or delete them, because the holder relies on its lease.
func isHeldLock(t replica.BucketType, present []causal.Sibling) bool {
	return t.Linearizable && len(present) == 1 && present[0].ContentType == lockrecord.ContentType
}

// restoreStrict sets a strict key to wanted[0], or deletes it if that slice is empty. w.Context
// must come from a read of the key. The write fails if the key has changed since that read.
func (s *Service) restoreStrict(
	ctx context.Context, w replica.Write, wanted []causal.Sibling, mark recordFingerprint,
) (restoreOutcome, error) {
	w.IfAbsent = w.Context.Empty()
	w.IfMatch = !w.Context.Empty()
	// Use a partly random request id. An id derived from the causal context would repeat, since the
	// context is empty after every deletion, and the key would mistake a later restore for a retry of
	// this one.
	copy(w.Request[:], mark[:])
	_, _ = rand.Read(w.Request[len(mark):]) // this never returns an error
	if len(wanted) == 0 {
		w.Delete = true
		return ringdv1.RestoreResponse_DELETED, s.writeRestored(ctx, w)
	}
	v := wanted[0]
	w.Value = v.Value
	w.ContentType = v.ContentType
	w.Meta = v.Meta
	w.Expiry = v.Expiry
	return ringdv1.RestoreResponse_WRITTEN, s.writeRestored(ctx, w)
}

// valuesFrom checks and translates a record of plain values.
func (s *Service) valuesFrom(ctx context.Context, r *ringdv1.Record) (replica.Key, []causal.Sibling, error) {
	limits := checks.LimitsFor(ctx, s.member.State().Settings)
	key, err := checks.KeyFrom(r.Key, limits)
	if err == nil {
		err = checks.KeyLength(key, limits)
	}
	if err != nil {
		return key, nil, err
	}
	switch n := len(r.Siblings); {
	case r.Deleted != (n == 0):
		return key, nil, replica.Invalid("siblings",
			"the record has %d siblings: a deletion must have none, and any other record at least one", n)
	case n > limits.SiblingsMax:
		return key, nil, replica.Invalid("siblings", "the record has %d siblings, above the limit of %d (siblings_max)",
			n, limits.SiblingsMax)
	}
	values := make([]causal.Sibling, len(r.Siblings))
	for i, from := range r.Siblings {
		v := &values[i]
		v.Value = from.Value
		v.ContentType = checks.ContentTypeFrom(key, from.ContentType)
		if err := checks.Value(v.Value, limits); err != nil {
			return key, nil, err
		}
		v.Meta, err = checks.MetaFrom(from.Metadata, from.ContentType, limits)
		if err != nil {
			return key, nil, err
		}
		v.Expiry, err = s.check.Expiry(ctx, &ringdv1.PutRequest{ExpiryUnixMs: &from.ExpiryUnixMs}, key.Type)
		if err != nil {
			return key, nil, err
		}
	}
	return key, values, cmp.Or(s.check.CheckPlain(ctx, key.Type), s.check.CheckNotReserved(key))
}

// withoutValues returns the values that are not among others.
func withoutValues(values, others []causal.Sibling) []causal.Sibling {
	return slices.DeleteFunc(slices.Clone(values), func(v causal.Sibling) bool {
		return slices.ContainsFunc(others, func(o causal.Sibling) bool { return o.Equals(&v) && o.Expiry == v.Expiry })
	})
}

// recordFingerprint is a hash of a backup record's values. It forms the first half of the request
// ids under which the values are restored. Siblings are restored one at a time, so a key may hold
// only some of them. The fingerprint then shows whether a restore was interrupted, or a client has
// since resolved the siblings to one of them.
type recordFingerprint [8]byte

func markOf(pieceOf []byte, values []causal.Sibling) recordFingerprint {
	if len(pieceOf) > 0 {
		return hashValues(pieceOf)
	}
	return hashValues(nil, values...)
}

// isOnAll reports whether all the values carry m in their request ids, which means that a restore
// of m's record wrote them.
func (m recordFingerprint) isOnAll(values []causal.Sibling) bool {
	return !slices.ContainsFunc(values, func(v causal.Sibling) bool { return !bytes.HasPrefix(v.Request[:], m[:]) })
}

// requestID returns the request id for restoring v to a key that was read with the given causal
// context. Retries that read the same context get the same id. If the key is deleted and restored
// again, the id differs, so even an owner that missed the deletion treats the write as new.
func (m recordFingerprint) requestID(v causal.Sibling, read causal.Context) causal.RequestID {
	attempt := hashValues(causal.AppendVector(nil, read.Seen), v)
	return causal.RequestID(append(m[:], attempt[:]...))
}

func hashValues(prefix []byte, values ...causal.Sibling) [8]byte {
	h := sha256.New()
	number := func(n int64) { h.Write(binary.AppendVarint(nil, n)) }
	field := func(b []byte) {
		number(int64(len(b)))
		h.Write(b)
	}
	field(prefix)
	for _, v := range values {
		field(v.Value)
		field([]byte(v.ContentType))
		number(v.Expiry)
		number(int64(len(v.Meta)))
		for _, m := range v.Meta {
			field([]byte(m.Key))
			field([]byte(m.Value))
		}
	}
	return [8]byte(h.Sum(nil))
}
