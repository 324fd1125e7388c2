package quorum

import "github.com/ringd/ringd/replica/causal"

// ClientContext returns the context that a client gets in place of c, the context of a read or a
// write that has resulted in the object o. The context must fit into an HTTP header, so a long one
// is shortened.
//
// The result of a write has passed through ClientContext already. The result of a read has not: a
// member that writes with it needs no further read.
func ClientContext(c causal.Context, o causal.Object) causal.Context {
	if c.IsLong() {
		return c.Shortened(o)
	}
	return c
}
