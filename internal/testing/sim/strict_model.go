package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/replica/causal"
)

// modelState is a strict key as a single copy would keep it.
type modelState struct {
	value  string // "" if the key has none
	expiry int64  // of the value, in Unix milliseconds; 0 is never
	// version is the highest version so far, as far as clients have learned the versions.
	version causal.Ballot
	// used lists the indexes of the doubtful writes that have taken effect, each in brackets.
	used string
}

// modelCall is a call with what the whole history tells about it.
type modelCall struct {
	*strictCall
	outcome callOutcome
	version causal.Ballot // of the value that the call wrote, or 0 if no client has learned it
	// until is the time by which the call has had its effect, if any.
	until time.Time
}

// stepAmong is step in a history with doubtful writes: their outcome is unknown, and no client has
// read their values. One of them may take effect just before c. That is only tried if c is
// impossible otherwise, or if the value may expire first. In all other cases, the write can just as
// well take effect after c. Trying every place would take exponential time.
func (c modelCall) stepAmong(doubtful []modelCall, s modelState) []any {
	s = s.withoutSettled(doubtful, c.began)
	next := c.step(s)
	if len(next) > 0 && !c.mayExpire(s) {
		return next
	}
	for _, i := range c.worthTrying(doubtful, s) {
		for _, between := range doubtful[i].step(modelState{s.value, s.expiry, s.version, s.used + markOf(i)}) {
			next = append(next, c.step(between.(modelState))...)
		}
	}
	return next
}

func markOf(i int) string { return fmt.Sprintf("[%d]", i) }

// worthTrying returns the indexes of the doubtful writes that may take effect just before c. Among
// equivalent writes that have begun, it returns only the write whose time runs out first: the
// others fit any later position that this write would fit.
func (c modelCall) worthTrying(doubtful []modelCall, s modelState) (indexes []int) {
	for i, d := range doubtful {
		if d.began.After(c.until) || d.until.Before(c.began) || strings.Contains(s.used, markOf(i)) {
			continue
		}
		switch twin := slices.IndexFunc(indexes, func(j int) bool { return d.isLike(doubtful[j], c.began) }); {
		case twin < 0:
			indexes = append(indexes, i)
		case d.until.Before(doubtful[indexes[twin]].until):
			indexes[twin] = i
		}
	}
	return indexes
}

// isLike reports whether two doubtful writes have begun by a time, and differ only in values that no client has read.
func (c modelCall) isLike(other modelCall, by time.Time) bool {
	a, b := &c.write, &other.write
	return !c.began.After(by) && !other.began.After(by) && a.Delete == b.Delete && a.Expiry == b.Expiry &&
		a.IfAbsent == b.IfAbsent && a.IfMatch == b.IfMatch && (!a.IfMatch || c.expected == other.expected)
}

// withoutSettled returns s without the marks of doubtful writes that can't take effect at time t
// any more. Otherwise states that differ only in these marks would multiply.
func (s modelState) withoutSettled(doubtful []modelCall, t time.Time) modelState {
	for i := 0; i < len(doubtful) && s.used != ""; i++ {
		if doubtful[i].until.Before(t) {
			s.used = strings.Replace(s.used, markOf(i), "", 1)
		}
	}
	return s
}

// step returns the states that the call can lead to from s. It returns none if the call's outcome is impossible in s.
func (c modelCall) step(s modelState) []any {
	var next []any
	if s.expiry == 0 || c.began.UnixMilli() < s.expiry {
		next = c.apply(next, s)
	}
	if c.mayExpire(s) {
		next = c.apply(next, modelState{version: s.version, used: s.used})
	}
	return next
}

// mayExpire reports whether the value of s expires before the call ends.
func (c modelCall) mayExpire(s modelState) bool {
	return s.expiry != 0 && c.until.UnixMilli() >= s.expiry
}

// apply is step for a value that does not expire during the call. It appends the state to next.
func (c modelCall) apply(next []any, s modelState) []any {
	w := &c.write
	holds := (!w.IfAbsent || s.value == "") && (!w.IfMatch || s.value == c.expected)
	switch {
	case c.isGet && s.value == c.result.value, c.outcome == refused && !holds:
		return append(next, s)
	case !c.isGet && c.outcome != refused && holds && (c.version == 0 || c.version > s.version):
		return append(next, modelState{string(w.Value), w.Expiry, max(s.version, c.version), s.used})
	}
	return next
}
