package idempotency

import (
	"slices"
	"sync"
	"time"
)

// WindowRaise records that the setting once_window was raised.
type WindowRaise struct {
	// From is the window before the raise.
	From time.Duration `json:"from"`
	// Until is the latest timestamp of an idempotency key whose receipt may expire after From, in Unix milliseconds.
	Until int64 `json:"until"`
}

// WindowHistory remembers the raises of once_window. A raise does not prolong existing receipts, so a key
// from before it has to be refused as early as before. The cluster state can't record the raises, because a
// new field would rule out a downgrade. A WindowHistory is safe for concurrent use.
type WindowHistory struct {
	mu struct {
		sync.Mutex
		// window is the last value that Observe has seen.
		window time.Duration
		raises []WindowRaise
	}
}

// Observe takes note of the current window. The member has to call it at its start, and every few seconds.
func (h *WindowHistory) Observe(window time.Duration, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	before := h.mu.window
	h.mu.window = window
	if before == 0 || window <= before {
		return
	}
	// The new entry refuses all keys that are older than the previous window.
	covered := now.Add(-before).UnixMilli()
	h.mu.raises = slices.DeleteFunc(h.mu.raises, func(r WindowRaise) bool { return r.Until < covered })
	h.mu.raises = append(h.mu.raises, WindowRaise{From: before, Until: now.Add(ClockSkewMax).UnixMilli()})
}

// Raises returns the raises that still matter.
func (h *WindowHistory) Raises() []WindowRaise {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.mu.raises)
}

// Learn adds another member's result of Raises.
func (h *WindowHistory) Learn(raises []WindowRaise) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range raises {
		if !slices.Contains(h.mu.raises, r) {
			h.mu.raises = append(h.mu.raises, r)
		}
	}
}

// windowFor returns how long the receipt of k has certainly lasted, given the current window.
func (h *WindowHistory) windowFor(k idempotencyKey, window time.Duration) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.mu.raises {
		if k.id.Time().UnixMilli() <= r.Until {
			window = min(window, r.From)
		}
	}
	return window
}
