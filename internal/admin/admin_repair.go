package admin

import (
	"context"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// progressEvery is the minimum interval between progress reports, which are meant for people to
	// read.
	progressEvery = 100 * time.Millisecond
	// differencesAtOnce limits the differing keys in one progress message of Verify. Each has a
	// key, a bucket, and a context for each owner, and the message must stay below gRPC's limit.
	differencesAtOnce = 100
	// wrongKeysMax limits how many keys with a wrong Merkle tree entry one CheckTrees call reports.
	wrongKeysMax = 100
)

// progressReporter sends the reports of a long call to the client. If a report can't be sent, the call ends.
type progressReporter[T any] struct {
	send   func(*T) error
	cancel context.CancelFunc
	last   time.Time
	err    error
}

// report sends m, unless the previous message was sent less than progressEvery ago. If the second
// argument is true, it always sends m.
func (p *progressReporter[T]) report(m *T, must bool) {
	now := clock.Now()
	isDue := must || now.Sub(p.last) >= progressEvery
	if p.err != nil || !isDue {
		return
	}
	p.last = now
	p.err = p.send(m)
	if p.err != nil {
		p.cancel()
	}
}

// end sends the last message, unless err is set, and returns the outcome of the call.
func (p *progressReporter[T]) end(last *T, err error) error {
	if p.err != nil {
		return p.err
	}
	if err != nil {
		return grpcfront.StatusOf(err)
	}
	return p.send(last)
}

func scopeFrom(bucketType *string, partition *uint32) reports.RepairScope {
	var what reports.RepairScope
	if bucketType != nil {
		what.BucketType = *bucketType
	}
	what.Partition = partitionFrom(partition)
	return what
}

func partitionFrom(partition *uint32) *ring.PartitionID {
	if partition == nil {
		return nil
	}
	p := ring.PartitionID(*partition)
	return &p
}

// Repair implements ringdv1.AdminServer.
func (s *Admin) Repair(r *ringdv1.RepairRequest, stream ringdv1.Admin_RepairServer) error {
	clusterState, err := s.state()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	out := progressReporter[ringdv1.RepairProgress]{send: stream.Send, cancel: cancel}
	last := new(ringdv1.RepairProgress)
	err = s.backend.Repair(ctx, scopeFrom(r.BucketType, r.Partition), func(p reports.RepairProgress) {
		last = repairTo(clusterState, p)
		out.report(last, false)
	})
	last.Done = true
	return out.end(last, err)
}

func repairTo(clusterState *state.State, p reports.RepairProgress) *ringdv1.RepairProgress {
	out := &ringdv1.RepairProgress{
		SessionsTotal:  uint64(p.SessionsTotal),
		SessionsDone:   uint64(p.SessionsDone),
		SessionsFailed: uint64(p.SessionsFailed),
		KeysDiffered:   uint64(p.KeysDiffered),
		ObjectsSent:    uint64(p.ObjectsSent),
		BytesSent:      uint64(p.BytesSent),
		BytesRead:      uint64(p.BytesRead),
	}
	if p.LastError != nil {
		out.LastError = withNames(clusterState, p.LastError.Error())[0]
	}
	return out
}

