package listing

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// prefixPageNames is the size of a PrefixWalk's pages. It is small, because owners know only where a
// page begins, so the last page of each partition goes beyond the prefix.
const prefixPageNames = 64

// PrefixWalk visits the keys that begin with a prefix, one partition after the other. Unlike a range,
// it includes the keys on which a majority of the owners disagrees, although they may have no value.
type PrefixWalk struct {
	Type   replica.BucketType
	Bucket string
	Prefix string // must not be empty
	// Visit gets up to KeysMax keys at a time.
	Visit   func(keys [][]byte) error
	KeysMax int
}

// Walk continues w at a cursor, which may be empty. It returns the next cursor once its time is up, and none
// at the end. An error that is not from w.Visit means that this call has visited no key.
func (s *Service) Walk(ctx context.Context, w PrefixWalk, from []byte) (next []byte, _ error) {
	clusterState, err := s.check.State()
	if err != nil {
		return nil, err
	}
	at := cursor{of: replica.Key{Type: w.Type.Name, Bucket: w.Bucket, Key: "\x00prefix " + w.Prefix}}
	if err := at.parse(from, clusterState.Ring.Partitions()); err != nil {
		return nil, err
	}
	partitions := ordered.Partitions(clusterState.Ring,
		ordered.Query{Type: w.Type, Bucket: w.Bucket, Keys: replica.PrefixRange(w.Prefix)})
	until := clock.Now().Add(min(scanTime, timeLeft(ctx, w.Type.Time)/4))
	hasVisited := false
	for at.partition = max(at.partition, partitions[0]); at.partition <= partitions[len(partitions)-1]; {
		page, err := s.prefixPage(ctx, &w, at)
		if err != nil && (hasVisited || errors.Is(err, pacing.ErrPostponed)) {
			return at.append(nil), nil // if the error lasts, the next call reports it
		}
		if err != nil {
			return nil, err
		}
		keys := make([][]byte, len(page.Names))
		for i, name := range page.Names {
			keys[i] = []byte(name)
		}
		for keys := range slices.Chunk(keys, w.KeysMax) {
			if hasVisited && clock.Now().After(until) {
				return at.append(nil), nil
			}
			if err := w.Visit(keys); err != nil {
				return nil, err
			}
			hasVisited = true
			at.advance(quorum.List{Through: string(keys[len(keys)-1])})
		}
		at.advance(page)
		if clock.Now().After(until) && at.partition <= partitions[len(partitions)-1] {
			return at.append(nil), nil
		}
	}
	return nil, nil
}

// prefixPage returns the keys with the prefix that follow a cursor. The page is done at the end of the prefix.
func (s *Service) prefixPage(ctx context.Context, w *PrefixWalk, at cursor) (quorum.List, error) {
	after := max(at.after, keyBelow(w.Prefix))
	return pacing.ReadPage(ctx, func() (quorum.List, pacing.Size, error) {
		page, err := s.keysAfter(ctx, w, at.partition, after)
		page.Names = slices.DeleteFunc(page.Names, func(key string) bool { return !strings.HasPrefix(key, w.Prefix) })
		isBeyond := page.Through > w.Prefix && !strings.HasPrefix(page.Through, w.Prefix)
		page.Done = page.Done || isBeyond
		size := pacing.Size{Records: len(page.Names)}
		if err == nil && !page.Done {
			size.Records = prefixPageNames // deleted keys count too
		}
		return page, size, err
	})
}

// keysAfter returns a page of the keys in partition p that are above the given one.
func (s *Service) keysAfter(ctx context.Context, w *PrefixWalk, p ring.PartitionID, after string) (quorum.List, error) {
	ask := replica.List{
		Type:          w.Type.Name,
		Bucket:        w.Bucket,
		After:         after,
		Started:       true,
		Limit:         prefixPageNames,
		Wholes:        w.Type.Data.Kind != crdt.None,
		WithUnsettled: true,
	}
	if ask.Wholes {
		ask.After = string(crdt.AppendObject(nil, after))
	}
	page, err := s.member.List(ctx, p, ask, replica.Options{R: replica.Quorum})
	if err != nil || !ask.Wholes {
		return page, err
	}
	keyOf := func(name string) string {
		key, _, malformed := crdt.CutObject(name)
		err = cmp.Or(err, malformed)
		return key
	}
	for i, name := range page.Names {
		page.Names[i] = keyOf(name)
	}
	if !page.Done {
		page.Through = keyOf(page.Through)
	}
	return page, err
}

// keyBelow returns a key that is below the given one. Only keys that are not UTF-8 can lie between the two.
func keyBelow(key string) string {
	head, last := key[:len(key)-1], key[len(key)-1]
	if last == 0 {
		return head
	}
	return head + string([]byte{last - 1, 0xff})
}
