package strict_test

import (
	"fmt"
	"strings"

	"github.com/ringd/ringd/replica/causal"
)

// callsMax is the most calls that a scenario has, including the first put.
const callsMax = 5

// history is what the clients know, by call.
type history [callsMax]outcome

// outcome is what a client knows of a call.
type outcome struct {
	status status
	// value is what a get found: the number of a call, or absent.
	value uint8
	// version is the version that a call wrote or found, as an index into run.ballots. It is 0 if there is no value.
	version uint8
	// after are the calls that were answered before this one began.
	after set
}

const absent = 255

type status uint8

const (
	notBegun status = iota
	// open is a call that is in progress, or whose outcome is unknown. It may take effect at any later time, or never.
	open
	// notApplied is a call that failed, and whose error says that it had no effect.
	notApplied
	succeeded
	conditionFailed
)

// answered returns the calls that must have taken effect.
func (h *history) answered() (s set) {
	for c, o := range h {
		if o.status >= succeeded {
			s |= of(uint8(c))
		}
	}
	return s
}

// sequential is the key as a single copy, to which calls are applied one after the other.
type sequential struct {
	value uint8
	// version is that of the value, or 0 while no client has seen it. Highest is the highest version seen so far.
	version, highest causal.Ballot
	// done are the calls that have taken effect, and applied are the requests that have changed the key.
	done, applied set
	// versions has the version of each applied request, as far as a client has seen it.
	versions [callsMax]causal.Ballot
}

// isLinearizable reports whether the calls that k has not done yet can follow in some order that explains their outcomes,
// and after which further reads find the given outcomes. Each request takes effect at most once, and versions grow.
func (r *run) isLinearizable(h *history, k sequential, reads []outcome) bool {
	if h.answered()&^k.done == 0 {
		if len(reads) == 0 {
			return true
		}
		if next := k; r.read(&next, reads[0]) && r.isLinearizable(h, next, reads[1:]) {
			return true
		}
	}
	for c := range uint8(len(r.calls)) {
		if o := h[c]; k.done.has(c) || o.status == notBegun || o.status == notApplied || o.after&^k.done != 0 {
			continue
		}
		if next := k; r.apply(&next, c, h[c]) && r.isLinearizable(h, next, reads) {
			return true
		}
	}
	return false
}

// apply applies call c to k, and reports whether that agrees with the call's outcome.
func (r *run) apply(k *sequential, c uint8, o outcome) bool {
	kind, request := r.calls[c].kind, r.request(c)
	k.done |= of(c)
	switch {
	case kind == get:
		return o.status == succeeded && r.read(k, o)
	case k.applied.has(request):
		version := k.versions[request]
		return o.status == succeeded && (version == 0 || version == r.ballots.at(o.version))
	case (kind == cas || kind == casAgain) && k.value != 0, kind == create && k.value != absent:
		return o.status == conditionFailed
	}
	k.value, k.version, k.applied = request, 0, k.applied|of(request)
	if kind == del {
		k.value = absent
	}
	return o.status != conditionFailed && k.sees(r.ballots.at(o.version))
}

func (r *run) read(k *sequential, o outcome) bool {
	return o.value == k.value && k.sees(r.ballots.at(o.version))
}

// sees reports whether a client may see the current value with the given version. Version 0 says nothing.
func (k *sequential) sees(version causal.Ballot) bool {
	if version == 0 || k.version != 0 {
		return version == 0 || version == k.version
	}
	isHigher := version > k.highest
	k.version, k.highest, k.versions[k.value] = version, version, version
	return isHigher
}

func (r *run) describeHistory(h *history) string {
	var all []string
	for c := range uint8(len(r.calls)) {
		text := [...]string{"has not begun", "is open", "was not applied", "succeeded", "failed its condition"}[h[c].status]
		if h[c].status == succeeded && r.calls[c].kind == get {
			text = "found " + r.describeFound(h[c])
		}
		all = append(all, r.describe(c)+" "+text)
	}
	return strings.Join(all, ", ")
}

func (r *run) describeFound(o outcome) string {
	if o.value == absent {
		return "nothing"
	}
	return fmt.Sprintf("the value of call %d with version %x", o.value, r.ballots.at(o.version))
}
