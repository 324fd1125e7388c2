package spotcheck

import (
	"context"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// Has reports whether a key has a value. Its bucket type t is nil if it does not exist. For a data type, an entry
// that is not nil narrows the question to that field or element.
func Has(ctx context.Context, c *client.Client, t *ringdv1.BucketType, key *ringdv1.Key, entry *ringdv1.Entry) (bool, error) {
	switch {
	case t.GetData() != ringdv1.DataKind_DATA_KIND_NONE:
		return hasEntry(ctx, c, key, entry)
	case t.GetName() == redisrecord.Type && t.Strict:
		return hasRedisKey(ctx, c, key)
	}
	return hasValue(ctx, c, key)
}

func majority() *ringdv1.Count {
	return &ringdv1.Count{Count: &ringdv1.Count_Symbol_{Symbol: ringdv1.Count_QUORUM}}
}

func hasValue(ctx context.Context, c *client.Client, key *ringdv1.Key) (bool, error) {
	request := &ringdv1.GetRequest{Key: key, R: majority(), Sloppy: new(false), Head: true}
	answer, err := ringdv1.NewKVClient(c.Conn()).Get(ctx, request)
	return answer.GetFound(), err
}

func hasEntry(ctx context.Context, c *client.Client, key *ringdv1.Key, entry *ringdv1.Entry) (bool, error) {
	request := &ringdv1.FetchRequest{Key: key, Fields: entry.GetFields(), R: majority(), Limit: 1, WideCounters: true}
	if e, ok := entry.GetValue().(*ringdv1.Entry_Element); ok {
		request.Element = append([]byte{}, e.Element...) // not nil, even for the empty element
		request.Sloppy = new(false)
	}
	for {
		page, err := ringdv1.NewDataTypesClient(c.Conn()).Fetch(ctx, request)
		if len(page.GetEntries()) > 0 || len(page.GetCursor()) == 0 {
			return len(page.GetEntries()) > 0, err
		}
		request.Cursor = page.Cursor
		request.Limit = 0 // the object begins with removed entries, and may have many
	}
}

// hasRedisKey reads a key as a backup would. A get would find what stays for a while after its Redis keys
// have been deleted.
func hasRedisKey(ctx context.Context, c *client.Client, key *ringdv1.Key) (bool, error) {
	page, err := c.Scan(ctx, &ringdv1.ScanRequest{BucketType: key.BucketType, Keys: []*ringdv1.Key{key}, RedisParts: true})
	if err != nil {
		return false, err
	}
	if len(page.Records) == 0 || !proto.Equal(page.Records[0].Key, key) {
		return false, client.ErrInvalid // the answer is not about this key
	}
	return !page.Records[0].Deleted, nil
}
