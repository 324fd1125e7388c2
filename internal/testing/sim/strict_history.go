package sim

import (
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/ringd/ringd/replica/causal"
)

// checkStepsMax bounds the search for an order of the calls. A timeout would make the result depend on the machine.
// Most histories take a few hundred steps, but one with dozens of concurrent transactions can take 15 million.
const checkStepsMax = 50_000_000

// checkHistory checks that the calls so far are linearizable, and that the versions grow in the same order.
func (k *strictKey) checkHistory() {
	if k.isExempt {
		return
	}
	var history []porcupine.Operation
	var doubtful []modelCall
	calls := k.modelCalls()
	ends := deadEndsOf(calls)
	for _, c := range calls {
		if c.outcome == unknown {
			doubtful = append(doubtful, c)
		} else {
			history = append(history, porcupine.Operation{
				Input:  c,
				Call:   ends.earliest(calls, c).UnixNano(),
				Return: c.until.UnixNano(),
			})
		}
	}
	steps, furthest := 0, begin
	model := porcupine.NondeterministicModel{
		Init: func() []any { return []any{modelState{}} },
		Step: func(state, input, _ any) []any {
			steps++
			if steps > checkStepsMax {
				return nil
			}
			c := input.(modelCall)
			furthest = latest(furthest, c.began)
			s := state.(modelState)
			return slices.DeleteFunc(c.stepAmong(doubtful, s), func(next any) bool { return ends.has(s, c, next.(modelState)) })
		},
		Equal: func(a, b any) bool { return a == b },
	}
	switch {
	case porcupine.CheckOperations(model.ToModel(), history):
	case steps > checkStepsMax:
		k.violate("the history is probably not linearizable: %d steps found no order of the calls up to %v",
			checkStepsMax, furthest.Sub(begin))
	default:
		k.violate("the history is not linearizable: no order explains the calls up to %v", furthest.Sub(begin))
	}
}

// deadEnds knows steps after which no order can succeed. The search would find that out only after all
// orders of the calls in between. Leaving out steps can't make a wrong history pass.
type deadEnds struct {
	// lastRead has the time at which the last read of each value began. A condition that held is a read too.
	lastRead map[string]time.Time
	// versions has the known versions of the writes that have succeeded, in order.
	versions []causal.Ballot
	// removes has, for a deletion, the highest version that no other call can have removed.
	removes map[*strictCall]causal.Ballot
}

func deadEndsOf(calls []modelCall) deadEnds {
	d := deadEnds{lastRead: make(map[string]time.Time), removes: make(map[*strictCall]causal.Ballot)}
	for i, c := range calls {
		if value := c.result.value; c.isGet && value != "" {
			d.lastRead[value] = latest(d.lastRead[value], c.began)
		}
		if c.write.IfMatch && c.outcome == succeeded && c.expected != "" {
			d.lastRead[c.expected] = latest(d.lastRead[c.expected], c.began)
		}
		if !c.isGet && c.outcome == succeeded && c.version != 0 {
			d.versions = append(d.versions, c.version)
			if deletion := onlyRemover(calls, i); deletion != nil {
				d.removes[deletion] = max(d.removes[deletion], c.version)
			}
		}
	}
	slices.Sort(d.versions)
	return d
}

// onlyRemover returns the deletion that must come after the put calls[i], or nil. That is so if a later read finds
// no value, and no other call can be the reason.
func onlyRemover(calls []modelCall, i int) (deletion *strictCall) {
	put := calls[i]
	miss := slices.IndexFunc(calls[i:], func(c modelCall) bool { return c.isGet && c.result.value == "" && c.began.After(put.until) })
	if miss < 0 {
		return nil
	}
	for _, c := range calls {
		removes := !c.isGet && c.outcome != refused && (c.write.Delete || c.write.Expiry != 0)
		if !removes || c.until.Before(put.began) || c.began.After(calls[i+miss].until) {
			continue
		}
		if deletion != nil || !c.write.Delete {
			return nil
		}
		deletion = c.strictCall
	}
	return deletion
}

