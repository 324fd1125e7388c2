package admin

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/admin/reports"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
)

// Recover implements ringdv1.AdminServer.
func (s *Admin) Recover(ctx context.Context, r *ringdv1.RecoverRequest) (*ringdv1.RecoverResponse, error) {
	if _, err := s.state(); err != nil {
		return nil, err
	}
	got, err := s.backend.Recover(ctx, r.AcceptDataLoss)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	out := &ringdv1.RecoverResponse{
		Epoch:          epochTo(got.State.Ring.Epoch()),
		Member:         nameOf(got.State, s.backend.Self().ID),
		MovesCancelled: uint32(got.Cancelled),
		FeedsReset:     got.FeedsReset,
	}
	for _, id := range got.Reached {
		out.Reached = append(out.Reached, nameOf(got.State, id))
	}
	return out, nil
}

// Salvage implements ringdv1.AdminServer.
func (s *Admin) Salvage(r *ringdv1.SalvageRequest, stream ringdv1.Admin_SalvageServer) error {
	state, err := s.state()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	out := progressReporter[ringdv1.SalvageProgress]{send: stream.Send, cancel: cancel}
	last := new(ringdv1.SalvageProgress)
	scope := reports.SalvageScope{
		Directory: r.Directory, StrictKeys: r.StrictKeys, InDoubt: r.InDoubt, PartialTransactions: r.PartialTransactions,
	}
	err = s.backend.Salvage(ctx, scope, func(p reports.SalvageProgress) {
		last = &ringdv1.SalvageProgress{
			Member:               p.Name,
			MemberId:             p.Member.String(),
			PartitionsTotal:      uint32(p.PartitionsTotal),
			PartitionsDone:       uint32(p.PartitionsDone),
			ObjectsRead:          uint64(p.ObjectsRead),
			BytesRead:            uint64(p.BytesRead),
			CopiesChanged:        uint64(p.CopiesChanged),
			ObjectsHinted:        uint64(p.ObjectsHinted),
			ObjectsLeft:          uint64(p.ObjectsLeft),
			RecordsDamaged:       uint64(p.RecordsDamaged),
			StrictKeysMissing:    uint64(p.StrictKeysMissing),
			StrictKeysWritten:    uint64(p.StrictKeysWritten),
			StrictKeysDiffering:  uint64(p.StrictKeysDiffering),
			StrictKeysUnfinished: uint64(p.StrictKeysUnfinished),
			StrictKeysInDoubt:    uint64(p.StrictKeysInDoubt),
			ObjectsInDoubt:       uint64(p.ObjectsInDoubt),
		}
		for _, partition := range p.PartitionsLeft {
			last.PartitionsLeft = append(last.PartitionsLeft, uint32(partition))
		}
		if p.LastError != nil {
			last.LastError = withNames(state, p.LastError.Error())[0]
		}
		out.report(last, false)
	})
	last.Done = true
	return out.end(last, err)
}
