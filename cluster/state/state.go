package state

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// State is what the members of a cluster agree on. A State never changes: Apply returns another one.
type State struct {
	Format    int    `json:"format"`
	ClusterID string `json:"cluster_id"`
	// Version counts the commands that led to this state. Of two states of one raft log, the one
	// with the higher version is the newer.
	Version uint64 `json:"version"`
	// Secret is the key with which all members sign the causal contexts that they give to clients.
	Secret []byte     `json:"secret"`
	Ring   *ring.Ring `json:"ring"`
	// Members holds all members, including those that own no partitions.
	Members map[ring.MemberID]Member `json:"members"`
	// Removed holds the members that are no longer in the cluster. They are refused if they come back.
	Removed map[ring.MemberID]bool `json:"removed,omitempty"`
	// Left is the subset of Removed that gave all their replica slots to other members before they were removed.
	Left        map[ring.MemberID]bool        `json:"left,omitempty"`
	BucketTypes map[string]replica.BucketType `json:"bucket_types"`
	Settings    Settings                      `json:"settings"`
	// WindowRaises holds the raises of Settings.OnceWindow that still matter. Once it is not empty, all
	// members must have capabilityWindowRaises.
	WindowRaises []WindowRaise `json:"window_raises,omitempty"`
	// HasJointWrites allows transactions to commit in one phase. The first transaction that could do so sets
	// it, and from then on all members must have CapabilityJointWrites.
	HasJointWrites bool `json:"has_joint_writes,omitempty"`
	// HadCompoundIndex and HadPurgeEvery are true once a bucket type has had a compound index, and once
	// Settings.PurgeEvery was changed. They stay true, because release 0.8 can't read the commands in the log.
	HadCompoundIndex bool `json:"had_compound_index,omitempty"`
	HadPurgeEvery    bool `json:"had_purge_every,omitempty"`
	// DeletedTypes records the latest deletion of each bucket type name.
	DeletedTypes map[string]replica.DeletedType `json:"deleted_types,omitempty"`
	// ClosedTypes has the bucket types that refuse requests while a deletion checks them for keys, each
	// with the Version that closed it.
	ClosedTypes map[string]uint64 `json:"closed_types,omitempty"`
	// Accounts is nil until the first user or role is created.
	Accounts *account.Set `json:"accounts,omitempty"`
	// Revoked has the certificates of removed members. Once it is not zero, all members have capabilityRevocations.
	Revoked account.Revocations `json:"revoked,omitzero"`
	// HasEndedGrants is true once the log has had Command.EndsGrants, which release 0.8 can't read.
	HasEndedGrants bool `json:"has_ended_grants,omitempty"`
	// GossipKeys is zero until the cluster makes a key.
	GossipKeys GossipKeys `json:"gossip_keys,omitzero"`
	// Backups is zero until a member claims a backup, or a backup is requested.
	Backups Backups `json:"backups,omitzero"`
	// Links holds the replication links to other sites, by site name.
	Links map[string]Link `json:"links,omitempty"`
	// Histories holds the History of bucket types shared with other sites; not every such type has one.
	Histories map[string]History `json:"histories,omitempty"`
	// GivenUp counts the GiveUp commands, which remove lost members automatically.
	GivenUp int `json:"given_up,omitempty"`
	// Staged holds the changes that the next commit carries out, by member.
	Staged map[ring.MemberID]Change `json:"staged,omitempty"`
	// StagedReplicas is the number of replicas to which the next commit raises the cluster, or 0.
	StagedReplicas int `json:"staged_replicas,omitempty"`
	// Revision grows with every change that can lead to a different plan, except changes of the
	// ring, which the ring's epoch counts. A commit names the revision that its plan was made from.
	Revision uint64 `json:"revision,omitempty"`
	// Moves lists the replica slot moves that have not finished. The moves of one partition are
	// carried out one after the other, in this order.
	Moves []replica.Move `json:"moves,omitempty"`
	// LastMove is the highest number assigned to a replica slot move so far.
	LastMove uint64 `json:"last_move,omitempty"`
	// MovesTotal is the number of Moves, plus those that have finished since Moves was last empty.
	// It only serves to show progress.
	MovesTotal int `json:"moves_total,omitempty"`
	// Turn makes members stop one at a time. It is zero until the first TakeTurn or Leave command.
	Turn Turn `json:"turn,omitzero"`
	// Recovery describes the last recovery. Each recovery begins a new generation of the ring, so
	// it is nil in the first generation.
	Recovery *Recovery `json:"recovery,omitempty"`
}

const (
	// format is the version of the persisted form of a State.
	format = 3
	// SecretBytes is the length of State.Secret, which is a key of HMAC-SHA-256.
	SecretBytes = 32
)

// New returns the initial state of a cluster with one member.
func New(clusterID string, secret []byte, seed uint64, partitions, replicas int, first Member) (*State, error) {
	r, err := ring.New(ring.Config{Seed: seed, Partitions: partitions, Replicas: replicas})
	if err != nil {
		return nil, err
	}
	t := replica.NewBucketType(replica.DefaultBucketType, replicas)
	s := &State{
		Format: format, ClusterID: clusterID, Version: 1, Secret: secret, Ring: r,
		Members:     map[ring.MemberID]Member{first.ID: first},
		BucketTypes: map[string]replica.BucketType{t.Name: t},
		Settings:    DefaultSettings(),
	}
	return s, s.check()
}