// Transfers implements ringdv1.AdminServer.
func (s *Admin) Transfers(ctx context.Context, r *ringdv1.TransfersRequest) (*ringdv1.TransfersResponse, error) {
	clusterState, err := s.state()
	if err != nil {
		return nil, err
	}
	t, err := s.transfers(ctx, r.GetAwaitHints())
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	h, a := t.Hints, t.AntiEntropy
	out := &ringdv1.TransfersResponse{
		MemberId: s.backend.Self().ID.String(),
		Hints: &ringdv1.TransfersResponse_Hints{
			Kept:      uint64(h.Kept),
			KeptBytes: uint64(h.KeptBytes),
			Stored:    uint64(h.Stored),
			Delivered: uint64(h.Delivered),
			Dropped:   uint64(h.Dropped),
			Refused:   uint64(h.Refused),
		},
		AntiEntropy: &ringdv1.TransfersResponse_AntiEntropy{
			Sessions: uint64(a.Sessions), SessionsFailed: uint64(a.SessionsFailed), ObjectsSent: uint64(a.ObjectsSent),
			BytesSent: uint64(a.BytesSent), BytesRead: uint64(a.BytesRead), KeysDiffered: uint64(a.KeysDiffered),
			OldestSeconds: a.Oldest.Seconds(),
		},
		Reaping: &ringdv1.TransfersResponse_Reaping{
			Reaped: uint64(t.Reaping.Reaped), Kept: uint64(t.Reaping.Kept), Stuck: uint64(t.Reaping.Stuck),
		},
	}
	for _, r := range t.Running {
		out.Transfers = append(out.Transfers, transferTo(clusterState, r))
	}
	for _, b := range t.Backlogs {
		out.Backlogs = append(out.Backlogs, &ringdv1.TransfersResponse_Backlog{
			Member:    nameOf(clusterState, b.Member),
			Partition: uint32(b.Partition),
			Changes:   b.Changes,
		})
	}
	for _, p := range t.Rebuilding {
		out.Rebuilding = append(out.Rebuilding, uint32(p))
	}
	return out, nil
}

// transfers returns the member's transfers. If awaitsHints is set, it first waits for hinted handoff.
func (s *Admin) transfers(ctx context.Context, awaitsHints bool) (reports.Transfers, error) {
	if !awaitsHints {
		return s.backend.Transfers(), nil
	}
	left, err := s.backend.AwaitHints(ctx)
	t := s.backend.Transfers()
	t.Hints.Kept = int(left)
	return t, err
}

func transferTo(clusterState *state.State, t reports.Transfer) *ringdv1.Transfer {
	out := &ringdv1.Transfer{
		Kind:       t.Kind,
		Partition:  uint32(t.Partition),
		Slot:       uint32(t.Slot),
		From:       nameOf(clusterState, t.From),
		To:         nameOf(clusterState, t.To),
		ItemsDone:  uint64(t.Done),
		ItemsTotal: uint64(t.Total),
		ItemsLeft:  uint64(max(0, t.Left)),
		BytesDone:  uint64(t.Bytes),
		Seconds:    t.Elapsed.Seconds(),
		Limit:      string(t.Limit),
	}
	if t.Elapsed > 0 {
		out.BytesPerSecond = float64(t.Bytes) / t.Elapsed.Seconds()
	}
	return out
}

// withNames returns texts with the names of members in place of their ids.
func withNames(clusterState *state.State, texts ...string) []string {
	var pairs []string
	for id, m := range clusterState.Members {
		pairs = append(pairs, id.String(), m.Name)
	}
	names := strings.NewReplacer(pairs...)
	out := make([]string, len(texts))
	for i, t := range texts {
		out[i] = names.Replace(t)
	}
	return out
}

// nameOf returns the name of a member, or its id if the member is not known. For the zero id, it returns "".
func nameOf(clusterState *state.State, id ring.MemberID) string {
	if id.IsZero() {
		return ""
	}
	return clusterState.NameOf(id)
}

// Verify implements ringdv1.AdminServer.
func (s *Admin) Verify(r *ringdv1.VerifyRequest, stream ringdv1.Admin_VerifyServer) error {
	clusterState, err := s.state()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	out := progressReporter[ringdv1.VerifyProgress]{send: stream.Send, cancel: cancel}
	var last reports.VerifyProgress
	err = s.backend.Verify(ctx, scopeFrom(r.BucketType, r.Partition), r.List, func(p reports.VerifyProgress) {
		last = p
		p.Unreachable = withNames(clusterState, p.Unreachable...)
		for len(p.Differences) > differencesAtOnce {
			part := p
			part.Differences = p.Differences[:differencesAtOnce]
			part.Unreachable = nil
			out.report(verifyTo(part), true)
			p.Differences = p.Differences[differencesAtOnce:]
		}
		out.report(verifyTo(p), len(p.Differences) > 0 || len(p.Unreachable) > 0)
	})
	last.Differences, last.Unreachable = nil, nil // already sent with earlier reports
	end := verifyTo(last)
	end.Done = true
	return out.end(end, err)
}

