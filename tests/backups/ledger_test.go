//go:build nightly

package backups

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/client"
)

const (
	writers = 3
	// writeEvery is short against a run, so that writes fall into every step.
	writeEvery  = 40 * time.Millisecond
	writeWithin = 2 * time.Second
	// keysAtOnce is how many keys a writer changes in turn. Each is retired after writesMax writes.
	keysAtOnce, writesMax = 8, 12
)

// write is a put or a deletion.
type write struct {
	value string // empty for a deletion
	began time.Time
	// acknowledged is zero unless a majority has the write. A key whose write has failed is never written again, because
	// the write may still take effect.
	acknowledged time.Time
}

// ledger has the writes of each key. One write of a key begins after the previous one was acknowledged.
type ledger struct {
	mu struct {
		sync.Mutex
		writes map[string][]write
	}
}

func newLedger() *ledger {
	l := new(ledger)
	l.mu.writes = make(map[string][]write)
	return l
}

// keepWriting writes keys of its own until ctx ends.
func (l *ledger) keepWriting(ctx context.Context, b *client.Bucket, writer int) {
	var keys [keysAtOnce]struct {
		name    string
		context client.Context
		left    int
	}
	for n, tick := 0, time.Tick(writeEvery); ctx.Err() == nil; n++ {
		<-tick
		k := &keys[n%keysAtOnce]
		value := fmt.Sprint(n)
		if k.left == 0 {
			k.name, k.context, k.left = fmt.Sprint(writer, "-", n), nil, 1+rand.IntN(writesMax)
		} else if rand.IntN(4) == 0 {
			value = ""
		}
		k.left--
		err := l.record(k.name, value, func() (err error) {
			ctx, cancel := context.WithTimeout(ctx, writeWithin)
			defer cancel()
			var w client.Written
			switch {
			case value != "":
				w, err = b.Put(ctx, k.name, []byte(value), client.Replaces(k.context), client.Sloppy(false))
			case k.context == nil: // the last write has returned no context
				w, err = b.Delete(ctx, k.name, client.Sloppy(false))
			default:
				w, err = b.Delete(ctx, k.name, client.Replaces(k.context), client.Sloppy(false))
			}
			k.context = w.Context
			return err
		})
		if err != nil {
			k.left = 0
		}
	}
}

func (l *ledger) record(key, value string, do func() error) error {
	l.mu.Lock()
	l.mu.writes[key] = append(l.mu.writes[key], write{value: value, began: time.Now()})
	l.mu.Unlock()
	if err := do(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	writes := l.mu.writes[key]
	writes[len(writes)-1].acknowledged = time.Now()
	return nil
}

// acknowledgedSince returns how many writes were acknowledged after the given time.
func (l *ledger) acknowledgedSince(since time.Time) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, writes := range l.mu.writes {
		for _, w := range writes {
			if w.acknowledged.After(since) {
				n++
			}
		}
	}
	return n
}

// judge returns how the restored keys break the promise of a backup with the given start and end.
func (l *ledger) judge(restored map[string][]string, start, end time.Time) (wrongs []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, values := range restored {
		if l.mu.writes[key] == nil {
			wrongs = append(wrongs, fmt.Sprintf("%s has %q, and was never written", key, values))
		}
	}
	for key, writes := range l.mu.writes {
		allowed := []string{""}
		for _, w := range writes {
			if !w.acknowledged.IsZero() && w.acknowledged.Before(start) {
				allowed = nil
			}
			if !w.began.After(end) {
				allowed = append(allowed, w.value)
			}
		}
		values := restored[key]
		if values == nil {
			values = []string{""}
		}
		for _, value := range values {
			if slices.Contains(allowed, value) {
				continue
			}
			wrong := fmt.Sprintf("%s has %q instead of one of %q", key, value, allowed)
			if i := slices.IndexFunc(writes, func(w write) bool { return w.value == value && w.began.After(end) }); i >= 0 && value != "" {
				wrong += fmt.Sprintf(": that was written %v too late", writes[i].began.Sub(end))
			}
			wrongs = append(wrongs, wrong)
		}
	}
	return wrongs
}
