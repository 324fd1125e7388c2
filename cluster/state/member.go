package state

import (
	"cmp"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Member is the cluster state's record of one member.
type Member struct {
	ID   ring.MemberID `json:"id"`
	Name string        `json:"name"`
	// GRPC, Gossip and HTTP are the addresses at which others reach the member.
	GRPC   string `json:"grpc"`
	Gossip string `json:"gossip"`
	HTTP   string `json:"http"`
	Zone   string `json:"zone,omitempty"`
	Weight int    `json:"weight"`
	Role   Role   `json:"role"`
	// Starts is how often the member has started. Nonce identifies the last start.
	Starts uint64 `json:"starts"`
	Nonce  string `json:"nonce,omitempty"`
	// WireVersion is the highest version of the protocol between members that the member speaks.
	// Capabilities are the features that it has. Both are as of its last start.
	WireVersion  uint32       `json:"wire,omitempty"`
	Capabilities Capabilities `json:"capabilities,omitempty"`
	// JoinedAt is when the member joined, by its own clock. It is only for display.
	JoinedAt time.Time `json:"joined_at,omitzero"`
	// Placed is true if the member may be assigned partitions. It is set when the member's join is
	// committed.
	Placed bool `json:"placed,omitempty"`
	// Leaving is true once the member's leave is committed. Its replica slots move to other members,
	// and it removes itself once it owns no slot and keeps no hint.
	Leaving bool `json:"leaving,omitempty"`
	// Dismissed is true while the member is leaving on an operator's order. Its removal then revokes its certificates.
	Dismissed bool `json:"dismissed,omitempty"`
	// Gone is true once the removal of a lost member is committed. The other members refuse its
	// messages and rebuild its replica slots. The record is removed when all of them are rebuilt.
	Gone bool `json:"gone,omitempty"`
}

// Role says whether a member stores data or is a gateway.
type Role string

const (
	// RoleStorage is the role of members that own replica slots.
	RoleStorage Role = "storage"
	// RoleGateway is the role of members that coordinate requests and store nothing.
	RoleGateway Role = "gateway"
)

// Limits of a Member's fields. The gRPC and HTTP addresses must fit into the 512 bytes of gossip's metadata.
const (
	memberNameBytesMax = 64
	// MemberAddressBytesMax is the length of the longest address.
	MemberAddressBytesMax = 160
	memberZoneBytesMax    = 64
	memberWeightMax       = 1000
)

// Validate returns an error of KindInvalid that names the invalid field.
func (m Member) Validate() error {
	if m.ID.IsZero() {
		return replica.Invalid("id", "is missing: every member needs an id")
	}
	for _, f := range []struct {
		name, value string
		least, most int
	}{
		{"name", m.Name, 1, memberNameBytesMax},
		{"grpc", m.GRPC, 1, MemberAddressBytesMax},
		{"gossip", m.Gossip, 0, MemberAddressBytesMax},
		{"http", m.HTTP, 0, MemberAddressBytesMax},
		{"zone", m.Zone, 0, memberZoneBytesMax},
	} {
		if len(f.value) < f.least || len(f.value) > f.most {
			return replica.Invalid(f.name, "has %d bytes: use %d to %d", len(f.value), f.least, f.most)
		}
	}
	if m.Weight < 1 || m.Weight > memberWeightMax {
		return replica.Invalid("weight", "is %d: use 1 to %d", m.Weight, memberWeightMax)
	}
	if m.Role != RoleStorage && m.Role != RoleGateway {
		return replica.Invalid("role", "is %q: use %q or %q", m.Role, RoleStorage, RoleGateway)
	}
	return nil
}

// StoresForOthers reports whether m may store data for partitions that it does not own: hints, or
// copies of bucket types with n=all.
func (m Member) StoresForOthers() bool { return m.Role == RoleStorage && !m.Leaving && !m.Gone }

// MemberNamed returns the member with the given name.
func (s *State) MemberNamed(name string) (Member, bool) {
	for _, m := range s.Members {
		if m.Name == name {
			return m, true
		}
	}
	return Member{}, false
}

// NameOf returns the name of the given member, or its id if it was removed.
func (s *State) NameOf(id ring.MemberID) string {
	if m, ok := s.Members[id]; ok {
		return m.Name
	}
	return id.String()
}

// AddMember adds a member without replica slots. Adding it again, with the same id and name,
// changes nothing.
type AddMember struct {
	Member Member `json:"member"`
}

func (s *State) addMember(m Member) error {
	if err := s.CheckNotOut(m.ID); err != nil {
		return err
	}
	if err := m.Validate(); err != nil {
		return err
	}
	if old, ok := s.MemberNamed(m.Name); ok && old.ID != m.ID {
		return NameTakenError(old)
	}
	if old, ok := s.Members[m.ID]; ok {
		if old.Name != m.Name {
			return replica.Errorf(replica.KindPrecondition, "member %v is named %q, not %q: a member keeps its name",
				m.ID, old.Name, m.Name)
		}
		return nil // Keep the existing record, which may be newer than m.
	}
	if err := m.Capabilities.Validate(); err != nil {
		return err
	}
	if err := s.admit(m); err != nil {
		return err
	}
	m.Starts = 0
	m.Nonce = ""
	m.Placed = false
	m.Leaving = false
	m.Dismissed = false
	m.Gone = false
	s.Members[m.ID] = m
	s.Revoked = s.Revoked.Taken(m.Name)
	return nil
}

// admit returns an error if m must not run in this cluster. It also marks the gossip keys as
// exposed if m does not require TLS.
func (s *State) admit(m Member) error {
	s.shareGossipKeys(m)
	return cmp.Or(s.CheckFitsRelease(m), s.admitToAccounts(m))
}

// StartMember increments a member's start count, and updates its addresses and capabilities. It is
// refused if the member's own count is out of date. See StartRecord.
type StartMember struct {
	ID ring.MemberID `json:"id"`
	// Before is the start count in the member's data directory, not including this start.
	Before uint64 `json:"before"`
	// Nonce identifies the start, so that a repeated command does not count it again.
	Nonce  string `json:"nonce"`
	GRPC   string `json:"grpc"`
	Gossip string `json:"gossip"`
	HTTP   string `json:"http"`
	// Zone and Weight are ignored once the member has joined the ring (Member.Placed). From then on,
	// only a commit changes them.
	Zone         string       `json:"zone,omitempty"`
	Weight       int          `json:"weight"`
	WireVersion  uint32       `json:"wire,omitempty"`
	Capabilities Capabilities `json:"capabilities,omitempty"`
}

func (s *State) startMember(c StartMember) error {
	if err := s.CheckNotOut(c.ID); err != nil {
		return err
	}
	m, ok := s.Members[c.ID]
	switch {
	case !ok:
		return replica.Errorf(replica.KindNotFound, "member %v is not in this cluster", c.ID)
	case c.Nonce == "":
		return replica.Invalid("nonce", "is missing: every start needs a nonce")
	case m.Starts == c.Before+1 && m.Nonce == c.Nonce:
		// The start has been counted already.
	case m.Starts == c.Before,
		m.Starts < c.Before && s.Recovery != nil:
		// After a disaster recovery, the member's count may be higher than the state's, because the lost
		// raft log recorded more starts.
		m.Starts = c.Before + 1
		m.Nonce = c.Nonce
	case m.Starts < c.Before:
		return newDirectoryError(c.Before, m.Starts)
	default:
		return oldDirectoryError(c.Before, m.Starts)
	}
	if err := c.Capabilities.Validate(); err != nil {
		return err
	}
	m.WireVersion = c.WireVersion
	m.Capabilities = c.Capabilities
	m.GRPC = c.GRPC
	m.Gossip = c.Gossip
	m.HTTP = c.HTTP
	if !m.Placed {
		if _, staged := s.Staged[c.ID]; staged && (m.Zone != c.Zone || m.Weight != c.Weight) {
			s.Revision++
		}
		m.Zone = c.Zone
		m.Weight = c.Weight
	}
	if err := m.Validate(); err != nil {
		return err
	}
	if err := s.admit(m); err != nil {
		return err
	}
	s.Members[c.ID] = m
	return nil
}

// RemoveMember removes a member that owns no replica slot and takes part in no move.
type RemoveMember struct {
	ID ring.MemberID `json:"id"`
	// IsOrdered tells State.Revoking that an operator asks for the removal. It is not part of the log.
	IsOrdered bool `json:"-"`
}

func (s *State) removeMember(id ring.MemberID) error {
	m, ok := s.Members[id]
	if !ok {
		return replica.Errorf(replica.KindNotFound, "member %v is not in this cluster", id)
	}
	if s.inRingOrMoves(id) {
		return replica.Errorf(replica.KindPrecondition, "member %s owns slots, or is about to receive some: let it leave first",
			m.Name)
	}
	if m.Role == RoleStorage && len(s.placed()) == 0 && len(s.Members) == 1 {
		return replica.Errorf(replica.KindPrecondition, "can't remove member %s: it is the last one in the cluster",
			m.Name)
	}
	s.remove(id)
	return nil
}

// inRingOrMoves reports whether the given member owns a replica slot, or takes part in a move that
// has not finished.
func (s *State) inRingOrMoves(id ring.MemberID) bool {
	for p := range s.Ring.Partitions() {
		if _, ok := s.Ring.SlotOf(ring.PartitionID(p), id); ok {
			return true
		}
	}
	for _, m := range s.Moves {
		if m.From == id || m.To == id {
			return true
		}
	}
	return false
}

// remove deletes a member's record, and adds its id to s.Removed.
func (s *State) remove(id ring.MemberID) {
	m := s.Members[id]
	_, staged := s.Staged[id]
	if staged || m.takesSlots() {
		s.Revision++
	}
	delete(s.Members, id)
	delete(s.Staged, id)
	if s.Removed == nil {
		s.Removed = make(map[ring.MemberID]bool)
	}
	s.Removed[id] = true
	if m.Leaving {
		if s.Left == nil {
			s.Left = make(map[ring.MemberID]bool)
		}
		s.Left[id] = true
	}
}

// IsOut reports whether the given member was removed, or is permanently lost. The others refuse its
// messages.
func (s *State) IsOut(id ring.MemberID) bool { return s.Removed[id] || s.Members[id].Gone }

// removedAdvice tells the operator what to do with the data directory of a removed member.
const removedAdvice = "keep this data directory for ringctl salvage, and start with the disk that has replaced it, or with an empty directory under another name"

// CheckNotOut returns an error of KindPrecondition if the given member was removed or is
// permanently lost. Its reason is replica.ReasonLeft if the member had given its replica slots to
// others, and replica.ReasonRemoved if not.
func (s *State) CheckNotOut(id ring.MemberID) error {
	if !s.IsOut(id) {
		return nil
	}
	if s.Left[id] {
		return replica.ReasonLeft.Errorf("member %v left this cluster: start with an empty data directory, under another name", id)
	}
	return replica.ReasonRemoved.Errorf("member %v was removed from this cluster: %s", id, removedAdvice)
}
