package vnode_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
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

// Without its seen, a vnode can't tell whether it has carried out a drop that another owner has missed.
func TestDamagedSeenAfterADrop(t *testing.T) {
	for _, record := range []string{"seen", "actor.3"} {
		b := newOwner(t)
		b.do(replica.DropBucket{From: keyNamed(""), Cut: covering(b.dot(set("dropped", "v")))})
		b.restart()
		b.corrupt(metaKey(record))
		b.crash()
		b.refuses(replica.KindUnavailable, get("dropped"))
	}
}

// A page may end at a key with which the next keys begin.
func TestDropOfKeysThatArePrefixes(t *testing.T) {
	names := []string{"a", "a\x00", "a\x00\x00", "a\x00b", "a\x01", "aa", "aaa", "a\xff", "a\xff\xff", "b"}
	for perPage := 1; perPage < 4; perPage++ {
		b := newOwner(t)
		b.config.AnswerEntries = perPage
		b.restart()
		var last causal.Dot
		for _, name := range names {
			last = b.dot(set(name, "v"))
		}
		m := replica.DropBucket{From: keyNamed(""), Cut: covering(last)}
		for range names {
			if m.From.Key = b.do(m).(replica.DropBucketAnswer).Next; m.From.Key == "" {
				break
			}
		}
		b.equal("the key after the last page", m.From.Key, "")
		b.answers(replica.List{Type: m.From.Type, Bucket: m.From.Bucket}, replica.ListAnswer{Done: true})
	}
}