// earliest returns the time before which c can't take effect. A put comes after each read that finds no value
// and ends while the put's value, or one that a compare-and-set has made of it, is yet to be read.
func (d deadEnds) earliest(calls []modelCall, c modelCall) time.Time {
	var hasValueUntil time.Time
	for put := c; put.isAppliedPut(); {
		value := string(put.write.Value)
		hasValueUntil = latest(hasValueUntil, d.lastRead[value])
		i := slices.IndexFunc(calls, func(next modelCall) bool {
			return next.isAppliedPut() && next.write.IfMatch && next.expected == value && next.version > put.version
		})
		if i < 0 {
			break
		}
		put = calls[i]
	}
	at := c.began
	for _, miss := range calls {
		if miss.isGet && miss.result.value == "" && miss.until.Before(hasValueUntil) && !miss.began.After(c.until) {
			at = latest(at, miss.began)
		}
	}
	return at
}

func (c modelCall) isAppliedPut() bool { return c.outcome == succeeded && len(c.write.Value) > 0 }

// has reports whether the step of c from one state to the next is a dead end. No value is written
// twice, so none may end before its last read. Versions grow, so none may be skipped. And no deletion may
// come before the value that it has to remove.
func (d deadEnds) has(from modelState, c modelCall, to modelState) bool {
	endsEarly := to.value != from.value && d.lastRead[from.value].After(c.until)
	lower, _ := slices.BinarySearch(d.versions, to.version)
	skipsVersion := lower > 0 && d.versions[lower-1] > from.version
	return endsEarly || skipsVersion || d.removes[c.strictCall] > to.version
}

// modelCalls returns the calls that tell something about the key, or may have changed it.
func (k *strictKey) modelCalls() []modelCall {
	sightings := k.observations()
	var calls []modelCall
	for i, c := range k.calls {
		m := modelCall{strictCall: c, outcome: c.outcome, version: c.result.version, until: c.ended}
		switch seen, isSeen := sightings[string(c.write.Value)]; {
		case c.isAnswered():
		case c.isGet, c.outcome == failed && !c.ended.IsZero():
			continue
		case isSeen:
			m.outcome = succeeded
			m.version = seen.version
			m.until = seen.at
			k.w.reach("strict: write with unknown outcome was applied")
		case c.of != nil && !c.of.seenAt.IsZero():
			m.outcome, m.until = succeeded, c.of.seenAt
			k.w.reach("transaction: unknown outcome, and applied")
		default:
			m.outcome, m.until = unknown, k.settledBy(i)
		}
		calls = append(calls, m)
	}
	return calls
}

// noteDeadline records the deadline that an owner has given a forwarded write. It is later than the
// client's by the time that the message was in flight.
func (k *strictKey) noteDeadline(request causal.RequestID, deadline time.Time) {
	for _, c := range slices.Backward(k.calls) {
		if c.write.Request == request {
			c.deadline = latest(c.deadline, deadline)
			return
		}
	}
}

// settledBy returns the time after which the write calls[i], whose outcome is unknown, can't take
// effect any more. No leader proposes a write after its deadline, and the next successful write
// includes or supersedes all earlier proposals.
func (k *strictKey) settledBy(i int) time.Time {
	by := k.w.now
	if c := k.calls[i]; !c.ended.IsZero() {
		for _, next := range k.calls[i+1:] {
			if !next.isGet && next.outcome == succeeded && next.began.After(c.deadline) && next.ended.Before(by) {
				by = next.ended
			}
		}
	}
	return by
}

// valueObservation is when a client has first learned of a value.
type valueObservation struct {
	at      time.Time
	version causal.Ballot // 0 if the history lacks it
}

