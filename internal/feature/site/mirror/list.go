package mirror

import (
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// pageKeys is the approximate number of keys in a page, which the sites compare by a single digest.
	// An interrupted initial copy resumes at the start of a page.
	pageKeys = 500
	// partitionKeysMin is the minimum number of keys that a page requests from each partition.
	partitionKeysMin = 32
	// rangeBytes is the maximum number of bytes that an owner returns for one page of keys.
	rangeBytes = 1 << 20
	// If a transaction has locked a key, a listing polls the key up to settledTries times, settledPause
	// apart. That is longer than it takes to clean up an abandoned transaction.
	settledTries, settledPause = 100, 100 * time.Millisecond
)

// keyPage is a sorted page of live keys. Its field next is where the following page begins, or zero
// on the last page.
type keyPage struct {
	entries []stampedKey
	next    replica.Key
}

// cut truncates the page so that it ends before the given key, unless it already ends earlier.
func (p *keyPage) cut(next replica.Key) {
	if next != (replica.Key{}) && next.IsBetween(replica.Key{}, p.next) {
		p.next = next
	}
	p.entries = slices.DeleteFunc(p.entries, func(e stampedKey) bool { return !e.key.IsBetween(replica.Key{}, p.next) })
}

// list returns the first page of the keys in [from, to) that belong to section s (one partition of
// the site with fewer partitions). It uses quorum reads at the local site.
func (j *Job) list(ctx context.Context, s sectionID, from, to replica.Key, limit int) (keyPage, error) {
	partitions := j.partitionsOf(s)
	pages := make([]keyPage, len(partitions))
	if err := each(ctx, j.runtime(), keysAtOnce, partitions, func(
		ctx context.Context, i int, p ring.PartitionID,
	) (err error) {
		pages[i], err = j.listPartition(ctx, p, from, to, max(partitionKeysMin, limit/len(partitions)))
		return err
	}); err != nil {
		return keyPage{}, err
	}
	merged := keyPage{next: to}
	for _, p := range pages {
		merged.entries = append(merged.entries, p.entries...)
		merged.cut(p.next)
	}
	slices.SortFunc(merged.entries, func(a, b stampedKey) int { return a.key.Compare(b.key) })
	return merged, nil
}

// listPartition is like Job.list for the single partition p. The page may extend past the end of
// [from, to).
func (j *Job) listPartition(
	ctx context.Context, p ring.PartitionID, from, to replica.Key, limit int,
) (out keyPage, _ error) {
	ask := replica.List{
		Type:          j.Type.Name,
		Buckets:       true,
		After:         from.Bucket,
		Started:       from.Bucket != "",
		Limit:         limit,
		WithUnsettled: true,
	}
	buckets, err := j.Member.List(ctx, p, ask, replica.Options{})
	if err != nil {
		return out, err
	}
	var starts []replica.Key
	if from.Bucket != "" {
		starts = append(starts, from)
	}
	for _, bucket := range buckets.Names {
		starts = append(starts, replica.Key{Type: j.Type.Name, Bucket: bucket})
	}
	for _, start := range starts {
		if len(out.entries) >= limit || !start.IsBetween(from, to) {
			return keyPage{out.entries, start}, nil
		}
		more, err := j.listBucket(ctx, p, start, limit-len(out.entries))
		out.entries = append(out.entries, more.entries...)
		if err != nil || more.next != (replica.Key{}) {
			return keyPage{out.entries, more.next}, err
		}
	}
	if !buckets.Done {
		out.next = replica.Key{Type: j.Type.Name, Bucket: ordered.NameAfter(buckets)}
	}
	return out, nil
}

// listBucket lists up to limit keys of from.Bucket in partition p, starting at from.Key. out.next
// is zero if the bucket has no further keys.
func (j *Job) listBucket(ctx context.Context, p ring.PartitionID, from replica.Key, limit int) (out keyPage, _ error) {
	ask := replica.Range{
		Type:     from.Type,
		Bucket:   from.Bucket,
		Keys:     replica.KeyRange{From: from.Key},
		Limit:    limit,
		BytesMax: rangeBytes,
		Heads:    true,
	}
	ranges, err := j.Member.ReadRanges(ctx, []ring.PartitionID{p}, ask, replica.Options{})
	if err != nil {
		return out, err
	}
	found, now := ranges[0], j.Member.TimeOfDay().Earliest.UnixMilli()
	for _, part := range found.Parts {
		key := replica.Key{Type: from.Type, Bucket: from.Bucket, Key: part.Name}
		if part.Unconfirmed {
			part.Object, err = j.readListed(ctx, key)
			if err != nil {
				return out, err
			}
		}
		if part.Object.LiveAt(now) {
			out.entries = append(out.entries, entryOf(key, part.Object))
		}
	}
	if !found.Done {
		out.next = replica.Key{Type: from.Type, Bucket: from.Bucket, Key: ordered.RangeAfter(ask, found).Keys.From}
	}
	return out, nil
}

// readListed reads a key individually, because the range read could not confirm its state.
//
// At a demoted site, readListed waits until no transaction locks the key. Otherwise a transaction
// could commit after the final comparison, and the promoted site could get only some of its keys.
// Get would hide the lock, so a write with Confirm is used to read the state.
func (j *Job) readListed(ctx context.Context, key replica.Key) (causal.Object, error) {
	if j.Member.State().BucketTypes[j.Type.Name].Sharing.DemotedAt == 0 {
		read, err := j.Member.Get(ctx, replica.Get{Key: key})
		return read.Object, err
	}
	for range settledTries {
		read, err := j.Member.Write(ctx, replica.Write{Key: key, Confirm: true, Return: replica.ReturnHead})
		if err != nil || !read.Object.IsUnsettled() {
			return read.Object, err
		}
		if err := j.sleep(ctx, settledPause); err != nil {
			return causal.Object{}, err
		}
	}
	return causal.Object{}, replica.Errorf(replica.KindUnavailable,
		"listing keys for the mirror: a transaction still holds key %q in bucket %q",
		key.Key, key.Bucket)
}
