package strict_test

import (
	"fmt"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// checkInput is all that check depends on.
type checkInput struct {
	history  history
	holdings [members]vnodeRecord
	// readable and voting have, for each cluster state, the owners that answer reads, and that give promises.
	readable, voting [5]set
}

// check returns an error if the history is not linearizable, or if two further reads could make it so. The first of these
// reads asks any majority, and needs only one round trip. The second campaigns with any majority. So a scenario needs no
// calls to look at the outcome.
func (r *run) check(s *state) error {
	in := checkInput{history: s.history}
	for view := range s.log + 1 {
		for m := range members {
			if !r.agreed[view].owners.has(m) {
				continue
			}
			in.holdings[m] = s.m[m].mem.holding()
			if r.serves(s, m, view, replica.Read{}) {
				in.readable[view] |= of(m)
			}
			if r.serves(s, m, view, replica.Prepare{}) {
				in.voting[view] |= of(m)
			}
		}
	}
	return r.checked.get(in, func() error { return r.checkReads(&in) })
}

func (r *run) checkReads(in *checkInput) error {
	h, empty := &in.history, sequential{value: absent}
	if !r.isLinearizable(h, empty, nil) {
		return fmt.Errorf("not linearizable: %s", r.describeHistory(h))
	}
	chosen, latest := map[outcome]set{}, map[outcome]set{}
	for quorum := range set(1 << members) {
		if !r.isMajorityOf(quorum, &in.readable) {
			continue
		}
		// Any of the owners may answer first. That matters only if two states have the same ballot.
		all := r.knownBy(in, quorum)
		for range all {
			all = append(all[1:], all[0])
			if o, ok := r.chosen(all); ok {
				chosen[r.found(o)] = quorum
			}
			if r.isMajorityOf(quorum, &in.voting) {
				latest[r.found(r.latest(all...))] = quorum
			}
		}
	}
	for _, reads := range []map[outcome]set{chosen, latest} {
		for o, quorum := range reads {
			if !r.isLinearizable(h, empty, []outcome{o}) {
				return fmt.Errorf("%s, but %s have %s", r.describeHistory(h), describeSet(quorum), r.describeFound(o))
			}
		}
	}
	for first, readers := range chosen {
		for second, voters := range latest {
			if !r.isLinearizable(h, empty, []outcome{first, second}) {
				return fmt.Errorf("%s, but a read of %s finds %s, and then a campaign with %s finds %s",
					r.describeHistory(h), describeSet(readers), r.describeFound(first), describeSet(voters), r.describeFound(second))
			}
		}
	}
	return nil
}

// isMajorityOf reports whether quorum is a bare majority in some cluster state, and among the able owners of that state.
func (r *run) isMajorityOf(quorum set, able *[5]set) bool {
	for view := range uint8(len(r.agreed)) {
		if quorum&^able[view] == 0 && quorum.size() == r.majority(view) {
			return true
		}
	}
	return false
}

func (r *run) knownBy(in *checkInput, quorum set) (all []causal.Known) {
	for m := range members {
		if quorum.has(m) {
			all = append(all, r.known(in.holdings[m]))
		}
	}
	return all
}

// chosen returns the register that a read of these owners answers with, if one round trip is enough.
func (r *run) chosen(all []causal.Known) (causal.Object, bool) {
	var reports []register.Report
	for _, k := range all {
		reports = append(reports, register.Report{
			Accepted: k.Object.Ballots().Accepted, Voted: k.Object.HasVote(), Merged: causal.BallotsOf(k.Seen, r.n).Accepted,
		})
	}
	if isAbsentForRelease05(reports) {
		return causal.Object{}, true
	}
	if ballot, ok := register.Chosen(reports, len(all)); !ok || ballot == 0 {
		return causal.Object{}, ok
	}
	return all[0].Object, true
}

// isAbsentForRelease05 reports whether one owner's merged ballot overrules all states. Releases up to
// 0.5 then answer that the key does not exist, which has to be right during an upgrade.
func isAbsentForRelease05(reports []register.Report) bool {
	var latest causal.Ballot
	for _, r := range reports {
		latest = max(latest, r.Accepted)
	}
	return slices.ContainsFunc(reports, func(r register.Report) bool { return r.Accepted == 0 && latest <= r.Merged })
}

func describeSet(s set) (text string) {
	for m := range members {
		if s.has(m) {
			text += "+" + names[m]
		}
	}
	return text[1:]
}