func verifyTo(p reports.VerifyProgress) *ringdv1.VerifyProgress {
	out := &ringdv1.VerifyProgress{
		PartitionsTotal: uint64(p.PartitionsTotal), PartitionsDone: uint64(p.PartitionsDone),
		KeysCompared: uint64(p.KeysCompared), KeysDiffer: uint64(p.KeysDiffer), Unreachable: p.Unreachable,
	}
	for _, d := range p.Differences {
		row := &ringdv1.Difference{Key: keyTo(d.Key), Partition: uint32(d.Partition)}
		for _, c := range d.Copies {
			row.Copies = append(row.Copies, differenceCopyTo(c))
		}
		out.Differences = append(out.Differences, row)
	}
	return out
}

func keyTo(k replica.Key) *ringdv1.Key {
	return &ringdv1.Key{BucketType: k.Type, Bucket: []byte(k.Bucket), Key: []byte(k.Key)}
}

func differenceCopyTo(c reports.DifferenceCopy) *ringdv1.Difference_Copy {
	out := &ringdv1.Difference_Copy{MemberId: c.Owner.String()}
	switch {
	case c.Corrupt:
		out.State = ringdv1.Difference_Copy_CORRUPT
		return out
	case isNothing(c.Object):
		out.State = ringdv1.Difference_Copy_NOTHING
		return out
	}
	out.State = ringdv1.Difference_Copy_OBJECT
	out.Digest = c.Object.Digest()
	for _, e := range c.Object.Context {
		out.Context = append(out.Context, &ringdv1.Difference_Dot{Actor: uint64(e.Actor), Counter: e.Counter})
	}
	for _, sib := range c.Object.Siblings {
		if sib.Tombstone {
			out.Tombstones++
		} else {
			out.Values++
		}
	}
	return out
}

func isNothing(o causal.Object) bool { return len(o.Context) == 0 && len(o.Siblings) == 0 }

// CheckTrees implements ringdv1.AdminServer.
func (s *Admin) CheckTrees(r *ringdv1.CheckTreesRequest, stream ringdv1.Admin_CheckTreesServer) error {
	if _, err := s.state(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	out := progressReporter[ringdv1.CheckTreesProgress]{send: stream.Send, cancel: cancel}
	last := new(ringdv1.CheckTreesProgress)
	named := 0
	err := s.backend.CheckTrees(ctx, partitionFrom(r.Partition), func(p reports.TreeProgress) {
		last = &ringdv1.CheckTreesProgress{
			PartitionsTotal: uint64(p.PartitionsTotal),
			PartitionsDone:  uint64(p.PartitionsDone),
			KeysChecked:     uint64(p.KeysChecked),
			EntriesWrong:    uint64(p.EntriesWrong),
			SumsWrong:       uint64(p.SumsWrong),
			Failed:          p.Failed,
			KeysCorrupt:     uint64(p.KeysCorrupt),
		}
		for _, k := range p.Wrong[:min(len(p.Wrong), wrongKeysMax-named)] {
			last.Wrong = append(last.Wrong, keyTo(k))
			named++
		}
		out.report(last, len(last.Wrong) > 0 || len(p.Failed) > 0)
	})
	end := &ringdv1.CheckTreesProgress{
		PartitionsTotal: last.PartitionsTotal, PartitionsDone: last.PartitionsDone, KeysChecked: last.KeysChecked,
		EntriesWrong: last.EntriesWrong, SumsWrong: last.SumsWrong, KeysCorrupt: last.KeysCorrupt, Done: true,
	}
	return out.end(end, err)
}
