package mirror

import (
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// memberWithState is a Member that only has a cluster state.
type memberWithState struct {
	Member
	clusterState *state.State
}

func (m memberWithState) State() *state.State { return m.clusterState }

// A source that is not the home may be behind its mirror. So its new feed counts only after the
// operator has let the mirror follow it, which records a loss.
func TestStartingOverFromASourceThatIsNotTheHome(t *testing.T) {
	followed := ring.Epoch{Generation: 1, Number: 9}
	stored := checkpoint{Origin: checkpointOrigin{ClusterID: "east", Feed: 1}}
	for name, c := range map[string]struct {
		source     string
		feed       uint64
		lostIn     ring.Epoch
		startsOver bool
	}{
		"a new feed":                 {"east", 3, ring.Epoch{}, false},
		"a loss":                     {"east", 1, followed, true},
		"a new feed, and a loss":     {"east", 3, followed, true},
		"another source, and a loss": {"north", 3, followed, false},
	} {
		job := Job{
			Member: memberWithState{clusterState: &state.State{Histories: map[string]state.History{"t": {LostIn: c.lostIn}}}},
			Type:   replica.NewStrictBucketType("t", 3),
			Link:   state.Link{ClusterID: c.source},
		}
		at, err := job.resumeAt(stored, &mirrorpb.Description{Feed: c.feed})
		if startsOver := err == nil && at.Origin.Feed == c.feed; startsOver != c.startsOver {
			t.Errorf("%s: got the checkpoint %+v and the error %v", name, at, err)
		}
	}
}
