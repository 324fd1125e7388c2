package member

import (
	"os"
	"testing"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// encodeDiffering returns another state of the same version, without a checksum.
func encodeDiffering(t *testing.T, s state.State) []byte {
	s.Settings.TransferRate++
	encoded, err := s.Encode()
	must(t, err)
	return encoded
}

func TestRefusalCarriesNoDoubtedState(t *testing.T) {
	node, _ := nodetest.Idle(t)
	h := &peerHandler{sharedState: &sharedState{node: node}}
	hasState := func() bool {
		refusal := replica.Envelope{Message: replica.Failure{Err: replica.Errorf(replica.KindStaleRing, "stale")}}
		return h.attachState(refusal).Message.(replica.Failure).State != nil
	}
	equal(t, "a trusted state is sent", hasState(), true)
	says(t, node.Adopt(encodeDiffering(t, *node.State())), "differs")
	equal(t, "a doubted state is sent", hasState(), false)
}

// The member does not wait for its start to be recorded, but it does wait for the votes on its state.
func TestStartEndsOnlyWithTheRightState(t *testing.T) {
	t.Parallel()
	a := startMember(t, "a")
	b := startMember(t, "b", a.Endpoints().GRPC)
	// A leader in doubt sends no log from its beginning, and b needs one for its vote.
	wait.Until(t, "b has the log", func() bool { return len(b.node.Roles()) == 2 })
	stop(t, b)
	must(t, os.WriteFile(b.dir.Path(datadir.StateFile), encodeDiffering(t, *b.State()), 0o600))
	config := b.config
	config.StartWithin = 0
	equal(t, "the settings after the start", startConfig(t, config).State().Settings, a.State().Settings)
}
