package cluster

import (
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
)

func TestBacklogsAndRebuildsAreAddedUp(t *testing.T) {
	got := transfersText([]cli.MemberResponse[*ringdv1.TransfersResponse]{
		{Member: &ringdv1.Member{Name: "a"}, Said: &ringdv1.TransfersResponse{
			Backlogs:  []*ringdv1.TransfersResponse_Backlog{{Member: "c", Partition: 1, Changes: 70}, {Member: "c", Partition: 2, Changes: 30}},
			Transfers: []*ringdv1.Transfer{{From: "a", To: "b", Partition: 4, ItemsDone: 100, ItemsLeft: 300, Seconds: 10, Limit: "clients"}},
		}},
		{Member: &ringdv1.Member{Name: "b"}, Said: &ringdv1.TransfersResponse{
			Backlogs: []*ringdv1.TransfersResponse_Backlog{{Member: "c", Partition: 1, Changes: 68}}, Rebuilding: []uint32{4, 5},
		}},
	})
	if !strings.HasPrefix(got, "b has 2 partitions to rebuild: about 700 keys and 70 s left, limited by clients; c is behind by about 100 writes in 2 partitions;") {
		t.Error(got)
	}
}
