package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/version"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Admin serves ringd.v1.Admin.
type Admin struct {
	ringdv1.UnimplementedAdminServer
	backend Backend
	changes changeSerializer
}

// NewAdmin returns the service for the member b.
func NewAdmin(b Backend) *Admin { return &Admin{backend: b, changes: newChangeSerializer(b)} }

func (s *Admin) state() (*state.State, error) {
	clusterState, err := stateOf(s.backend)
	return clusterState, grpcfront.StatusOf(err)
}

// Status implements ringdv1.AdminServer.
func (s *Admin) Status(ctx context.Context, r *ringdv1.StatusRequest) (*ringdv1.StatusResponse, error) {
	clusterState, err := s.state()
	isFresh := false
	if r.GetFresh() {
		clusterState, isFresh, err = latestState(ctx, s.backend)
	}
	if err != nil {
		return nil, err
	}
	return s.status(clusterState, r.GetFresh() && !isFresh), nil
}

func (s *Admin) status(clusterState *state.State, isStale bool) *ringdv1.StatusResponse {
	self := s.backend.Self()
	out := &ringdv1.StatusResponse{
		ClusterId:      clusterState.ClusterID,
		Version:        version.String(),
		Epoch:          epochTo(clusterState.Ring.Epoch()),
		Partitions:     uint32(clusterState.Ring.Partitions()),
		Replicas:       uint32(clusterState.Ring.Replicas()),
		HasOwners:      clusterState.Ring.HasOwners(),
		WireVersion:    clusterState.WireVersion(),
		Members:        s.members(clusterState),
		StartCommitted: self.StartCommitted,
		UptimeSeconds:  uint64(self.Uptime.Seconds()),
		Stale:          isStale,
	}
	for _, name := range slices.Sorted(maps.Keys(clusterState.ClosedTypes)) {
		out.Warnings = append(out.Warnings,
			fmt.Sprintf("bucket type %q is closed for its deletion: it refuses requests, and moves may wait. If the deletion was interrupted, the type reopens within a minute", name))
	}
	var unseen []string
	for _, m := range out.Members {
		if m.Id == self.ID.String() {
			out.Self = m
			m.Disk = diskTo(s.backend.Disk())
			m.Memory = memoryTo(self.Memory)
			m.Io = ioTo(self.IO)
			out.Warnings = slices.Concat(out.Warnings, diskWarnings(m), memoryWarnings(m))
		}
		if m.Raft == "leader" {
			out.Leader = m.Name
		}
		if m.Liveness != ringdv1.Member_ALIVE && m.State != stateGone {
			unseen = append(unseen, m.Name)
		}
		if m.LogBehindSeconds > 0 {
			out.Warnings = append(out.Warnings,
				fmt.Sprintf("member %s does not follow the log: it can't help to agree on changes of members, bucket types and settings. Look for disk errors in its log output; if there are none, restart the leader", m.Name))
		}
	}
	out.Warnings = append(out.Warnings, unseenWarnings(unseen)...)
	if warning := cmp.Or(self.AddressWarning, unseenAddressWarning(clusterState, self.ID, unseen)); warning != "" {
		out.Warnings = append(out.Warnings, warning)
	}
	if self.PodWarning != "" {
		out.Warnings = append(out.Warnings, self.PodWarning)
	}
	if self.ClockWarning != "" {
		out.Warnings = append(out.Warnings, self.ClockWarning)
	}
	out.Warnings = append(out.Warnings, incompleteWarnings(out.Self.GetName(), s.backend.Incomplete())...)
	out.Warnings = append(out.Warnings, wireWarnings(clusterState)...)
	for id, role := range s.backend.Roles() {
		if clusterState.IsOut(id) && role != "nonvoter" {
			out.DepartingVoters++
		}
	}
	out.Moves = movesTo(clusterState)
	out.Staged = stagedTo(clusterState)
	addRaiseToStatus(clusterState, out)
	if out.Leader == "" {
		out.Warnings = append(out.Warnings,
			"no leader is known: members and bucket types can't be changed until a majority is up")
	} else if out.Stale {
		out.Warnings = append(out.Warnings,
			fmt.Sprintf("the leader has not answered member %s in time: this status may lack recent changes",
				out.Self.GetName()))
	}
	if self.Waiting != "" {
		out.Warnings = append(out.Warnings, self.Waiting)
	} else if err := clusterState.CheckOwners(); err != nil {
		out.Warnings = append(out.Warnings, err.Error())
	}
	if self.LogLost {
		out.Warnings = append(out.Warnings,
			fmt.Sprintf("member %s lost its log of changes: it takes it over from the others, and does not vote until it has it. If no leader comes back, \"ringctl recover\" begins a new log", out.Self.GetName()))
	}
	if !self.StartCommitted {
		out.Warnings = append(out.Warnings,
			fmt.Sprintf("the start of member %s is not yet recorded in the cluster state", out.Self.GetName()))
	}
	return out
}

// Warnings returns the warnings of the member's status, or none while the member has no cluster state.
func (s *Admin) Warnings() []string {
	clusterState, err := s.state()
	if err != nil {
		return nil
	}
	return s.status(clusterState, false).Warnings
}