// observations returns the values that clients were given. Among them are those that a transaction
// has read, and then replaced.
func (k *strictKey) observations() map[string]valueObservation {
	all := make(map[string]valueObservation)
	for value, c := range k.checkValues() {
		all[value] = valueObservation{c.ended, c.result.version}
	}
	for _, c := range k.calls {
		value := c.valueRead()
		if first, isSeen := all[value]; c.outcome == succeeded && value != "" && (!isSeen || c.ended.Before(first.at)) {
			all[value] = valueObservation{c.ended, first.version}
		}
	}
	return all
}

// checkValues checks that each value that clients were given was written, and has one version. It
// returns, for each such value, the call that ended first with it.
func (k *strictKey) checkValues() map[string]*strictCall {
	writes, firstSeen := make(map[string]*strictCall), make(map[string]*strictCall)
	for _, c := range k.calls {
		writes[string(c.write.Value)] = c
	}
	given := slices.DeleteFunc(slices.Clone(k.calls), func(c *strictCall) bool {
		return c.outcome != succeeded || c.result == versionedValue{}
	})
	slices.SortStableFunc(given, func(a, b *strictCall) int { return a.ended.Compare(b.ended) })
	for _, c := range given {
		value := c.result.value
		if firstSeen[value] == nil {
			firstSeen[value] = c
		}
		switch write, first := writes[value], firstSeen[value]; {
		case value == "" || c.result.version == 0:
			k.violate("%s got %s: a value needs a version, and a version a value", c.client, c.describeOutcome())
		case write == nil:
			k.violate("read %q, which was never written to it", value)
		case write.outcome == refused, write.outcome == failed && !write.ended.IsZero():
			k.violate("read %q, which was refused as certainly not applied", value)
		case first.result != c.result:
			k.violate("%q has two versions, %#x and %#x", value, first.result.version, c.result.version)
		}
	}
	return firstSeen
}

// proposal identifies a state that a leader has proposed.
type proposal struct {
	value   string
	version causal.Ballot
	leader  uint64
}

// checkProposal checks that no ballot is used for two states. Encoded is a register that a leader
// sends to other owners.
func (k *strictKey) checkProposal(encoded []byte) {
	o, err := causal.DecodeObject(encoded)
	if err != nil || o.State() == nil {
		k.violate("a leader proposes no state: %v", err)
		return
	}
	s, ballot := o.State(), o.Ballots().Accepted
	p := proposal{string(s.Value), s.State.Version, s.State.Leader}
	before, isUsed := k.proposals[ballot]
	switch {
	case isUsed && before != p && !(k.isOnlyOffered[ballot] && before.leader != p.leader):
		k.violate("ballot %#x names two states, %q and %q", ballot, before.value, p.value)
	case !isUsed && s.Tombstone && p.version == ballot && s.Request == (causal.RequestID{}):
		k.w.reach("strict: value expired")
	}
	k.proposals[ballot] = p
	delete(k.isOnlyOffered, ballot)
}

// checkOffer is like checkProposal, for a joint write's offer. That has had no campaign. So if its coordinator
// loses its data before any owner has accepted it, nobody knows of the ballot, and a successor may use it.
func (k *strictKey) checkOffer(encoded []byte) {
	o, _ := causal.DecodeObject(encoded)
	ballot := o.Ballots().Accepted
	_, isUsed := k.proposals[ballot]
	isOnlyOffered := !isUsed || k.isOnlyOffered[ballot]
	k.checkProposal(encoded)
	k.isOnlyOffered[ballot] = isOnlyOffered
}

// checkAccepted checks that no other state has got the ballot of an offer that an owner accepts.
func (k *strictKey) checkAccepted(encoded []byte) {
	o, _ := causal.DecodeObject(encoded)
	delete(k.isOnlyOffered, o.Ballots().Accepted)
	k.checkProposal(encoded)
}

func (k *strictKey) violate(format string, args ...any) {
	k.w.check.violateKey(k.key.Key, format, args...)
}
