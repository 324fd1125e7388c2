package strict_test

import (
	"math/bits"
	"slices"

	"github.com/ringd/ringd/ring"
)

// The members. A scenario has the first three or five as owners. N is the newcomer, which may get A's slot.
// With three owners, D may then get B's slot.
const (
	memberA uint8 = iota
	memberB
	memberC
	memberD
	memberE
	memberN
	members
)

var (
	names = [members]string{"A", "B", "C", "D", "E", "N"}
	idOf  = [members]ring.MemberID{{15: 1}, {15: 2}, {15: 3}, {15: 4}, {15: 5}, {15: 6}}
)

func memberOf(id ring.MemberID) uint8 { return id[15] - 1 }

// set is a set of members or of calls.
type set uint8

const everyone set = 1<<members - 1

func of(all ...uint8) (s set) {
	for _, i := range all {
		s |= 1 << i
	}
	return s
}

func (s set) has(i uint8) bool { return s&(1<<i) != 0 }
func (s set) size() int        { return bits.OnesCount8(uint8(s)) }

// state is a state of the model. It has indexes into the tables of the run in place of the product's values, so it is
// small and comparable.
type state struct {
	m       [members]member
	history history
	// ops has the op that coordinates each call. It is 0 before the call begins, and after the op has ended.
	ops [callsMax]index
	// flight has the messages that are in progress, in descending order. Zeros fill the rest.
	flight [20]index
	// slow has the exchanges that take several steps, or zeros.
	slow [2]index
	left budget
	// log is the latest cluster state, as an index into run.agreed. Stage is how far the move has come.
	log, stage uint8
}

// member is the state of one member and its vnode.
type member struct {
	// mem is what the vnode works with, and dur is what a crash leaves of that.
	mem, dur disk
	volatile
	incarnation uint8
	view        uint8 // the agreed state that the member knows
}

// disk is what a vnode stores.
type disk struct {
	object       index
	seen, status uint8
	incomplete   bool
}

// volatile is what a vnode forgets when its member crashes.
type volatile struct {
	campaign uint8 // index into run.ballots
	shared   uint8 // index into run.sharedTerms
	// compared are the owners that an incomplete vnode was compared with. Sources are those of them that were complete.
	compared, sources set
	// peers has what the last exchange with each member showed, as indexes into run.peers.
	peers [members]uint8
}

// peer is what a vnode has learned of another owner in an exchange.
type peer struct {
	seen uint8
	// isCurrent says that the other owner was complete, and that neither this vnode's incarnation nor the owners have changed.
	isCurrent bool
}

// budget says how often each thing may still happen.
type budget struct {
	// campaigns bounds the ballots, since two owners could outbid each other for ever.
	campaigns                  uint8
	crashes, wipes, damages    uint8
	losses                     uint8 // of messages, such that the coordinator learns of the loss
	exchanges, slows, closings uint8
	sharings                   uint8 // campaigns for a shared term that other keys win
}

// unlimited is a budget that is never used up.
const unlimited = 255

func spend(left *uint8) {
	if *left != unlimited {
		*left--
	}
}

func (s *state) send(m index) {
	if s.flight[len(s.flight)-1] != 0 {
		panic("too many messages are under way")
	}
	i := slices.IndexFunc(s.flight[:], func(other index) bool { return other <= m })
	copy(s.flight[i+1:], s.flight[i:])
	s.flight[i] = m
}

func (s *state) remove(m index) {
	if i := slices.Index(s.flight[:], m); i >= 0 {
		copy(s.flight[i:], s.flight[i+1:])
		s.flight[len(s.flight)-1] = 0
	}
}

// underWay returns a copy of the messages that are in progress.
func (s *state) underWay() []index {
	flight := s.flight
	if n := slices.Index(flight[:], 0); n >= 0 {
		return flight[:n]
	}
	return flight[:]
}
