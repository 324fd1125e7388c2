package vnode_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// While no owner answers, a client reads the member's own copy, and gets a context that names its value.
func TestWriteAtAFallbackReplacesTheValueInItsCopy(t *testing.T) {
	for _, old := range []string{"old", largeValue} {
		b := newOutsider(t)
		b.addType("all", replica.CopyClass(3))
		b.restart()
		for key, value := range map[string]string{"all/replaced": "new", "all/deleted": ""} {
			dot := foreign(causal.Actor(len(key)))
			b.do(replicated(key, old, dot))
			m := set(key, value)
			m.Everywhere = true
			m.Write.Context.Own = covering(dot)
			written := object(t, b.do(hinted{m}))
			b.equal("covers the old value", written.Context.Covers(dot), true)
			b.equal("keeps the old value", written.HasDot(dot), false)
		}
	}
}
