package store

import (
	"cmp"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

// A pageName names a page in the whole cluster.
type pageName struct {
	keyset keyset.ID
	paged.PageID
}

// A page is stored under the key "<keyset name>/<PageID.Writer><PageID.Serial>". These are the
// widths of the two numbers, in hexadecimal digits.
const writerDigits, serialDigits = 16, 8

func (n pageName) key() replica.Key {
	key := fmt.Sprintf("%s/%0*x%0*x", n.keyset.Name, writerDigits, n.Writer, serialDigits, n.Serial)
	return replica.Key{Type: state.RedisPagesType, Bucket: redisdb.Bucket(n.keyset.DB), Key: key}
}

// pageAt parses the ringd key of a page, as built by pageName.key. It reports false if key is
// malformed.
func pageAt(db int, key string) (n pageName, ok bool) {
	slash := len(key) - serialDigits - writerDigits - 1
	if slash < 0 {
		return n, false
	}
	writer, _ := strconv.ParseUint(key[slash+1:][:writerDigits], 16, 64)
	serial, _ := strconv.ParseUint(key[len(key)-serialDigits:], 16, 32)
	n = pageName{keyset.ID{DB: db, Name: key[:slash]}, paged.PageID{Writer: writer, Serial: uint32(serial)}}
	_, isKeyset := keyset.HashIn(n.keyset.Name)
	return n, isKeyset && n.key().Key == key
}

// errPageMissing means that a page of a large value does not exist. That is normal when reading an
// outdated version of the key, whose pages may have been garbage collected. For the latest version
// or a locked key, it indicates data loss.
var errPageMissing = replica.Errorf(replica.KindUnavailable,
	"a page of the key is missing: if this error persists, restore the key from a backup, or delete it. If that fails too, run FLUSHDB first")

// keysetPages implements paged.Store for one keyset. It is not safe for concurrent use.
type keysetPages struct {
	store *Store
	id    keyset.ID
	// until, unless it is zero, is the deadline of all reads and writes.
	until time.Time
	// memory, if not nil, accounts for the pages whose items were read, because replies may pin them.
	// counted is the set of those pages.
	memory  *memoryReservation
	counted map[paged.PageID]struct{}
	// isSweeping keeps leaf pages out of the cache. It is set for scans that read each page only once.
	isSweeping bool
	// isCachedOnly makes Load fail instead of fetching an uncached page. Load then sets hasMissedCache.
	isCachedOnly   bool
	hasMissedCache atomic.Bool

	// last is the name of the page that was added last. Set its Writer before the first Add.
	last paged.PageID
	// contentType is the content type with which Add stores new pages.
	contentType string
	// writes is nil while no page is being written.
	writes *pageWrites
}

type pageWrites struct {
	running sync.WaitGroup
	places  chan struct{} // a semaphore for the writes in flight
	failure atomic.Pointer[error]
}

func (p *keysetPages) deadline() time.Time {
	return cmp.Or(p.until, clock.Now().Add(p.store.callTime()))
}

// Load implements paged.Source.
func (p *keysetPages) Load(id paged.PageID) (page *paged.Page, err error) {
	name := pageName{p.id, id}
	if page = p.store.cache.get(name); page == nil {
		if p.isCachedOnly {
			p.hasMissedCache.Store(true)
			return nil, errPageMissing
		}
		if p.writes != nil && id.Writer == p.last.Writer {
			p.writes.running.Wait()
		}
		return p.fetch(name)
	}
	return page, nil
}

// A pageFetch is a page read in flight. Its page field is set before the done channel is closed,
// and stays nil if the read fails.
type pageFetch struct {
	done chan struct{}
	page *paged.Page
}

// fetch reads a page. If another goroutine is already reading it, fetch shares that read.
func (p *keysetPages) fetch(name pageName) (_ *paged.Page, err error) {
	s := p.store
	own := &pageFetch{done: make(chan struct{})}
	deadline := earlier(p.deadline(), s.extendedIfSlow(s.waitDeadline()))
	if first, isInFlight := s.fetches.LoadOrStore(name, own); isInFlight {
		select {
		case <-first.(*pageFetch).done:
			if page := first.(*pageFetch).page; page != nil {
				return page, nil
			}
		case <-time.After(deadline.Sub(clock.Now())):
		}
	} else {
		defer close(own.done)
		defer s.fetches.Delete(name)
	}
	own.page, err = s.readPageObject(name, deadline)
	if err == nil && (!p.isSweeping || !own.page.IsLeaf()) {
		s.cache.put(name, own.page)
	}
	return own.page, err
}

// Preload calls load(i) for each i in [0, n) to warm the page cache. It first tries each call
// against the cache alone, which is far cheaper than a goroutine. It then repeats concurrently the
// calls that missed.
func (p *keysetPages) Preload(n int, load func(i int)) {
	if p.isCachedOnly {
		return
	}
	var lacking []int
	p.isCachedOnly = true
	for i := range n {
		load(i)
		if p.hasMissedCache.Swap(false) {
			lacking = append(lacking, i)
		}
	}
	p.isCachedOnly = false
	var running sync.WaitGroup
	for _, i := range lacking {
		running.Go(func() { load(i) })
	}
	running.Wait()
}

// Count implements paged.MeteredSource.
func (p *keysetPages) Count(id paged.PageID, page *paged.Page) error {
	if _, isCounted := p.counted[id]; isCounted || p.memory == nil {
		return nil
	}
	if p.counted == nil {
		p.counted = make(map[paged.PageID]struct{})
	}
	p.counted[id] = struct{}{}
	return p.memory.growForPage(page.Memory())
}

// Add implements paged.Store.
func (p *keysetPages) Add(stored []byte) (paged.PageID, error) {
	s, deadline := p.store, p.deadline()
	if p.writes == nil {
		if err := s.preparePages(deadline); err != nil {
			return paged.PageID{}, err
		}
		p.writes = &pageWrites{places: make(chan struct{}, parallelMax)}
		// Schedule garbage collection, in case the write that references the new pages fails.
		s.collector.add(p.id, clock.Now())
	}
	page, err := paged.DecodePage(stored)
	if err = cmp.Or(err, p.writes.err()); err != nil {
		return paged.PageID{}, err
	}
	p.last.Serial++
	name, w := pageName{p.id, p.last}, p.writes
	s.cache.put(name, page)
	w.places <- struct{}{}
	w.running.Add(1)
	s.spawn(func() {
		defer w.running.Done()
		write := replica.Write{Key: name.key(), Value: stored, ContentType: p.contentType}
		if err := s.writePageObject(write, deadline); err != nil {
			w.failure.CompareAndSwap(nil, &err)
		}
		<-w.places
	})
	return p.last, nil
}

// await waits until every added page is stored at a majority of its owners.
func (p *keysetPages) await() error {
	w := p.writes
	p.writes = nil
	if w == nil {
		return nil
	}
	w.running.Wait()
	return w.err()
}

func (w *pageWrites) err() error {
	if failure := w.failure.Load(); failure != nil {
		return *failure
	}
	return nil
}

// readPageObject reads a page. It first asks a single owner, because pages are immutable. It then
// uses a quorum read, which alone can prove that the page is missing.
func (s *Store) readPageObject(name pageName, deadline time.Time) (*paged.Page, error) {
	if !clock.Now().Before(deadline) || s.ctx.Err() != nil {
		return nil, errSilent
	}
	for began, r := clock.Now(), replica.Count(1); ; r = replica.Quorum {
		found, err := s.await(ReadRequest{Key: name.key(), Deadline: deadline, R: r})
		if stored, ok := pageIn(found.Object); ok {
			return paged.DecodePage(stored)
		}
		switch {
		case r == 1:
		case err == nil:
			return nil, errPageMissing
		case time.Since(began) > refusedFor || !s.pause(retryBackoff, deadline):
			return nil, txn.WithOutcome(err, false)
		}
	}
}

// pageIn returns the encoded page that o holds. It reports false if the page is missing or deleted.
func pageIn(o causal.Object) ([]byte, bool) {
	for _, sibling := range o.Siblings {
		if !sibling.Tombstone {
			return sibling.Value, true
		}
	}
	return nil, false
}

// writePageObject stores or deletes a page. Its errors are marked as not applied, because a page
// write alone changes no Redis key.
func (s *Store) writePageObject(w replica.Write, deadline time.Time) error {
	w.Options = replica.Options{W: replica.Quorum, PW: replica.Quorum, DW: replica.Quorum}
	for {
		err := s.tryWrite(s.ctx, s.member.WriteUncounted, w, deadline)
		isFinal := err == nil || isPermanent(err)
		if isFinal || !s.pause(retryBackoff, s.extendedIfSlow(deadline)) || s.isOverdue(clock.Now(), w.Key, deadline) {
			return txn.WithOutcome(err, false)
		}
		w.Once = true
	}
}