// Encode returns the persisted form of s.
func (s *State) Encode() ([]byte, error) {
	b, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("cluster: encoding the state: %w", err)
	}
	return b, nil
}

// Decode is the inverse of State.Encode. It returns an error if the state breaks an invariant.
func Decode(src []byte) (*State, error) {
	s := new(State)
	d := json.NewDecoder(bytes.NewReader(src))
	d.DisallowUnknownFields()
	if err := d.Decode(s); err != nil {
		return nil, fmt.Errorf("cluster: reading the state: %w", err)
	}
	return s, s.check()
}

// check returns an error if an invariant does not hold.
func (s *State) check() error {
	if s.Format != format {
		return fmt.Errorf("cluster: the state has format %d, and this ringd reads %d", s.Format, format)
	}
	if s.Ring == nil || s.ClusterID == "" || s.Version == 0 || len(s.Secret) != SecretBytes {
		return fmt.Errorf("cluster: the state lacks its ring, its cluster id, its version or its secret")
	}
	if err := s.Ring.Check(); err != nil {
		return err
	}
	if err := s.checkMembers(); err != nil {
		return err
	}
	for name, t := range s.BucketTypes {
		if name != t.Name {
			return fmt.Errorf("cluster: the state has bucket type %q under the name %q", t.Name, name)
		}
		if err := t.Validate(s.Ring.Replicas()); err != nil {
			return fmt.Errorf("cluster: the state's bucket type %q: %w", name, err)
		}
	}
	if _, ok := s.BucketTypes[replica.DefaultBucketType]; !ok {
		return fmt.Errorf("cluster: the state has no bucket type %q", replica.DefaultBucketType)
	}
	if err := s.Settings.Validate(); err != nil {
		return fmt.Errorf("cluster: the state's settings: %w", err)
	}
	if err := s.AccountSet().Check(); err != nil {
		return fmt.Errorf("cluster: the state's accounts: %w", err)
	}
	if err := s.GossipKeys.check(); err != nil {
		return fmt.Errorf("cluster: the state is invalid: %w", err)
	}
	if err := s.checkRecovery(); err != nil {
		return err
	}
	return s.checkMoves()
}

// checkMembers returns an error if an invariant of the members does not hold.
func (s *State) checkMembers() error {
	names := make(map[string]bool)
	for id, m := range s.Members {
		if id != m.ID || s.Removed[id] || names[m.Name] {
			return fmt.Errorf("cluster: the state has an invalid member %v: its record has a different id, its name is not unique, or it is also listed as removed", id)
		}
		if err := m.Validate(); err != nil {
			return fmt.Errorf("cluster: the state's member %v: %w", id, err)
		}
		names[m.Name] = true
	}
	for _, id := range s.Ring.Members() {
		if _, ok := s.Members[id]; !ok {
			return fmt.Errorf("cluster: the ring gives slots to %v, which is not a member", id)
		}
	}
	for id := range s.Left {
		if !s.Removed[id] {
			return fmt.Errorf("cluster: the state lists member %v in Left, but not in Removed", id)
		}
	}
	for id := range s.Staged {
		if _, ok := s.Members[id]; !ok {
			return fmt.Errorf("cluster: the state has a staged change of %v, which is not a member", id)
		}
	}
	return nil
}

// BucketType returns the bucket type with the given name.
func (s *State) BucketType(name string) (replica.BucketType, bool) {
	t, ok := s.BucketTypes[name]
	return t, ok
}

// Partition returns the partition of k. If k names a separately stored part of an object, that is
// the partition of the whole object.
func (s *State) Partition(k replica.Key) ring.PartitionID {
	t := s.BucketTypes[k.Type]
	t.Name = k.Type // t is zero if there is no such bucket type
	return t.Partition(s.Ring, k.Bucket, t.Object(k))
}

// ObjectPartition is like Partition, but k is the key as a client gives it: it names a whole
// object, never a part of a data type.
func (s *State) ObjectPartition(k replica.Key) ring.PartitionID {
	t := s.BucketTypes[k.Type]
	t.Name = k.Type
	return t.Partition(s.Ring, k.Bucket, k.Key)
}

// NewerThan reports whether a member that knows both states must prefer s to other. Every state is newer than nil.
func (s *State) NewerThan(other *State) bool {
	if other == nil {
		return true
	}
	if order := s.compareLogs(other); order != 0 {
		return order > 0
	}
	return s.Version > other.Version
}

// clone returns a copy of s that can be changed without changing s.
func (s *State) clone() *State {
	next := *s
	next.Members = maps.Clone(s.Members)
	next.BucketTypes = maps.Clone(s.BucketTypes)
	next.DeletedTypes = maps.Clone(s.DeletedTypes)
	next.ClosedTypes = maps.Clone(s.ClosedTypes)
	next.Removed = maps.Clone(s.Removed)
	next.Left = maps.Clone(s.Left)
	next.Staged = maps.Clone(s.Staged)
	next.Links = maps.Clone(s.Links)
	next.Moves = slices.Clone(s.Moves)
	next.WindowRaises = slices.Clone(s.WindowRaises)
	next.Histories = maps.Clone(s.Histories)
	return &next
}
