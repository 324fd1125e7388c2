package state

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Recovery describes the latest recovery from the loss of raft's majority. Each recovery starts a
// new generation of the ring, with a new raft log.
type Recovery struct {
	// By is the member that ran the recovery. It was the first voter of the new log.
	By ring.MemberID `json:"by"`
	// At is the time of the recovery, by the clock of the member that ran it. It is only for display.
	At time.Time `json:"at"`
}

// lostMovesMax is how many move numbers a recovery skips. The lost log may have assigned numbers
// that no surviving member knows, and disks may still hold them. The gap ensures that no number is
// used twice.
const lostMovesMax = 1 << 32

// Log returns the name of the raft log that led to s. The first log of a cluster has an empty name.
func (s *State) Log() string {
	if s.Recovery == nil {
		return ""
	}
	return fmt.Sprintf("%d.%v", s.Ring.Epoch().Generation, s.Recovery.By)
}

// SharesLog reports whether both states come from the same raft log.
func (s *State) SharesLog(other *State) bool { return s.Log() == other.Log() }

// compareLogs decides which of two states' raft logs wins after a disaster recovery. The result is
// positive if the log of s wins, negative if that of other wins, and 0 if they are the same log.
// The later generation (recovery) wins. If two members began the same generation by mistake, the
// higher member id wins, as in ring.Epoch.NextGeneration.
func (s *State) compareLogs(other *State) int {
	return s.compareLogWith(other.Ring.Epoch().Generation, other.founder())
}

// compareLogWith is compareLogs, given the generation and the founder of the other log.
func (s *State) compareLogWith(generation uint64, founder ring.MemberID) int {
	return cmp.Or(cmp.Compare(s.Ring.Epoch().Generation, generation), s.founder().Compare(founder))
}

// founder returns the member whose recovery began the log of s. It is zero for a cluster's first log.
func (s *State) founder() ring.MemberID {
	if s.Recovery == nil {
		return ring.MemberID{}
	}
	return s.Recovery.By
}

// VoidsLog reports whether s rules out the named raft log, although that would win against the log of s.
// It does if it lists the member that began that log as removed.
func (s *State) VoidsLog(log string) bool {
	number, name, _ := strings.Cut(log, ".")
	generation, numberErr := strconv.ParseUint(number, 10, 64)
	founder, nameErr := ring.ParseMemberID(name)
	if numberErr != nil || nameErr != nil {
		return false // Nobody has begun the first log of a cluster by a recovery.
	}
	return s.IsOut(founder) && s.compareLogWith(generation, founder) < 0
}

// Recover is RecoverWith for a member that has reached no other member.
func (s *State) Recover(by ring.MemberID, at time.Time) (*State, error) {
	return s.RecoverWith(by, nil, at)
}

// RecoverWith returns the first state after a recovery from the loss of raft's majority, given the
// member that runs it and the time. The members in reached have no newer state than s.
//
// Members, owners, bucket types, settings and accounts stay. Staged changes are dropped, and moves
// are cancelled as by CancelMoves. If a storage member was not reached, the change feeds of strict
// types get new IDs.
func (s *State) RecoverWith(by ring.MemberID, reached []ring.MemberID, at time.Time) (*State, error) {
	if err := s.CheckNotOut(by); err != nil {
		return nil, err
	}
	if _, ok := s.Members[by]; !ok {
		return nil, replica.Errorf(replica.KindPrecondition, "member %v is not in this cluster", by)
	}
	if !s.Ring.HasOwners() {
		return nil, replica.Errorf(replica.KindPrecondition,
			"the partitions have no owners yet, so there is no data to recover: create the cluster again, with empty directories")
	}
	next := s.clone()
	if len(next.Moves) > 0 {
		if err := next.cancelMoves(); err != nil && replica.KindOf(err) != replica.KindPrecondition {
			return nil, err
		}
	}
	if len(next.Moves) == 0 {
		next.MovesTotal = 0
	}
	next.Staged = nil
	next.StagedReplicas = 0
	next.Version++
	next.Revision++
	next.LastMove += lostMovesMax
	next.Recovery = &Recovery{By: by, At: at.UTC().Truncate(time.Second)}
	var err error
	// Every partition counts as changed, so that no message of an earlier ring is accepted.
	next.Ring, err = next.Ring.WithEpoch(next.Ring.Epoch().NextGeneration(by))
	if err != nil {
		return nil, err
	}
	if s.hasOtherStorageMember(by, reached) {
		next.resetStrictFeeds()
	}
	return next, cmp.Or(next.noteLossIfAble(next.SharedTypes()), next.check())
}

// hasOtherStorageMember reports whether a storage member besides by and reached may have run.
func (s *State) hasOtherStorageMember(by ring.MemberID, reached []ring.MemberID) bool {
	for id, m := range s.Members {
		if m.Role == RoleStorage && !m.Gone && id != by && !slices.Contains(reached, id) {
			return true
		}
	}
	return false
}

// resetStrictFeeds invalidates all positions in the change feeds of strict types. If a recovery
// undoes a move, a strict key may revert to never having been written, and no event can tell that.
func (s *State) resetStrictFeeds() {
	for name, t := range s.BucketTypes {
		if !t.Linearizable || !t.Feed.IsOn() {
			continue
		}
		digest := fnv.New64a()
		fmt.Fprintln(digest, t.Feed.ID, s.Log())
		t.Feed.ID = digest.Sum64() | 1
		s.BucketTypes[name] = t
	}
}

// CheckKept returns an error if a recovery dropped the member id, because no surviving member knew of it.
func (s *State) CheckKept(id ring.MemberID) error {
	if _, ok := s.Members[id]; ok || s.Recovery == nil || s.IsOut(id) {
		return nil
	}
	return replica.Errorf(replica.KindPrecondition,
		"a recovery began a new generation of this cluster, and no surviving member knew of member %v: start with an empty data directory, under another name; ringctl salvage brings in the old directory's data", id)
}

// checkRecovery returns an error if s.Recovery is incomplete, or inconsistent with the ring's generation.
func (s *State) checkRecovery() error {
	generation := s.Ring.Epoch().Generation
	switch {
	case (generation > 1) != (s.Recovery != nil):
		return fmt.Errorf("cluster: the state has generation %d, but must record a recovery if and only if the generation is above 1", generation)
	case s.Recovery != nil && s.Recovery.By.IsZero():
		return fmt.Errorf("cluster: the state's recovery does not name the member that ran it")
	}
	return nil
}
