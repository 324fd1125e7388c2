package store

import (
	"container/list"
	"sync"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// A pageCache is an LRU cache of pages. Pages are immutable, so it is never stale. It is safe for
// concurrent use.
type pageCache struct {
	memory *memory.Limit
	mu     struct {
		sync.Mutex
		byName map[pageName]*list.Element
		byUse  list.List // of cachedPage, most recently used first
	}
}

type cachedPage struct {
	name pageName
	page *paged.Page
}

// get returns the named page, or nil if it is not cached.
func (c *pageCache) get(name pageName) *paged.Page {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.mu.byName[name]
	if e == nil {
		return nil
	}
	c.mu.byUse.MoveToFront(e)
	return e.Value.(cachedPage).page
}

func (c *pageCache) put(name pageName, page *paged.Page) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.byName == nil {
		c.mu.byName = make(map[pageName]*list.Element)
	}
	c.dropLocked(name)
	c.mu.byName[name] = c.mu.byUse.PushFront(cachedPage{name, page})
	// A cache fills whatever it is given, so use only half of the available memory, and leave the rest
	// to requests.
	for c.memory.Add(int64(page.Memory())); c.memory.Used() > c.memory.Capacity()/2 && c.mu.byUse.Len() > 0; {
		c.dropLocked(c.mu.byUse.Back().Value.(cachedPage).name)
	}
}

func (c *pageCache) drop(name pageName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropLocked(name)
}

func (c *pageCache) dropLocked(name pageName) {
	if e := c.mu.byName[name]; e != nil {
		delete(c.mu.byName, name)
		c.memory.Release(int64(c.mu.byUse.Remove(e).(cachedPage).page.Memory()))
	}
}
