package diskfaults

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

const (
	// versionField is the metadata that has a value's version. The keys of indexedType have an index on it.
	versionField = "version"
	versionIndex = "meta:" + versionField
	// pageItems is small, so that ranges and queries take several pages.
	pageItems = 10
)

func termOf(version int) string { return fmt.Sprintf("v%09d", version) }

func metadataOf(version int) map[string]string {
	return map[string]string{versionField: termOf(version)}
}

// readRange reads all keys of a bucket type with their values, and judges them.
func (l *ledger) readRange(ctx context.Context, m *cluster.Member, keyType string) error {
	request := &ringdv1.ListRangeRequest{BucketType: keyType, Bucket: []byte(bucket), Values: true, Limit: pageItems}
	var items []*ringdv1.ListRangeResponse_Item
	for {
		page, err := ringdv1.NewRangesClient(m.Conn()).ListRange(ctx, request)
		if err != nil {
			return err
		}
		items = append(items, page.Items...)
		if len(page.Cursor) == 0 {
			return l.judgeRange(keyType, items)
		}
		request.Cursor = page.Cursor
	}
}

// judgeRange returns an error unless the items are in order, and show what gets would show.
func (l *ledger) judgeRange(keyType string, items []*ringdv1.ListRangeResponse_Item) error {
	shown := map[string]*ringdv1.GetResponse{}
	for i, item := range items {
		if i > 0 && bytes.Compare(items[i-1].Key, item.Key) >= 0 {
			return fmt.Errorf("%w: a range of %s has %s after %s", errWrongAnswer, keyType, item.Key, items[i-1].Key)
		}
		shown[string(item.Key)] = &ringdv1.GetResponse{Found: true, Siblings: item.Siblings}
	}
	isListed := map[string]bool{}
	for _, e := range l.Keys {
		if answer := shown[e.Name]; answer != nil && e.Type == keyType {
			isListed[e.Name] = true
			if err := e.judge(answer); err != nil {
				return fmt.Errorf("in a range: %w", err)
			}
		}
	}
	if err := l.judgeListing(keyType, isListed); err != nil {
		return fmt.Errorf("in a range: %w", err)
	}
	return nil
}

// count counts the keys of a bucket type, and judges their number.
func (l *ledger) count(ctx context.Context, m *cluster.Member, keyType string) error {
	request := &ringdv1.CountKeysRequest{BucketType: keyType, Bucket: []byte(bucket)}
	for {
		answer, err := ringdv1.NewRangesClient(m.Conn()).CountKeys(ctx, request)
		if err != nil {
			return err
		}
		if answer.Total != nil {
			return l.judgeCount(keyType, int(answer.Total.Keys))
		}
		request.Cursor = answer.Cursor
	}
}

// judgeCount returns an error unless the count includes all keys that have a value, and no others
// but those of writes with an unknown outcome.
func (l *ledger) judgeCount(keyType string, count int) error {
	least := len(l.live(keyType))
	most := least + l.Unjudged
	for _, e := range l.Keys {
		if e.Type == keyType && e.Version == 0 && len(e.Repeated) > 0 {
			most++
		}
	}
	if count < least || count > most {
		return fmt.Errorf("%w: %s counts %d keys instead of %d to %d", errWrongAnswer, keyType, count, least, most)
	}
	return nil
}

// query reads the whole index of indexedType, and judges it. It asks for no values, which would let
// a member hide a wrong entry.
func (l *ledger) query(ctx context.Context, m *cluster.Member) error {
	request := &ringdv1.QueryRequest{
		BucketType: indexedType, Bucket: []byte(bucket), Index: versionIndex, Prefix: []byte("v"), Limit: pageItems,
	}
	var items []*ringdv1.QueryResponse_Item
	for {
		page, err := ringdv1.NewIndexesClient(m.Conn()).Query(ctx, request)
		if err != nil {
			return err
		}
		items = append(items, page.Items...)
		if len(page.Cursor) == 0 {
			return l.judgeQuery(items)
		}
		request.Cursor = page.Cursor
	}
}

// judgeQuery returns an error unless the items are in order, and have each key under the term of
// its value, and under no term of a value that was replaced or deleted.
func (l *ledger) judgeQuery(items []*ringdv1.QueryResponse_Item) error {
	terms := map[string][]string{}
	for i, item := range items {
		if i > 0 && bytes.Compare(items[i-1].Term, item.Term) >= 0 { // no two keys have the same version
			return fmt.Errorf("%w: a query has %s after %s", errWrongAnswer, item.Term, items[i-1].Term)
		}
		terms[string(item.Key)] = append(terms[string(item.Key)], string(item.Term))
	}
	for _, e := range l.Keys {
		if e.Type != indexedType {
			continue
		}
		if e.Version != 0 && !slices.Contains(terms[e.Name], termOf(e.Version)) {
			return fmt.Errorf("%w: a query misses version %d of %v", errWrongAnswer, e.Version, e)
		}
		for _, term := range terms[e.Name] {
			is := func(version int) bool { return term == termOf(version) }
			if !is(e.Version) && !slices.ContainsFunc(e.Repeated, is) {
				return fmt.Errorf("%w: a query finds %v under %s, which it no longer has", errWrongAnswer, e, term)
			}
		}
	}
	return nil
}
