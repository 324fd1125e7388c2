package importing

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
)

// requestID derives a deterministic request id for writing v to the given key, so that members
// don't apply a repeated import twice. Two arguments tell writes of equal values apart:
//   - same counts the identical values before v in its line, which must stay separate siblings.
//   - replaces is the write's causal context, so that a rewrite differs from the original write.
func requestID(b *client.Bucket, key string, v lines.Value, same int, replaces client.Context) client.RequestID {
	h := sha256.New()
	part := func(p []byte) {
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(p))))
		h.Write(p)
	}
	part([]byte("ringctl import 1"))
	part([]byte(b.Type()))
	part([]byte(b.Name()))
	part([]byte(key))
	part(v.Data)
	part([]byte(v.ContentType))
	for _, name := range slices.Sorted(maps.Keys(v.Metadata)) {
		part([]byte(name))
		part([]byte(v.Metadata[name]))
	}
	// The expiry is hashed as one field, and metadata as pairs of fields. So an expiry can't produce
	// the same hash input as a metadata entry.
	if v.Expiry != 0 {
		part([]byte("expiry " + v.Expiry.String()))
	}
	if len(replaces) > 0 {
		part(append([]byte("replaces "), replaces...))
	}
	h.Write(binary.BigEndian.AppendUint64(nil, uint64(same)))
	return client.RequestID(h.Sum(nil)[:16])
}

// dropExpired removes the expired values from e, and reports whether anything remains to be stored.
func dropExpired(e *lines.Entry, now time.Time) bool {
	if e.Part != nil {
		return !e.Part.Expiry.Past(now)
	}
	past := func(v lines.Value) bool { return v.Expiry.Past(now) }
	e.Values = slices.DeleteFunc(slices.Clone(e.Values), past)
	return len(e.Values) > 0
}

// storeValues writes all values of e, and returns their total size. On error, some may have been
// written, but retrying is safe. The last argument, if not zero, is the request id of an earlier
// attempt to write e's only value, whose outcome is unknown. Reusing the id keeps that attempt from
// being applied later.
func (d destination) storeValues(ctx context.Context, e lines.Entry, unsure client.RequestID) (bytes int, err error) {
	values := slices.Clone(e.Values)
	// The largest value is written first, because it is the one that most likely exceeds a limit.
	// If it is refused, nothing of the line is stored.
	slices.SortStableFunc(values, func(a, b lines.Value) int { return cmp.Compare(len(b.Data), len(a.Data)) })
	var replaces client.Context
	switch {
	case d.protectsNewest():
		if isStored, err := d.checkNewest(ctx, e); isStored || err != nil {
			return len(values[0].Data), err
		}
	case d.bucketType.GetLastWriteWins(): // a put replaces the key's value, whatever its context
	case d.config.Overwrite:
		found, err := d.find(ctx, e.Key, client.Head())
		if err != nil {
			return 0, err
		}
		replaces = found.Context
	case slices.ContainsFunc(values, d.expiresByDefault):
		if values, replaces, err = d.renew(ctx, e.Key, values); err != nil {
			return 0, err
		}
	}
	ids := make(map[client.RequestID]bool, len(values))
	siblings := 0
	for _, v := range values {
		id := cmp.Or(unsure, client.NewRequestID())
		for same := 0; !d.replacesValues(); same++ {
			id = requestID(d.bucket, e.Key, v, same, replaces)
			if !ids[id] {
				break
			}
		}
		ids[id] = true
		all := slices.Concat(d.config.Options, optionsOf(v, id))
		if replaces != nil {
			all = append(all, client.Replaces(replaces))
		}
		if siblings, err = d.put(ctx, e.Key, v.Data, all); err != nil {
			return 0, err
		}
		bytes += len(v.Data)
	}
	if siblings > len(e.Values) {
		d.countSibling()
	}
	return bytes, nil
}

// protectsNewest reports whether a put would replace a value, because of last-write-wins, although the user
// has not given --overwrite. The import then has to read the key first.
func (d destination) protectsNewest() bool {
	return d.bucketType.GetLastWriteWins() && !d.config.Overwrite
}

// checkNewest reads e's key, whose bucket type has last-write-wins, and reports whether nothing has to be
// written. It returns an error if the key has a value that e lacks.
func (d destination) checkNewest(ctx context.Context, e lines.Entry) (isStored bool, err error) {
	found, err := d.find(ctx, e.Key)
	if errors.Is(err, client.ErrDenied) {
		return false, fmt.Errorf("with last-write-wins, an import reads each key first unless --overwrite is given: %w", err)
	}
	if err != nil || len(found.Siblings) == 0 || found.Siblings[0].Deleted {
		return false, err
	}
	newest := found.Siblings[0]
	i := slices.IndexFunc(e.Values, func(v lines.Value) bool { return isSameValue(newest, v) })
	if i < 0 {
		return false, errOtherValue
	}
	return d.compareExpiry(e.Values[i], newest)
}

// compareExpiry reports whether the stored value s lasts as long as v, which is equal otherwise. If not, only a
// default TTL may start again. A client may have set the expiry, so any other change is errEarlierExpiry.
func (d destination) compareExpiry(v lines.Value, s client.Sibling) (isStored bool, err error) {
	if d.expiresByDefault(v) {
		return d.wouldShorten(v, s), nil
	}
	if !s.Expiry.IsZero() && (v.Expiry == 0 || v.Expiry == lines.Never || v.Expiry.Time().After(s.Expiry)) {
		return false, errEarlierExpiry
	}
	return true, nil
}

