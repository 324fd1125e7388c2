package causal

// contextEntriesMax is how many entries Context.Seen may have before the context is too long for
// a client. So many take about 1 KB, which is a quarter of nginx's default limit for all headers.
const contextEntriesMax = 64

// IsLong reports whether c should be shortened before a client gets it: see [Context.Shortened].
func (c Context) IsLong() bool { return len(c.Seen) > contextEntriesMax }

// Shortened returns a context that covers the same siblings of o as c does, and whose length does
// not depend on how many actors have written the key. It names these siblings as own dots, and has
// no version vector. If that is no shorter, Shortened returns c.
//
// A write with own dots first reads the key from a majority, and so finds what the named siblings
// have replaced. It would be wrong to keep only some entries of the vector instead. A stale
// coordinator would then cover a sibling, but keep the value that this sibling has replaced.
func (c Context) Shortened(o Object) Context {
	if len(c.Seen) == 0 {
		return c
	}
	short := Context{Own: c.Own, Absent: c.Absent}
	for i := range o.Siblings {
		if d := o.Siblings[i].Dot; c.Seen.Covers(d) && !short.Covers(d) {
			short.Own = short.withOwn(d)
		}
	}
	if len(short.Own) == 0 {
		// A deletion with an empty context would delete everything. So name a write that is gone.
		short.Own = c.Seen[:1:1]
	}
	if len(short.Own) >= len(c.Seen)+len(c.Own) {
		return c
	}
	return short
}
