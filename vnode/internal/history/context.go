package history

import (
	"maps"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// pastKeyState is an earlier state of a key with a long context, and the time when the vnode had that state.
type pastKeyState struct {
	causal.Past
	at time.Time
}

const (
	// pastsMax bounds the number of keys for which a vnode remembers an earlier state (see ShortenContext).
	pastsMax = 256
	// pastAge is the age at which a key's remembered state may be dropped to make room for others.
	// It is normally long enough for several anti-entropy sessions with all owners.
	pastAge = 10 * time.Minute
)

// ShortenContext takes the old and the new object of k, and returns the new one without the causal
// context entries that no owner needs any more. A member writes under a new actor after each crash,
// so contexts would otherwise grow with every crash.
//
// A context entry can be removed once all owners have merged the writes that replaced it. The vnode
// learns that from anti-entropy sessions, about once a minute. If a key is written more often, the
// vnode never finds that all owners have merged the key's latest state. So the vnode remembers an
// earlier state of the key, and waits until all owners have merged that state.
func (h *History) ShortenContext(class int, k replica.Key, before, after causal.Object) causal.Object {
	known, s := h.seenByAll(class), &h.sides[Owner]
	now := pastKeyState{causal.PastOf(before, known), h.view.Now}
	then, isRemembered := s.pasts[k]
	if isRemembered && then.IsCovered(known) {
		after = causal.Shed(then.Past, before, after, known)
		delete(s.pasts, k)
		isRemembered = false
	}
	if now.IsCovered(known) {
		return causal.Shed(now.Past, before, after, known)
	}
	if !isRemembered {
		s.remember(k, now)
	}
	return after
}

// remember keeps p as the earlier state of k. If s.pasts is full even after dropping entries older
// than pastAge, p is not kept.
func (s *roleHistory) remember(k replica.Key, p pastKeyState) {
	if len(s.pasts) >= pastsMax {
		maps.DeleteFunc(s.pasts, func(_ replica.Key, old pastKeyState) bool { return p.at.Sub(old.at) > pastAge })
	}
	if len(s.pasts) >= pastsMax {
		return
	}
	if s.pasts == nil {
		s.pasts = make(map[replica.Key]pastKeyState)
	}
	s.pasts[k] = p
}

// ForgetPasts discards the earlier states of keys that ShortenContext has remembered.
func (h *History) ForgetPasts() { h.sides[Owner].pasts = nil }
