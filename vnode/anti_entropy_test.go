package vnode_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// TestOneSessionAtATime checks that only the partner's messages prolong or end a session.
func TestOneSessionAtATime(t *testing.T) {
	b := newOwner(t)
	begin := replica.BeginSession{}
	for _, m := range []replica.Message{begin, begin, replica.Hashes{}, replica.Entries{}, replica.Heads{}, replica.Fetch{}, replica.Transfer{}} {
		b.do(sentBy{other, m})
		b.now = b.now.Add(14 * time.Second)
		b.do(sentBy{third, replica.EndSession{}})
		b.refuses(replica.KindOverloaded, sentBy{third, begin})
	}
	b.do(sentBy{third, replica.Hashes{}})
	b.now = b.now.Add(time.Second)
	b.do(sentBy{third, begin})
	b.do(sentBy{third, replica.EndSession{}})
	b.do(sentBy{other, begin})
}

// TestHashesAddUpToTheRoot splits a tree into ranges whose parts don't come out even.
func TestHashesAddUpToTheRoot(t *testing.T) {
	b := newOwner(t)
	b.config.Leaves = 132
	b.crash()
	for i := range 600 {
		b.do(set(fmt.Sprint(i), "v"))
	}
	root := replica.Root{Class: 3}
	for _, sum := range b.do(replica.Hashes{Class: 3, Ranges: []replica.LeafRange{{To: 65}, {From: 65, To: 132}}}).(replica.HashesAnswer).Hashes {
		root.Hash ^= sum
	}
	b.equal("roots", b.status().Roots, []replica.Root{root})
}

// TestContextsAreShortened writes a key that has a long context and changes after every session.
func TestContextsAreShortened(t *testing.T) {
	for _, c := range []struct {
		name, key   string
		limit, want int
		with        []ring.MemberID
	}{
		{"all owners have seen it", "k", 1, 1, []ring.MemberID{other, third}},
		{"one owner has not", "k", 1, 3, []ring.MemberID{other}},
		{"that owner does not hold the key", "pair/k", 1, 1, []ring.MemberID{other}},
		{"short enough", "k", 3, 3, []ring.MemberID{other, third}},
		{"n=all", "all/k", 1, 3, []ring.MemberID{other, third}},
	} {
		b := newOwner(t)
		b.config.ContextEntries = c.limit
		b.addType("all", 4)
		b.crash()
		b.do(replicated(c.key, "v", foreign(2), foreign(1)))
		last := b.dot(set(c.key, "v", foreign(2)))
		for range 4 {
			seen := covering(foreign(1), foreign(2), last)
			last = b.dot(set(c.key, "v", last))
			b.exchanged(seen, c.with...)
		}
		b.equal(c.name, len(object(t, b.do(get(c.key))).Context), c.want)
	}
}
