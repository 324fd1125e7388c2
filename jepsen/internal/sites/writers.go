package sites

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/workload"
)

const (
	// Each site has writersPerSite writers, which pause for writeEvery before each write.
	writersPerSite = 3
	writeEvery     = 40 * time.Millisecond
	// hotKeys get a quarter of the writes, so that sites often write a key at the same time.
	hotKeys = 20
	// writeWithin bounds a read together with its write.
	writeWithin = 10 * time.Second
)

// writers write at all sites, and keep the ledger.
type writers struct {
	w      *linkedSites
	values atomic.Int64
	mu     struct {
		sync.Mutex
		ledger writeLedger
	}
}

// run writes at a site until ctx ends or the site is wiped.
func (c *writers) run(ctx context.Context, s *site, random *rand.Rand) {
	for pause(ctx, writeEvery) == nil && !s.isWiped.Load() {
		key := fmt.Sprint("cold", random.IntN(c.w.Keys))
		if random.IntN(4) == 0 {
			key = fmt.Sprint("hot", random.IntN(hotKeys))
		}
		_ = c.replace(ctx, s, key, random.IntN(3) == 0) // the ledger has the outcome
	}
}

// replace reads a key at any member, and replaces or deletes the values that it has found. It sends
// each request once, so each may take effect only once.
func (c *writers) replace(ctx context.Context, s *site, key string, deletes bool) error {
	ctx, cancel := context.WithTimeout(ctx, writeWithin)
	defer cancel()
	members := s.Clients()
	kv := members[rand.IntN(len(members))].KV
	w := writeRecord{site: s, key: key, began: c.w.since()}
	found, err := kv.Get(ctx, &ringdv1.GetRequest{Key: keyOf(key), Sloppy: new(false)})
	if err != nil {
		return err
	}
	for _, sibling := range found.Siblings {
		if !sibling.Tombstone {
			w.replaces = append(w.replaces, string(sibling.Value))
		}
	}
	options := &ringdv1.WriteOptions{Sloppy: new(false)}
	switch {
	case !deletes:
		w.value = fmt.Sprint(s.Name, c.values.Add(1))
		_, err = kv.Put(ctx, &ringdv1.PutRequest{
			Key:     keyOf(key),
			Value:   []byte(w.value),
			Context: found.Context,
			Options: options,
		})
	case len(w.replaces) > 0:
		_, err = kv.Delete(ctx, &ringdv1.DeleteRequest{Key: keyOf(key), Context: found.Context, Options: options})
	default:
		return nil
	}
	w.ended = c.w.since()
	w.isAcknowledged = err == nil
	w.isRefused = workload.HasNoEffect(err)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.ledger = append(c.mu.ledger, w)
	return err
}

// replaceAll does what replace does for each key, until it succeeds.
func (c *writers) replaceAll(ctx context.Context, s *site, keys []string, deletes bool) error {
	return inParallel(ctx, 8, len(keys), func(i int) error {
		return await(ctx, "a write at "+s.Name, waitWithin, func(ctx context.Context) error {
			return c.replace(ctx, s, keys[i], deletes)
		})
	})
}

func (c *writers) ledger() writeLedger {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.ledger
}