// wouldShorten reports whether v, if it were stored now, would expire before s.
func (d destination) wouldShorten(v lines.Value, s client.Sibling) bool {
	var expiry time.Time
	switch {
	case d.expiresByDefault(v):
		expiry = time.Now().Add(d.bucketType.DefaultTtl.AsDuration())
	case v.Expiry == 0 || v.Expiry == lines.Never:
		return false
	default:
		expiry = v.Expiry.Time()
	}
	return s.Expiry.IsZero() || s.Expiry.After(expiry)
}

// replacesValues reports whether imported values overwrite existing ones, because of --overwrite or
// last-write-wins. Such a write must count as the newest even if the same value was written before,
// so it needs a fresh request id.
func (d destination) replacesValues() bool {
	return d.config.Overwrite || d.bucketType.GetLastWriteWins()
}

// optionsOf returns the put options for v's content type, metadata and expiry, and for the given
// request id.
func optionsOf(v lines.Value, id client.RequestID) []client.PutOption {
	options := []client.PutOption{client.WithRequestID(id)}
	if v.ContentType != "" {
		options = append(options, client.ContentType(v.ContentType))
	}
	if len(v.Metadata) > 0 {
		options = append(options, client.Metadata(v.Metadata))
	}
	if v.Expiry != 0 {
		options = append(options, client.WithExpiry(v.Expiry.Time()))
	}
	return options
}

// expiresByDefault reports whether v gets the default TTL of the bucket type.
func (d destination) expiresByDefault(v lines.Value) bool {
	return v.Expiry == 0 && d.bucketType.DefaultTtl.AsDuration() > 0
}

// put writes a value, and returns how many siblings the key then has.
//
// An overwrite uses exactly-once delivery if possible. Without it, a slow member might apply a
// duplicate attempt after the key's next line was stored, leaving the old value beside the new one.
// Members refuse exactly-once delivery if most owners are down, if one key receives too many
// writes, or if this host's clock is wrong. In that case, put falls back on an ordinary write.
func (d destination) put(
	ctx context.Context, key string, value []byte, options []client.PutOption,
) (siblings int, err error) {
	attempt := func(ctx context.Context) error {
		w, err := d.bucket.Put(ctx, key, value, options...)
		siblings = w.SiblingCount
		return err
	}
	if d.replacesValues() {
		plain := options
		options = append(plain[:len(plain):len(plain)], client.Deliver(client.ExactlyOnce))
		var refused error
		err := d.retry(ctx, func(ctx context.Context) error {
			err := attempt(ctx)
			if err != nil && !errors.Is(err, client.ErrUnknown) {
				refused, err = err, nil
			}
			return err
		})
		if refused == nil {
			return siblings, err
		}
		options = plain
	}
	err = d.retry(ctx, attempt)
	return siblings, err
}

// find reads the given key from a quorum, regardless of the bucket type's default, so that it sees
// every write that a quorum acknowledged. A missing key is not an error.
func (d destination) find(
	ctx context.Context, key string, options ...client.GetOption,
) (found client.Object, err error) {
	err = d.retry(ctx, func(ctx context.Context) (err error) {
		found, err = d.bucket.Get(ctx, key, d.quorumRead(options...)...)
		if errors.Is(err, client.ErrNotFound) {
			err = nil
		}
		return err
	})
	return found, err
}

// quorumRead returns the given options together with those of every read that precedes a put.
func (im *importer) quorumRead(options ...client.GetOption) []client.GetOption {
	return slices.Concat(im.config.ReadOptions, options, []client.GetOption{client.R(client.Quorum)})
}

// renew prepares a repeated import of a key so that the default TTL restarts; members would ignore
// an identical write as a duplicate. It returns the values to write, and the causal context that
// replaces the stored ones. If the key also has siblings from other writers, or ones whose life the
// rewrite would shorten, that context would replace them too. Then renew returns no context, and only the
// values not yet stored.
func (d destination) renew(
	ctx context.Context, key string, values []lines.Value,
) ([]lines.Value, client.Context, error) {
	found, err := d.find(ctx, key)
	if err != nil {
		return nil, nil, err
	}
	mustStay := func(s client.Sibling) bool {
		i := slices.IndexFunc(values, func(v lines.Value) bool { return isSameValue(s, v) })
		return !s.Deleted && (i < 0 || d.wouldShorten(values[i], s))
	}
	if !slices.ContainsFunc(found.Siblings, mustStay) {
		return values, found.Context, nil
	}
	isThere := func(v lines.Value) bool {
		return slices.ContainsFunc(found.Siblings, func(s client.Sibling) bool {
			return !s.Deleted && isSameValue(s, v)
		})
	}
	return slices.DeleteFunc(values, isThere), nil, nil
}

// isSameValue reports whether s has the bytes, the content type and the metadata of v.
func isSameValue(s client.Sibling, v lines.Value) bool {
	return string(s.Value) == string(v.Data) && s.ContentType == v.ContentType && maps.Equal(s.Metadata, v.Metadata)
}
