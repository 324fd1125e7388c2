package alarm

import (
	"fmt"
	"slices"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// takeOutLost is the remedy of all alarms about members that can't be reached. It advises one step at
// a time: recover a leader, start enough new members, and then replace or remove the lost ones.
func takeOutLost(f ruleInput) Advice {
	var lost []state.Member
	var names []string
	for _, p := range f.Peers {
		if !p.Reachable() {
			lost = append(lost, f.State.Members[p.ID])
			names = append(names, p.Name)
		}
	}
	if len(lost) == 0 {
		return Advice{}
	}
	ifLost := fmt.Sprintf("Only if %s will never run again", joinNames(names))
	if !f.Cluster.HasLeader {
		if !lacksMostVoters(f) { // an election will end by itself, unless a disk fails
			return Advice{}
		}
		if !f.Cluster.IsStartRecorded {
			return Advice{Condition: fmt.Sprintf(
				"Start %s. %s has had no leader since its start, so it may have been removed while it was down. "+
					"Only if it was not, and the others are lost, see docs/troubleshooting.md#most-voting-members-are-gone-for-good.",
				joinNames(names), f.Name())}
		}
		return run(ifLost+", run this once, at one storage member:", "recover", "--i-accept-data-loss")
	}
	for _, m := range lost {
		if f.State.Staged[m.ID].AwaitsNewDisk() {
			return Advice{Condition: fmt.Sprintf("Start %s with an empty data directory.", m.OwnName())}
		}
	}
	spares, staying := storageMembers(f)
	missing := f.State.Ring.Replicas() - staying - len(spares)
	ownsSlots := slices.ContainsFunc(lost, isOwner(f))
	switch {
	case missing <= 0 && ownsSlots && mayReplaceDisk(f, lost):
		condition := fmt.Sprintf("If %s gets a new disk, use `ringctl replace-disk` instead. %s:", names[0], ifLost)
		return Advice{Condition: condition, Commands: removalCommands(f, lost, spares)}
	case missing <= 0 || !ownsSlots:
		return Advice{Condition: ifLost + ":", Commands: removalCommands(f, lost, spares)}
	case mayReplaceDisk(f, lost):
		return run(fmt.Sprintf("Only if the data of %s is lost, run this, and then start it with an empty data directory:", names[0]),
			"replace-disk", names[0])
	}
	return Advice{Condition: fmt.Sprintf("%s, start %d more with `ringd --join %s`, and ask again. To keep the names, see docs/members-reference.md#a-new-disk.",
		ifLost, missing, f.State.Members[f.Self].GRPC)}
}

// mayReplaceDisk reports whether only one member is lost, and can be rebuilt under its name without a loss of data.
func mayReplaceDisk(f ruleInput, lost []state.Member) bool {
	if len(lost) != 1 || lost[0].Leaving || f.State.HasStaged() {
		return false
	}
	return !f.State.RemovalMayLoseWrites([]ring.MemberID{lost[0].ID})
}

// lacksMostVoters reports whether the voters that can be reached are too few to elect a leader.
func lacksMostVoters(f ruleInput) bool {
	reached := 0
	for _, id := range f.Voters {
		if f.Reaches(id) {
			reached++
		}
	}
	return 2*reached <= len(f.Voters)
}

// storageMembers returns the names of the reachable storage members that have not joined yet, and the
// number of those that have joined and are not leaving.
func storageMembers(f ruleInput) (spares []string, staying int) {
	for id, m := range f.State.Members {
		switch {
		case !m.StoresForOthers() || !f.Reaches(id):
		case m.Placed:
			staying++
		default:
			spares = append(spares, m.Name)
		}
	}
	slices.Sort(spares)
	return spares, staying
}

// isOwner returns a function that reports whether a member owns replica slots, or is leaving. The
// removal of such a member needs a commit. Any other member is removed at once.
func isOwner(f ruleInput) func(state.Member) bool {
	owners := f.State.Ring.Members()
	return func(m state.Member) bool { return m.Leaving || slices.Contains(owners, m.ID) }
}

// removalCommands returns the commands that take out the lost members, and give their replica slots to
// the spare members, as far as there are any.
func removalCommands(f ruleInput, lost []state.Member, spares []string) (commands [][]string) {
	var owners []ring.MemberID
	needsCommit := isOwner(f)
	for _, m := range lost {
		if needsCommit(m) {
			owners = append(owners, m.ID)
		}
		if needsCommit(m) && len(spares) > 0 {
			commands = append(commands, []string{"replace", m.Name, spares[0], "--gone"})
			spares = spares[1:]
		} else {
			commands = append(commands, []string{"remove", m.Name})
		}
	}
	switch {
	case len(owners) == 0:
		return commands
	case f.State.RemovalMayLoseWrites(owners):
		return append(commands, []string{"commit", "--accept-data-loss"})
	}
	return append(commands, []string{"commit"})
}
