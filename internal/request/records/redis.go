package records

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/redisrecord"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// Redis keys are stored in keysets (one key, or all keys with the same hash tag). Each keyset is one
// strict key, which also holds locks and the stored results that deduplicate commands. A backup must omit
// the locks and stored results, and a restore must not overwrite them.

// addKeyset adds the records of a Redis keyset. If they don't all fit, it returns the position at
// which the scan continues. If k is not a key keyset, it does nothing and reports false.
func (p *scanPage) addKeyset(k replica.Key, value []byte) (after string, isKeyset bool, _ error) {
	id, isKeyset := store.KeysetAt(p.bucketType, k)
	if !isKeyset {
		return "", false, nil
	}
	redis, err := p.service.redis()
	if err != nil {
		return "", true, err
	}
	saved, err := redis.Save(id, value)
	if len(saved.Parts) > 0 && !p.takesParts {
		return "", true, replica.Errorf(replica.KindPrecondition,
			"Redis database %d has large keys or streams, such as %.80q, which this client is too old to back up: upgrade it",
			id.DB, saved.Parts[0].Name)
	}
	return p.addSaved(k, saved), !errors.Is(err, keyset.ErrFormat), err
}

// continueKeyset adds more records of a large Redis keyset, starting at a bookmark that addKeyset
// returned. It returns the next bookmark, or the keyset's key once the keyset is complete.
func (p *scanPage) continueKeyset(bucket, bookmark string) (after string, isKeyset bool, _ error) {
	rest, isInside := strings.CutPrefix(bookmark, checks.BookmarkPrefix)
	quoted, _ := strconv.QuotedPrefix(rest)
	k := replica.Key{Type: p.bucketType.Name, Bucket: bucket}
	k.Key, _ = strconv.Unquote(quoted)
	id, isKeyset := store.KeysetAt(p.bucketType, k)
	if !isInside || !isKeyset {
		return "", false, nil
	}
	redis, err := p.service.redis()
	if err != nil {
		return "", true, err
	}
	saved, err := redis.SaveMore(id, []byte(rest[len(quoted):]))
	return cmp.Or(p.addSaved(k, saved), k.Key), true, err
}

func (p *scanPage) addSaved(k replica.Key, saved store.KeysetBackup) (after string) {
	p.keysetDigest = saved.Digest
	if saved.Whole != nil {
		p.add(k.Bucket, k.Key, valuesRecord([]causal.Sibling{{Value: saved.Whole, Expiry: saved.ExpiresAt}}))
	}
	for _, part := range saved.Parts {
		r := valuesRecord([]causal.Sibling{{Value: part.Value, Expiry: part.ExpiresAt}})
		r.Entry = redisrecord.KeyEntry(part.Hash, part.Name)
		if part.IsRun {
			r.Entry = redisrecord.RunEntry(part.Hash, part.Name, part.From)
		}
		p.add(k.Bucket, k.Key, r)
	}
	switch {
	case saved.Bookmark != nil:
		return checks.BookmarkPrefix + strconv.Quote(k.Key) + string(saved.Bookmark)
	case saved.Parts != nil && p.bytes >= checks.PageBytes:
		return k.Key
	}
	return ""
}

// CheckNotPages returns an error if bucketType stores the pages of large Redis keys. The given
// advice is appended to the error message.
func CheckNotPages(clusterState *state.State, bucketType, advice string) error {
	if !hasPagesInUse(clusterState, bucketType) {
		return nil
	}
	return replica.Errorf(replica.KindPrecondition,
		"bucket type %q stores the pages of the large keys in bucket type %q: %s",
		bucketType, state.RedisType, advice)
}

var restoreOutcomes = map[keyset.Outcome]restoreOutcome{
	keyset.Done:  ringdv1.RestoreResponse_WRITTEN,
	keyset.Equal: ringdv1.RestoreResponse_EQUAL,
	keyset.Kept:  ringdv1.RestoreResponse_KEPT,
}

