package fakecluster

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// adminServer serves ringd.v1.Admin, as member number self.
type adminServer struct {
	ringdv1.UnimplementedAdminServer
	c    *Cluster
	self int
}

func (c *Cluster) members() []*ringdv1.Member {
	var all []*ringdv1.Member
	for i, address := range c.addresses {
		m := &ringdv1.Member{
			Id:            fmt.Sprintf("00000000-0000-0000-0000-%012d", i+1),
			Name:          fmt.Sprintf("node%d", i),
			GrpcAddress:   address,
			GossipAddress: "127.0.0.1:1",
			HttpAddress:   "127.0.0.1:2",
			Zone:          "z1",
			Weight:        1,
			Role:          "storage",
			Liveness:      ringdv1.Member_ALIVE,
			StartCount:    1,
			Raft:          "voter",
			State:         "joined",
			WireVersion:   4,
			Capabilities:  []string{"feeds", "strict-keys"},
		}
		if i == 0 {
			m.Raft, m.WireVersion = "leader", 3
		}
		for p := range partitions {
			for slot := range min(replicas, len(c.addresses)) {
				if c.owner(p, slot) == i {
					m.Slots++
					if slot == 0 {
						m.FirstSlots++
					}
				}
			}
		}
		all = append(all, m)
	}
	if m := c.membership.Load(); m != nil && m.Change != nil {
		m.Change(all)
	}
	return all
}

func (c *Cluster) owner(partition, slot int) int { return (partition + slot) % len(c.addresses) }

func (c *Cluster) epoch() *ringdv1.Epoch {
	c.mu.Lock()
	defer c.mu.Unlock()
	return &ringdv1.Epoch{Generation: 1, Number: c.mu.epoch}
}

func (a *adminServer) Status(context.Context, *ringdv1.StatusRequest) (*ringdv1.StatusResponse, error) {
	all := a.c.members()
	answers := a.repairs(nil)
	warnings := []string{"the cluster is only a test"}
	all[a.self].Disk = &ringdv1.Disk{FreeBytes: 5e9, ReserveBytes: 1e9, State: "ok", StoreBytes: 8e8}
	if a.self == len(all)-1 && answers.Disk != nil {
		all[a.self].Disk = answers.Disk
	}
	all[a.self].Io = &ringdv1.IO{Syncs: &ringdv1.IO_Way{Name: "asynchronous"}, Sockets: &ringdv1.IO_Way{Name: "raw"}}
	if a.self == len(all)-1 {
		all[a.self].Io.Syncs = &ringdv1.IO_Way{Name: "blocking", Reason: "it has no disk"}
		warnings = append(warnings, answers.Warnings...)
	}
	out := &ringdv1.StatusResponse{
		ClusterId:      ClusterID,
		Self:           all[a.self],
		Version:        "v0",
		Epoch:          a.c.epoch(),
		Partitions:     partitions,
		Replicas:       replicas,
		HasOwners:      true,
		WireVersion:    3,
		Members:        all,
		Leader:         "node0",
		Warnings:       warnings,
		StartCommitted: true,
		UptimeSeconds:  90,
		Moves:          a.moves(),
		Staged:         a.c.Staged(),
	}
	if m := a.c.membership.Load(); m != nil && m.Status != nil {
		m.Status(out)
	}
	return out, nil
}

func (a *adminServer) Members(context.Context, *ringdv1.MembersRequest) (*ringdv1.MembersResponse, error) {
	return &ringdv1.MembersResponse{Members: a.c.members()}, nil
}

func (a *adminServer) Ring(_ context.Context, r *ringdv1.RingRequest) (*ringdv1.RingResponse, error) {
	out := &ringdv1.RingResponse{
		Epoch:      a.c.epoch(),
		Partitions: partitions,
		Replicas:   replicas,
		Seed:       seed,
		Members:    a.c.members(),
	}
	if r.Partition != nil && r.GetPartition() >= partitions {
		return nil, statusOf(invalid("partition", "is %d of %d", r.GetPartition(), partitions))
	}
	for p := range partitions {
		isOtherPartition := r.Partition != nil && int(r.GetPartition()) != p
		lacksKey := r.Key != nil && p != 5
		if isOtherPartition || lacksKey {
			continue
		}
		row := &ringdv1.RingResponse_Partition{Id: uint32(p)}
		for slot := range min(replicas, len(a.c.addresses)) {
			row.Owners = append(row.Owners, uint32(a.c.owner(p, slot)))
		}
		if r.Partition != nil || r.Key != nil {
			for slot := replicas; slot < len(a.c.addresses); slot++ {
				row.Fallbacks = append(row.Fallbacks, uint32(a.c.owner(p, slot)))
			}
		}
		out.Rows = append(out.Rows, row)
	}
	return out, nil
}

