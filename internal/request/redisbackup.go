package request

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/redisrecord"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/internal/redis/store"
	"github.com/ringd/ringd/replica"
)

// The strict key of a group also has receipts and locks. A backup must not keep them, and a restore must not overwrite them.

// bookmarkPrefix begins ScanCursor.after if the scan is inside a group. The group's name follows as a quoted text, and
// then store.Saved.Bookmark.
const bookmarkPrefix = "\xffinside "

// addGroup adds the records of a group, or the first of them. Unless it has added all, it returns the name after which the scan goes
// on. It reports false, with nothing done, if the key is no group.
func (p *scanPage) addGroup(k replica.Key, value []byte) (after string, isGroup bool, _ error) {
	id, isGroup := store.GroupAt(p.bucketType, k)
	if !isGroup {
		return "", false, nil
	}
	s, err := p.core.redis()
	if err != nil {
		return "", true, err
	}
	saved, err := s.Save(id, value)
	if len(saved.Parts) > 0 && !p.takesParts {
		return "", true, replica.Errorf(replica.KindPrecondition,
			"Redis database %d has large keys or streams, such as %.80q, which only a backup by a present release can copy", id.DB, saved.Parts[0].Name)
	}
	return p.addSaved(k, saved), !errors.Is(err, group.ErrFormat), err
}

// goOnInGroup is like addGroup, for a name that addGroup has returned. At the end of the group, it returns the name of that.
func (p *scanPage) goOnInGroup(bucket, bookmark string) (after string, isGroup bool, _ error) {
	rest, isInside := strings.CutPrefix(bookmark, bookmarkPrefix)
	quoted, _ := strconv.QuotedPrefix(rest)
	k := replica.Key{Type: p.bucketType.Name, Bucket: bucket}
	k.Key, _ = strconv.Unquote(quoted)
	id, isGroup := store.GroupAt(p.bucketType, k)
	if !isInside || !isGroup {
		return "", false, nil
	}
	s, err := p.core.redis()
	if err != nil {
		return "", true, err
	}
	saved, err := s.SaveMore(id, []byte(rest[len(quoted):]))
	return cmp.Or(p.addSaved(k, saved), k.Key), true, err
}

func (p *scanPage) addSaved(k replica.Key, saved store.Saved) (after string) {
	p.groupDigest = saved.Digest
	if saved.Whole != nil {
		p.add(k.Bucket, k.Key, valuesRecord([]causal.Sibling{{Value: saved.Whole, Expiry: saved.ExpiresAt}}))
	}
	for _, part := range saved.Parts {
		r := valuesRecord([]causal.Sibling{{Value: part.Value, Expiry: part.ExpiresAt}})
		if r.Entry = redisrecord.KeyEntry(part.Hash, part.Name); part.IsRun {
			r.Entry = redisrecord.RunEntry(part.Hash, part.Name, part.From)
		}
		p.add(k.Bucket, k.Key, r)
	}
	switch {
	case saved.Bookmark != nil:
		return bookmarkPrefix + strconv.Quote(k.Key) + string(saved.Bookmark)
	case saved.Parts != nil && p.bytes >= fetchBytes:
		return k.Key
	}
	return ""
}

// hasPagesInUse reports whether a bucket type has the pages of Redis' keys, while the cluster has the type of those keys.
func hasPagesInUse(agreed *state.State, bucketType string) bool {
	return bucketType == state.RedisPagesType && store.HasPagesType(agreed) && agreed.BucketTypes[state.RedisType].Linearizable
}

func checkNotPages(agreed *state.State, bucketType, advice string) error {
	if !hasPagesInUse(agreed, bucketType) {
		return nil
	}
	return replica.Errorf(replica.KindPrecondition, "bucket type %q has the pieces of large keys of the type %q: %s", bucketType, state.RedisType, advice)
}

var restoreOutcomes = map[group.Outcome]restoreOutcome{
	group.Done: ringdv1.RestoreResponse_WRITTEN, group.Equal: ringdv1.RestoreResponse_EQUAL, group.Kept: ringdv1.RestoreResponse_KEPT,
}

// restoreGroup restores a record of a strict key. It reports false, with nothing done, unless the record is a group or its deletion.
func (c *Core) restoreGroup(t replica.BucketType, k replica.Key, r *ringdv1.Record, overwrite bool) (_ restoreOutcome, isGroup bool, err error) {
	id, isGroup := store.GroupAt(t, k)
	if !isGroup {
		return 0, false, nil
	}
	saved := new(group.Group)
	if !r.Deleted {
		value := r.Siblings[len(r.Siblings)-1].GetValue()
		if group.HasPages(value) {
			return 0, true, replica.Invalid("value", "is the root of a large Redis key without its pages")
		}
		if saved, err = group.Decode(value, nil); err != nil {
			return 0, !errors.Is(err, group.ErrFormat), err
		}
	}
	var earlier []*group.Group
	for _, value := range r.Earlier {
		if g, err := group.Decode(value, nil); err == nil { // a value that is no group has no keys
			earlier = append(earlier, g)
		}
	}
	s, err := c.redis()
	if err != nil {
		return 0, true, err
	}
	switch outcome, err := s.Restore(id, saved, earlier, overwrite); {
	case outcome == group.Done && r.Deleted:
		return ringdv1.RestoreResponse_DELETED, true, err
	case outcome != group.Done && !r.Deleted && len(saved.Live(time.UnixMilli(c.expiredBy()))) == 0:
		return ringdv1.RestoreResponse_EXPIRED, true, err
	default:
		return restoreOutcomes[outcome], true, err
	}
}

// restorePart restores a record of which redisrecord.IsPart is true.
func (c *Core) restorePart(ctx context.Context, r *ringdv1.Record, overwrite bool) (restoreOutcome, error) {
	t, err := c.member.BucketType(ctx, state.RedisType)
	if err != nil {
		return 0, err
	}
	id, isGroup := store.GroupAt(t, replica.Key{Bucket: string(r.Key.Bucket), Key: string(r.Key.Key)})
	part := group.Part{Place: group.PlaceOf(redisrecord.Name(r))}
	if len(r.Siblings) == 1 {
		part.Value, part.ExpiresAt = r.Siblings[0].GetValue(), r.Siblings[0].GetExpiryUnixMs()
	}
	hasExpired, err := c.hasExpired(part.ExpiresAt)
	switch {
	case !isGroup:
		return 0, replica.Invalid("bucket", "is no Redis database: a large Redis key or a stream needs one of 0 to %d", redisdb.Count-1)
	case r.Deleted != (len(part.Value) == 0):
		return 0, replica.Invalid("siblings", "are %d: a deletion has none, and a part of a Redis key has one", len(r.Siblings))
	case r.Deleted && redisrecord.IsRun(r):
		return ringdv1.RestoreResponse_EQUAL, nil
	case hasExpired || err != nil:
		return ringdv1.RestoreResponse_EXPIRED, err
	}
	s, err := c.redis()
	if err != nil {
		return 0, err
	}
	outcome, err := s.RestorePart(id, part, overwrite)
	if outcome == group.Done && r.Deleted {
		return ringdv1.RestoreResponse_DELETED, err
	}
	return restoreOutcomes[outcome], err
}
