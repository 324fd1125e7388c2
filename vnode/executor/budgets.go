package executor

import (
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// cacheLimits divides CacheBytes among the executors, in proportion to the replica slots that each
// owns or is receiving. A member of a large cluster may have fewer slots than executors.
func (c *Config) cacheLimits(e vnode.Installed) []vnode.CacheLimits {
	slots := make([]int, c.Executors)
	total := 0
	for p := range ring.PartitionID(e.Ring.Partitions()) {
		_, isOwner := e.Ring.SlotOf(p, c.Vnode.Self)
		if isOwner || e.Moves[p].To == c.Vnode.Self {
			slots[int(p)%c.Executors]++
			total++
		}
	}
	// Every executor gets a little, because all members hold the keys of bucket types with n=all.
	least := c.CacheBytes / 16 / c.Executors
	rest := c.CacheBytes - least*c.Executors
	limits := make([]vnode.CacheLimits, c.Executors)
	for i := range limits {
		bytes := c.CacheBytes / c.Executors
		if total > 0 {
			bytes = least + int(int64(rest)*int64(slots[i])/int64(total))
		}
		// Give most of the memory to the tables of object versions. Per byte, they save disk reads for
		// about fifteen times as many keys as the record cache.
		limits[i] = vnode.CacheLimits{CacheBytes: bytes, VersionBytes: bytes / 3 * 2}
	}
	return limits
}

// otherHintBytes returns the size of the hints at all executors but one, as of their last steps.
func (p *Pool) otherHintBytes(except int) (bytes int64) {
	for i, r := range p.executors {
		if i != except {
			bytes += r.meter.hintBytes.Load()
		}
	}
	return bytes
}
