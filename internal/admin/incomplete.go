package admin

import (
	"context"
	"fmt"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/admin/reports"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Incomplete describes the partitions in which a member has lost data. The member serves no reads
// for them.
type Incomplete struct {
	// Mending is how many partitions are getting the data back from other owners.
	Mending int
	// Stuck lists, in ascending order, the partitions that can't be fully restored, because too few of
	// their other owners have complete data.
	Stuck []ring.PartitionID
}

func incompleteWarnings(name string, i Incomplete) []string {
	var out []string
	if i.Mending > 0 {
		out = append(out,
			fmt.Sprintf("member %s lacks data of %d partitions, and gets it from their other owners; it answers no reads of them until then", name, i.Mending))
	}
	if len(i.Stuck) > 0 {
		out = append(out,
			fmt.Sprintf("member %s lost data of partitions %s, and too few of their other owners are complete to give it back: reads that need it are refused until \"ringctl repair incomplete\" accepts the loss",
				name, partitionsText(i.Stuck)))
	}
	return out
}

// rangesMax bounds the ranges that partitionsText prints.
const rangesMax = 10

// partitionsText formats a sorted list of partitions as ranges, such as "1-3, 7".
func partitionsText(all []ring.PartitionID) string {
	var out []string
	for i := 0; i < len(all); {
		end := i + 1
		for end < len(all) && all[end] == all[end-1]+1 {
			end++
		}
		if len(out) == rangesMax {
			return fmt.Sprintf("%s and %d more", strings.Join(out, ", "), len(all)-i)
		}
		text := fmt.Sprint(all[i])
		if end > i+1 {
			text += fmt.Sprintf("-%d", all[end-1])
		}
		out = append(out, text)
		i = end
	}
	return strings.Join(out, ", ")
}

// RepairIncomplete implements ringdv1.AdminServer.
func (s *Admin) RepairIncomplete(
	r *ringdv1.RepairIncompleteRequest, stream ringdv1.Admin_RepairIncompleteServer,
) error {
	state, err := s.state()
	if err != nil {
		return err
	}
	if !r.AcceptDataLoss {
		return grpcfront.StatusOf(replica.Invalid("accept_data_loss",
			"is not set: set it to accept that an acknowledged write is permanently lost if all owners that stored it have lost their data"))
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	out := progressReporter[ringdv1.RepairIncompleteProgress]{send: stream.Send, cancel: cancel}
	last := new(ringdv1.RepairIncompleteProgress)
	err = s.backend.RepairIncomplete(ctx, partitionFrom(r.Partition), func(p reports.IncompleteProgress) {
		last = &ringdv1.RepairIncompleteProgress{
			PartitionsTotal: uint64(p.PartitionsTotal),
			Complete:        partitionsTo(p.Complete),
			Accepted:        partitionsTo(p.Accepted),
			Failed:          withNames(state, p.Failed...),
		}
		out.report(last, len(p.Failed) > 0)
	})
	last.Failed = nil // the failures were already sent
	last.Done = true
	return out.end(last, err)
}

func partitionsTo(all []ring.PartitionID) []uint32 {
	out := make([]uint32, len(all))
	for i, p := range all {
		out[i] = uint32(p)
	}
	return out
}
