package vnode_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
)

// A damaged record makes a vnode empty its seen. It may go on answering reads only if no owner has missed its drop.
func TestDamageAfterADrop(t *testing.T) {
	for informed := range 3 {
		b := newOwner(t)
		damaged := replicated("k", "v", foreign(1))
		damaged.Key.Bucket = "another"
		b.do(damaged)
		b.do(replicated("dropped", "v", foreign(2)))
		b.do(replica.DropBucket{From: keyNamed(""), Cut: covering(foreign(2))})
		b.exchanged(b.status().Seen, b.config.Ring.Owners(partition)[1:][:informed]...)
		b.corrupt(diskKey(damaged.Key))
		b.restart()
		b.do(replica.Restore{Key: damaged.Key, Object: damaged.Object})
		b.equal(fmt.Sprintf("incomplete, if %d other owners have the drop", informed), b.status().Incomplete, informed < 2)
	}
}