// restoreKeyset restores r if it is a Redis keyset, or the deletion of one. Otherwise it does
// nothing, and isKeyset is false.
func (s *Service) restoreKeyset(
	t replica.BucketType, k replica.Key, r *ringdv1.Record, overwrite bool,
) (_ restoreOutcome, isKeyset bool, err error) {
	id, isKeyset := store.KeysetAt(t, k)
	if !isKeyset {
		return 0, false, nil
	}
	saved := new(keyset.Keyset)
	if !r.Deleted {
		value := r.Siblings[len(r.Siblings)-1].GetValue()
		if keyset.HasPages(value) {
			return 0, true, replica.Invalid("value",
				"can't be restored: it is a large Redis key whose data pages are missing from the record")
		}
		if saved, err = keyset.Decode(value, nil); err != nil {
			return 0, !errors.Is(err, keyset.ErrFormat), err
		}
	}
	var earlier []*keyset.Keyset
	for _, value := range r.Earlier {
		if g, err := keyset.Decode(value, nil); err == nil { // skip values that are not key keysets
			earlier = append(earlier, g)
		}
	}
	redis, err := s.redis()
	if err != nil {
		return 0, true, err
	}
	switch outcome, err := redis.Restore(id, saved, earlier, overwrite); {
	case outcome == keyset.Done && r.Deleted:
		return ringdv1.RestoreResponse_DELETED, true, err
	case outcome != keyset.Done && !r.Deleted && len(saved.Live(time.UnixMilli(s.check.ExpiredBy()))) == 0:
		return ringdv1.RestoreResponse_EXPIRED, true, err
	default:
		return restoreOutcomes[outcome], true, err
	}
}

// restorePart restores a part of a large Redis key or stream: see redisrecord.IsPart.
func (s *Service) restorePart(ctx context.Context, r *ringdv1.Record, overwrite bool) (restoreOutcome, error) {
	t, err := s.member.BucketType(ctx, state.RedisType)
	if err != nil {
		return 0, err
	}
	id, isKeyset := store.KeysetAt(t, replica.Key{Bucket: string(r.Key.Bucket), Key: string(r.Key.Key)})
	part := keyset.BackupPart{Place: keyset.PlaceOf(redisrecord.Name(r))}
	if len(r.Siblings) == 1 {
		part.Value = r.Siblings[0].GetValue()
		part.ExpiresAt = r.Siblings[0].GetExpiryUnixMs()
	}
	hasExpired, err := s.check.HasExpired(part.ExpiresAt)
	switch {
	case !isKeyset:
		return 0, replica.Invalid("bucket",
			"is not a Redis database: a large Redis key or a stream must be restored to a database from 0 to %d",
			redisdb.Count-1)
	case r.Deleted != (len(part.Value) == 0):
		return 0, replica.Invalid("siblings",
			"the record has %d siblings: a deletion must have none, and a part of a Redis key exactly one",
			len(r.Siblings))
	case r.Deleted && redisrecord.IsRun(r):
		return ringdv1.RestoreResponse_EQUAL, nil
	case hasExpired || err != nil:
		return ringdv1.RestoreResponse_EXPIRED, err
	}
	redis, err := s.redis()
	if err != nil {
		return 0, err
	}
	outcome, err := redis.RestorePart(id, part, overwrite)
	if outcome == keyset.Done && r.Deleted {
		return ringdv1.RestoreResponse_DELETED, err
	}
	return restoreOutcomes[outcome], err
}

// hasPagesInUse reports whether bucketType stores the pages of large Redis keys, and the Redis
// bucket type still exists.
func hasPagesInUse(clusterState *state.State, bucketType string) bool {
	return bucketType == state.RedisPagesType && store.HasPagesType(clusterState) &&
		clusterState.BucketTypes[state.RedisType].Linearizable
}
