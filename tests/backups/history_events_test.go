//go:build nightly

package backups

import (
	"context"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/testing/wait"
)

// membersMax bounds the joins.
const membersMax = 5

// event is something that happens between two backups.
type event struct {
	name string
	run  func(*history)
}

// changes are what an operator does while all members are up.
var changes = []event{
	{"buckets are dropped", (*history).dropBuckets},
	{"types are created again", (*history).recreateTypes},
	{"another site writes", (*history).writeAtSite},
	{"a member joins", (*history).join},
	{"nothing is changed", func(*history) {}},
	{"the owners are compared", func(h *history) { h.administer("repair") }},
}

// faults come with writes, and the backup follows at once.
var faults = []event{
	{"no member fails", (*history).writeSome},
	{"nothing is written", func(*history) {}},
	{"a member is down", func(h *history) { h.missWrites() }},
	{"a member has just returned", func(h *history) {
		h.missWrites()
		restartKilled(h.Cluster)
	}},
	{"a member has just returned, and another is down", func(h *history) {
		returning := h.missWrites()
		restartKilled(h.Cluster)
		h.Members[(returning+1)%len(h.Members)].Kill()
	}},
	{"all members have crashed", func(h *history) {
		h.writeSome()
		for _, m := range h.Members {
			m.Kill()
		}
		restartKilled(h.Cluster)
	}},
}

// shuffled returns a function that draws each event once before it repeats any.
func (h *history) shuffled(events []event) func() event {
	var left []int
	return func() event {
		if len(left) == 0 {
			left = h.random.Perm(len(events))
		}
		next := events[left[0]]
		left = left[1:]
		return next
	}
}

// missWrites kills a member, writes, and returns the member's index.
func (h *history) missWrites() int {
	i := h.random.IntN(len(h.Members))
	h.Members[i].Kill()
	h.writeSome()
	return i
}

func (h *history) dropBuckets() {
	for _, b := range localBuckets() {
		if !h.oneIn(4) {
			continue
		}
		if b.name == "redis" {
			_, err := callRedis(h.Members[0].At, b.bucket, command{"FLUSHDB"})
			h.must(err)
		} else {
			h.administer("bucket", "drop", b.bucket, "--bucket-type", b.name, "--yes")
		}
		h.model.drop(b.name, b.bucket)
	}
}

// recreateTypes deletes some types, and creates them again. Most times, that gives or takes their separators.
func (h *history) recreateTypes() {
	movesKeys := !h.oneIn(3)
	var chosen []bucketType
	for _, bt := range bucketTypes {
		if bt.flags != "" && bt.name != linkedType.name && h.oneIn(3) {
			chosen = append(chosen, bt)
			h.deleteType(bt)
		}
	}
	for _, bt := range chosen {
		if movesKeys {
			h.separated[bt.name] = !h.separated[bt.name]
		}
		h.create(bt)
		h.fill(bt)
	}
}

func (h *history) deleteType(bt bucketType) {
	h.administer("status", "--wait", "1m") // a deletion can't be repeated
	h.mustCtl(h.addressed("bucket-type", "delete", bt.name, "--yes")...)
	for _, name := range bucketNames {
		h.model.drop(bt.name, name)
	}
}

func (h *history) create(bt bucketType) {
	args := slices.Concat([]string{"bucket-type", "create", bt.name}, strings.Fields(bt.flags))
	if h.separated[bt.name] {
		args = append(args, "--separator", "/")
	}
	h.administer(args...)
	h.awaitType(bt.name)
}

// awaitType waits until all members know a bucket type.
func (c *cluster) awaitType(name string) {
	for _, at := range c.running() {
		wait.For(c.t, "the type "+name, func(context.Context) error { return callHTTP(at, "types/"+name, nil, nil) })
	}
}

// fill writes most keys of a type.
func (h *history) fill(bt bucketType) {
	for _, name := range bucketNames {
		h.write(h.cluster, typedBucket{bt, name}, bt.keys)
	}
}

// writeAtSite writes at another site, and waits for the writes to arrive. The first call links that site, as docs/sites.md
// says for a type that both sites have.
func (h *history) writeAtSite() {
	if h.site == nil {
		h.site = h.startCluster(1, partitions)
		h.site.administer("bucket-type", "create", linkedType.name)
		h.deleteType(linkedType)
		h.administer("site", "link", "other", h.site.Addrs()[0], "--as", "main", "--bucket-type", linkedType.name)
		h.awaitType(linkedType.name)
		h.fill(linkedType)
	}
	h.write(h.site, remoteBucket, remoteBucket.keys)
	h.administer("site", "status", "--wait", "1m")
}

// join does not wait for the moves, so the fault and the backup may meet them.
func (h *history) join() {
	if len(h.Members) == membersMax {
		return
	}
	m := h.addMember()
	m.Start("--join", h.Members[0].At.GRPC)
	h.WaitServing()
	h.administer("join", m.Name)
	h.administer("commit", "--yes")
}
