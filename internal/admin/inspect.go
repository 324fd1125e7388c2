package admin

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// Inspect implements ringdv1.AdminServer.
func (s *Admin) Inspect(ctx context.Context, r *ringdv1.InspectRequest) (*ringdv1.InspectResponse, error) {
	clusterState, err := s.state()
	if err != nil {
		return nil, err
	}
	k, err := checks.KeyFrom(r.Key, clusterState.Settings)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	partition := clusterState.ObjectPartition(k)
	t, err := s.backend.BucketType(ctx, k.Type)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	if t.Data.Kind != crdt.None {
		k.Key = crdt.Part{}.Name(k.Key)
	}
	inspect := s.backend.Inspect
	if t.Data.Kind == crdt.Set || t.Data.Kind == crdt.GrowSet || t.Data.Kind == crdt.Map {
		inspect = s.backend.InspectEntries
	}
	copies, err := inspect(ctx, k)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	byID := make(map[string]*ringdv1.Member)
	for _, m := range s.members(clusterState) {
		byID[m.Id] = m
	}
	out := &ringdv1.InspectResponse{Partition: uint32(partition)}
	for _, c := range copies {
		row := &ringdv1.InspectResponse_Copy{Member: byID[c.Owner.String()], Size: uint64(c.Bytes)}
		switch {
		case c.Err != nil:
			row.Error = c.Err.Error()
		case c.Entries != nil:
			row.Digest = c.Entries.Digest
			row.Entries = &ringdv1.InspectResponse_Copy_Entries{
				Count:             uint64(c.Entries.Count),
				More:              c.Entries.More,
				FirstExpiryUnixMs: c.Entries.FirstExpiry,
			}
		default:
			inspectObject(row, c.Object)
		}
		out.Copies = append(out.Copies, row)
	}
	return out, nil
}

func inspectObject(row *ringdv1.InspectResponse_Copy, o causal.Object) {
	row.Digest = o.Digest()
	row.InTransaction = o.IsUnsettled()
	for _, e := range o.Context {
		row.Context = append(row.Context, &ringdv1.InspectResponse_Dot{Actor: uint64(e.Actor), Counter: e.Counter})
	}
	for _, sib := range o.Siblings {
		row.Siblings = append(row.Siblings, &ringdv1.InspectResponse_Copy_Sibling{
			Dot:            &ringdv1.InspectResponse_Dot{Actor: uint64(sib.Dot.Actor), Counter: sib.Dot.Counter},
			Tombstone:      sib.Tombstone,
			ValueSize:      uint64(sib.ValueSize),
			ContentType:    sib.ContentType,
			Metadata:       checks.MetaTo(sib.Meta),
			ModifiedUnixMs: sib.Time.Time().UnixMilli(),
			RequestId:      sib.Request[:],
			ExpiryUnixMs:   sib.Expiry,
			Version:        checks.VersionOf(&sib),
		})
	}
}