func (a *adminServer) Plan(context.Context, *ringdv1.PlanRequest) (*ringdv1.PlanResponse, error) {
	out := &ringdv1.PlanResponse{Epoch: a.c.epoch()}
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	out.Revision, out.Staged = a.c.mu.revision, slices.Clone(a.c.mu.staged)
	if m := a.c.membership.Load(); m != nil && m.Plan != nil {
		proto.Merge(out, m.Plan)
		return out, nil
	}
	out.Blocked = a.c.mu.blocked
	for _, m := range a.c.members() {
		row := &ringdv1.PlanResponse_Row{
			MemberId:       m.Id,
			Name:           m.Name,
			SlotsNow:       m.Slots,
			SlotsNext:      m.Slots,
			FirstSlotsNow:  m.FirstSlots,
			FirstSlotsNext: m.FirstSlots,
			Zone:           m.Zone,
			Weight:         m.Weight,
			State:          m.State,
		}
		if a.c.mu.planned {
			row.SlotsNow, row.FirstSlotsNow = 0, 0
		}
		out.Rows = append(out.Rows, row)
	}
	if a.c.mu.planned {
		out.Moves, out.Notes = partitions*replicas, []string{"the first owners of this cluster"}
	}
	return out, nil
}

func (a *adminServer) Commit(_ context.Context, r *ringdv1.CommitRequest) (*ringdv1.CommitResponse, error) {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	if r.GetEpoch().GetNumber() != a.c.mu.epoch || r.GetRevision() != a.c.mu.revision {
		return nil, statusOf(Refuse(codes.Aborted, "the ring has changed since that plan"))
	}
	changed := a.c.mu.planned || len(a.c.mu.staged) > 0
	out := &ringdv1.CommitResponse{Changed: changed}
	if len(a.c.mu.staged) > 0 {
		out.Moves = a.c.membership.Load().Plan.Moves
		a.c.mu.revision++
	}
	if changed {
		a.c.mu.epoch++
		a.c.mu.planned = false
		a.c.mu.staged = nil
		a.c.mu.statuses = 0
		a.c.mu.commits = append(a.c.mu.commits, r)
	}
	out.Epoch = &ringdv1.Epoch{Generation: 1, Number: a.c.mu.epoch}
	return out, nil
}

func (a *adminServer) CreateBucketType(
	_ context.Context, r *ringdv1.CreateBucketTypeRequest,
) (*ringdv1.CreateBucketTypeResponse, error) {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	if a.c.mu.types[r.BucketType.GetName()] != nil {
		return nil, statusOf(Refuse(codes.FailedPrecondition, "the bucket type exists already"))
	}
	t := bucketType(r.BucketType.GetName(), replicas)
	proto.Merge(t, r.BucketType)
	a.c.mu.types[t.Name] = t
	return &ringdv1.CreateBucketTypeResponse{BucketType: t}, nil
}

func (a *adminServer) ListBucketTypes(
	context.Context, *ringdv1.ListBucketTypesRequest,
) (*ringdv1.ListBucketTypesResponse, error) {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	out := &ringdv1.ListBucketTypesResponse{}
	for _, n := range slices.Sorted(maps.Keys(a.c.mu.types)) {
		out.BucketTypes = append(out.BucketTypes, a.c.mu.types[n])
	}
	return out, nil
}

func (a *adminServer) DescribeBucketType(
	_ context.Context, r *ringdv1.DescribeBucketTypeRequest,
) (*ringdv1.DescribeBucketTypeResponse, error) {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	t := a.c.mu.types[r.GetName()]
	if t == nil {
		return nil, statusOf(noSuchType(r.GetName()))
	}
	return &ringdv1.DescribeBucketTypeResponse{BucketType: t}, nil
}

func (a *adminServer) UpdateBucketType(
	_ context.Context, r *ringdv1.UpdateBucketTypeRequest,
) (*ringdv1.UpdateBucketTypeResponse, error) {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	t := a.c.mu.types[r.BucketType.GetName()]
	if t == nil {
		return nil, statusOf(noSuchType(r.BucketType.GetName()))
	}
	t = proto.CloneOf(t)
	proto.Merge(t, r.BucketType)
	if ttl := r.BucketType.GetDefaultTtl(); ttl != nil {
		t.DefaultTtl = ttl // Merge treats a zero as unset
	}
	if retention := r.BucketType.GetFeedRetention(); retention != nil {
		t.FeedRetention = retention
	}
	a.c.mu.types[t.Name] = t
	return &ringdv1.UpdateBucketTypeResponse{BucketType: t}, nil
}

// Inspect finds the same value for every key, at all owners but one, which does not answer.
func (a *adminServer) Inspect(context.Context, *ringdv1.InspectRequest) (*ringdv1.InspectResponse, error) {
	out, dot := &ringdv1.InspectResponse{Partition: 5}, &ringdv1.InspectResponse_Dot{Actor: 0xabc, Counter: 1}
	for i, m := range a.c.members() {
		c := &ringdv1.InspectResponse_Copy{Member: m, Error: "it does not answer"}
		if i != replicas-1 {
			value := &ringdv1.InspectResponse_Copy_Sibling{
				Dot:       dot,
				ValueSize: 5,
				Metadata:  map[string]string{"a": "b"},
			}
			c = &ringdv1.InspectResponse_Copy{
				Member:   m,
				Size:     45,
				Context:  []*ringdv1.InspectResponse_Dot{dot},
				Siblings: []*ringdv1.InspectResponse_Copy_Sibling{value},
			}
		}
		out.Copies = append(out.Copies, c)
	}
	return out, nil
}
