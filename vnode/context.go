package vnode

import (
	"maps"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

// past is an earlier state of a key with a long context, and the time when the vnode had it.
type past struct {
	causal.Past
	at time.Time
}

const (
	// pastsMax bounds the keys for which a vnode remembers a past.
	pastsMax = 256
	// pastAge is the age at which a past may be dropped to make room for others. It is normally long enough for
	// several comparisons with all owners.
	pastAge = 10 * time.Minute
)

// shortenContext removes the entries that no owner needs from the context of a key that is being written. The
// parameters before and after are the key's object without and with the write. A member that crashed gives dots
// under a new actor. Without shortenContext, each actor would leave an entry for ever.
//
// Comparisons tell the vnode what all owners have seen, but only about once a minute. If a key is written more often,
// the vnode never learns that all owners have seen the key's latest state. So the vnode remembers an earlier state of
// the key until all owners have seen that state.
func (p *partition) shortenContext(class int, k replica.Key, before, after causal.Object) causal.Object {
	if p.incomplete || !p.x.shortensContexts(class) || len(after.Context) <= p.x.config.ContextEntries {
		return after
	}
	if p.view.Types[k.Type].IsShared {
		return after // other sites may still need every entry
	}
	known, h := p.seenByAll(class), &p.asOwner
	now := past{causal.PastOf(before, known), p.view.Now}
	then, isRemembered := h.pasts[k]
	if isRemembered && then.IsCovered(known) {
		after = causal.Shed(then.Past, before, after, known)
		delete(h.pasts, k)
		isRemembered = false
	}
	if now.IsCovered(known) {
		return causal.Shed(now.Past, before, after, known)
	}
	if !isRemembered {
		h.remember(k, now)
	}
	return after
}

// shortensContexts reports whether entries may be left out of the contexts of a class of keys. All members must
// support this: a member that kept the entries would differ from the others in every comparison. Keys of types with
// n=all keep all entries, because owners keep no record of what the copies have seen.
func (x *Executor) shortensContexts(class int) bool {
	return x.config.Sheds && class != x.view.Classes().Copies()
}

// remember keeps p as the past of k. It does nothing if h already has pastsMax pasts, all younger than pastAge.
func (h *history) remember(k replica.Key, p past) {
	if len(h.pasts) >= pastsMax {
		maps.DeleteFunc(h.pasts, func(_ replica.Key, old past) bool { return p.at.Sub(old.at) > pastAge })
	}
	if len(h.pasts) >= pastsMax {
		return
	}
	if h.pasts == nil {
		h.pasts = make(map[replica.Key]past)
	}
	h.pasts[k] = p
}
