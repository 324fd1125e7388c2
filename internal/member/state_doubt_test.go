package member_test

import (
	"os"
	"testing"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// encodeDiffering returns another state of the same version, without a checksum.
func encodeDiffering(t *testing.T, s state.State) []byte {
	s.Settings.TransferRate++
	encoded, err := s.Encode()
	expect.NoError(t, err)
	return encoded
}

func TestRefusalCarriesNoDoubtedState(t *testing.T) {
	node, _ := nodetest.Idle(t)
	hasState := func() bool {
		refusal := replica.Envelope{Message: replica.Failure{Err: replica.Errorf(replica.KindStaleRing, "stale")}}
		return member.AttachState(node, refusal).Message.(replica.Failure).State != nil
	}
	expect.Equal(t, "a trusted state is sent", hasState(), true)
	expect.Says(t, node.Adopt(encodeDiffering(t, *node.State())), "differs")
	expect.Equal(t, "a doubted state is sent", hasState(), false)
}

// The member does not wait for its start to be recorded, but it does wait for the votes on its state.
func TestStartEndsOnlyWithTheRightState(t *testing.T) {
	t.Parallel()
	a := membertest.Start(t, "a")
	b := membertest.Start(t, "b", a.Endpoints().GRPC)
	// A leader in doubt sends no log from its beginning, and b needs one for its vote.
	wait.Until(t, "b has the log", func() bool { return len(b.Node.Roles()) == 2 })
	membertest.Stop(t, b)
	expect.NoError(t, os.WriteFile(b.Path(datadir.StateFile), encodeDiffering(t, *b.State()), 0o600))
	config := b.Config
	config.StartWithin = 0
	expect.Equal(t, "the settings after the start", membertest.StartConfig(t, config).State().Settings, a.State().Settings)
}
