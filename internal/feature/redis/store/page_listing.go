package store

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// recordsPerRequest is roughly how many records cost as much to list as one more request to their
	// partition.
	recordsPerRequest = 4
	// spanKeysetsMax bounds the keysets in a keysetSpan, so that one request can sample their pages.
	spanKeysetsMax = pageRecordsMax / recordsPerRequest
)

// A listedPage is a page found by a listing, with the causal context needed to delete it.
type listedPage struct {
	pageName
	context causal.Context
}

// A keysetSpan is a sorted, non-empty list of keysets of one database. One listing finds the pages of
// them all, but also passes over those of all other keysets between them.
type keysetSpan []keyset.ID

// spansOf divides keysets into spans, without duplicates. It reorders ids.
func spansOf(ids []keyset.ID) (spans []keysetSpan) {
	slices.SortFunc(ids, keyset.ID.Compare)
	for _, id := range slices.Compact(ids) {
		last := len(spans) - 1
		if last >= 0 && spans[last][0].DB == id.DB && len(spans[last]) < spanKeysetsMax {
			spans[last] = append(spans[last], id)
		} else {
			spans = append(spans, keysetSpan{id})
		}
	}
	return spans
}

// keys returns the smallest range with the keys of all the keysets' pages.
func (span keysetSpan) keys() replica.KeyRange {
	all := replica.PrefixRange(span[0].Name + "/")
	for _, id := range span[1:] {
		own := replica.PrefixRange(id.Name + "/")
		all.From = min(all.From, own.From)
		all.To = max(all.To, own.To)
	}
	return all
}

// isDense reports whether one listing of the span is cheaper than one for each of its keysets. Pages
// are spread evenly, so any partition serves as a sample.
func (s *Store) isDense(ctx context.Context, span keysetSpan) (bool, error) {
	clusterState := s.member.State()
	if len(span) == 1 || !HasPagesType(clusterState) {
		return true, nil
	}
	ask := pageHeads(span[0].DB, span.keys())
	ask.Limit = recordsPerRequest * len(span)
	sample, err := s.readPage(ctx, ring.PartitionID(rand.N(clusterState.Ring.Partitions())), ask, replica.Options{})
	return sample.Done, err
}

// listSpan returns the pages of each keyset of the span in the given partitions. If there are many,
// it stops early, and also returns the partitions not yet listed.
func (s *Store) listSpan(
	ctx context.Context, span keysetSpan, partitions []ring.PartitionID,
) (listed [][]listedPage, left []ring.PartitionID, err error) {
	listed = make([][]listedPage, len(span))
	count := 0
	left, err = s.listPages(ctx, span[0].DB, partitions, span.keys(), func(page listedPage) bool {
		if i, isWanted := slices.BinarySearchFunc(span, page.keyset, keyset.ID.Compare); isWanted {
			page.keyset = span[i] // share one copy of the name among all pages
			listed[i] = append(listed[i], page)
			count++
		}
		return count >= s.pagesListedMax
	})
	return listed, left, err
}

// listPages calls found(page) for each page in the given partitions whose key is in the range.
// If the callback returns true, listPages finishes the current partition and returns the partitions
// not yet listed.
func (s *Store) listPages(
	ctx context.Context, db int, partitions []ring.PartitionID, keys replica.KeyRange,
	found func(listedPage) (hasEnough bool),
) ([]ring.PartitionID, error) {
	if _, exists := s.member.State().BucketType(state.RedisPagesType); !exists {
		return nil, nil
	}
	left, hasEnough := partitions, false
	first := pageHeads(db, keys)
	for window := range slices.Chunk(partitions, windowMax) {
		answers, err := s.member.ReadRanges(ctx, window, first, replica.Options{})
		for i := 0; i < len(answers) && err == nil && !hasEnough; i++ {
			left = left[1:]
			for ask, records := first, answers[i]; err == nil; records, err = s.readPage(ctx,
				window[i], ask, replica.Options{}) {
				for _, record := range records.Parts {
					if name, ok := pageAt(db, record.Name); ok {
						hasEnough = found(listedPage{name, causal.Context{Seen: record.Object.Context}})
					}
				}
				if ask = ordered.RangeAfter(ask, records); records.Done {
					break
				}
			}
		}
		if err != nil || hasEnough {
			return left, err
		}
	}
	return nil, nil
}

// pageHeads returns the request for the first pages in a range of keys, without their values.
func pageHeads(db int, keys replica.KeyRange) replica.Range {
	return replica.Range{
		Type:     state.RedisPagesType,
		Bucket:   redisdb.Bucket(db),
		Keys:     keys,
		Limit:    pageRecordsMax,
		BytesMax: pageBytesMax,
		Heads:    true,
	}
}