// unseenWarnings returns a warning for each of the named members, which gossip reports as down. If
// there are more than five, it returns a single combined warning.
func unseenWarnings(names []string) (warnings []string) {
	const namedMax = 5
	if len(names) > namedMax {
		return []string{
			fmt.Sprintf("members %s and %d more are not seen",
				strings.Join(names[:namedMax], ", "), len(names)-namedMax),
		}
	}
	for _, name := range names {
		warnings = append(warnings, fmt.Sprintf("member %s is not seen", name))
	}
	return warnings
}

// members returns the members in the order of their names.
func (s *Admin) members(clusterState *state.State) []*ringdv1.Member {
	alive := s.backend.Alive()
	roles := s.backend.Roles()
	behind := s.backend.Behind()
	slots := make(map[ring.MemberID]uint32)
	first := make(map[ring.MemberID]uint32)
	for p := range clusterState.Ring.Partitions() {
		for slot, id := range clusterState.Ring.Owners(ring.PartitionID(p)) {
			slots[id]++
			if slot == 0 {
				first[id]++
			}
		}
	}
	out := make([]*ringdv1.Member, 0, len(clusterState.Members))
	for id, m := range clusterState.Members {
		row := &ringdv1.Member{
			Id:            id.String(),
			Name:          m.Name,
			GrpcAddress:   m.GRPC,
			GossipAddress: m.Gossip,
			HttpAddress:   m.HTTP,
			Zone:          m.Zone,
			Weight:        uint32(m.Weight),
			Role:          string(m.Role),
			StartCount:    m.Starts,
			Slots:         slots[id],
			FirstSlots:    first[id],
			Raft:          roles[id],
			Liveness:      ringdv1.Member_DEAD,
			WireVersion:   m.WireVersion,
			Capabilities:  m.Capabilities.Names(),
			State:         stateOfMember(m),
		}
		if alive[id] {
			row.Liveness = ringdv1.Member_ALIVE
		}
		if behind[id] > 0 {
			row.LogBehindSeconds = uint64(behind[id].Seconds())
		}
		out = append(out, row)
	}
	slices.SortFunc(out, func(a, b *ringdv1.Member) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// Members implements ringdv1.AdminServer.
func (s *Admin) Members(ctx context.Context, _ *ringdv1.MembersRequest) (*ringdv1.MembersResponse, error) {
	clusterState, _, err := latestState(ctx, s.backend)
	if err != nil {
		return nil, err
	}
	return &ringdv1.MembersResponse{Members: s.members(clusterState)}, nil
}

// Ring implements ringdv1.AdminServer.
func (s *Admin) Ring(_ context.Context, r *ringdv1.RingRequest) (*ringdv1.RingResponse, error) {
	clusterState, err := s.state()
	if err != nil {
		return nil, err
	}
	out := &ringdv1.RingResponse{
		ShortPartitions:  uint32(clusterState.Ring.Short()),
		Epoch:            epochTo(clusterState.Ring.Epoch()),
		Partitions:       uint32(clusterState.Ring.Partitions()),
		Replicas:         uint32(clusterState.Ring.Replicas()),
		Seed:             clusterState.Ring.Seed(),
		Members:          s.members(clusterState),
		Separators:       separatorsOf(clusterState),
		LastTypeDeletion: lastDeletion(clusterState),
		TypeSeeds:        seedsOf(clusterState),
	}
	index := make(map[string]uint32)
	for i, m := range out.Members {
		index[m.Id] = uint32(i)
	}
	from := ring.PartitionID(0)
	to := ring.PartitionID(clusterState.Ring.Partitions())
	switch {
	case r.Partition != nil:
		if *r.Partition >= out.Partitions {
			return nil, grpcfront.StatusOf(replica.Invalid("partition", "is %d: the ring has 0 to %d",
				*r.Partition, out.Partitions-1))
		}
		from = ring.PartitionID(*r.Partition)
		to = ring.PartitionID(*r.Partition + 1)
	case r.Key != nil:
		k, err := checks.KeyFrom(r.Key, clusterState.Settings)
		if err != nil {
			return nil, grpcfront.StatusOf(err)
		}
		from = clusterState.ObjectPartition(k)
		to = from + 1
	}
	if !clusterState.Ring.HasOwners() {
		return out, nil
	}
	var ids []ring.MemberID
	if to == from+1 {
		for id, m := range clusterState.Members {
			if m.Role == state.RoleStorage && !m.Leaving && !m.Gone {
				ids = append(ids, id)
			}
		}
	}
	for p := from; p < to; p++ {
		pref := clusterState.Ring.Preference(p, clusterState.Ring.Replicas(), ids)
		row := &ringdv1.RingResponse_Partition{Id: uint32(p)}
		for _, id := range pref.Owners {
			row.Owners = append(row.Owners, index[id.String()])
		}
		for _, id := range pref.Fallbacks {
			row.Fallbacks = append(row.Fallbacks, index[id.String()])
		}
		out.Rows = append(out.Rows, row)
	}
	return out, nil
}

func epochTo(e ring.Epoch) *ringdv1.Epoch {
	return &ringdv1.Epoch{Generation: e.Generation, Number: e.Number}
}
