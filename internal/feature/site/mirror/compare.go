package mirror

import (
	"context"
	"maps"
	"slices"

	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/replica"
)

// comparedPage is the result of comparing one page of keys between the sites. Its field next is
// where the following page begins.
type comparedPage struct {
	// keys counts the keys that have a value at either site.
	keys        int
	differences []pass.Difference
	// toCopy has the differing keys, as the source has listed them.
	toCopy []stampedKey
	next   replica.Key
}

// compare compares the keys of section s (a subset of the keys) between the two sites, starting at
// the given key. It calls handle for each page.
func (c *copier) compare(ctx context.Context, s sectionID, from replica.Key, handle func(comparedPage) error) error {
	for {
		found, err := c.comparePage(ctx, s, from)
		if err != nil {
			return err
		}
		if err := handle(found); err != nil || found.next == (replica.Key{}) {
			return err
		}
		if found.next.Compare(from) <= 0 {
			return malformed("a page whose cursor does not advance")
		}
		from = found.next
	}
}

func (c *copier) comparePage(ctx context.Context, s sectionID, from replica.Key) (comparedPage, error) {
	ours, err := c.list(ctx, s, from, replica.Key{}, pageKeys)
	if err != nil {
		return comparedPage{}, err
	}
	listing, err := c.source.list(ctx, &mirrorpb.List{
		Section: uint32(s),
		From:    packKey(from),
		To:      packKey(ours.next),
		Digest:  digestOf(ours.entries),
	})
	if err != nil || listing.IsEqual {
		return comparedPage{keys: len(ours.entries), next: ours.next}, err
	}
	theirs, err := c.unpackEntries(listing.Entries)
	if err != nil {
		return comparedPage{}, err
	}
	ours.cut(c.unpackKey(listing.Next))
	pairs := make(map[replica.Key]pass.Difference)
	for _, e := range ours.entries {
		pairs[e.key] = pass.Difference{Key: e.key, Here: e.stamp}
	}
	valueBytes := make(map[replica.Key]int)
	for _, e := range theirs {
		valueBytes[e.key] = e.valueBytes
		pairs[e.key] = pass.Difference{Key: e.key, Here: pairs[e.key].Here, There: e.stamp}
	}
	out := comparedPage{keys: len(pairs), next: ours.next}
	for _, key := range slices.SortedFunc(maps.Keys(pairs), replica.Key.Compare) {
		if d := pairs[key]; d.Here != d.There {
			out.differences = append(out.differences, d)
			out.toCopy = append(out.toCopy, stampedKey{key, d.There, valueBytes[key]})
		}
	}
	return out, nil
}
