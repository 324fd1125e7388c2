package membertest

import (
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Cluster is a cluster in this process in which every member owns every partition. Anti-entropy is off, so
// that differences stay until a test repairs them. Besides the default bucket type, there is "lone" with n=1.
type Cluster struct {
	Members []*Member
	Filters map[*Member]*Filter
}

// StartCluster starts a cluster with the members a, b, and so on. Each has a filter.
func StartCluster(t *testing.T, size int) *Cluster {
	t.Helper()
	a := StartWith(t, "a", func(c *member.Config) { c.Replicas, c.SweepEvery = size, time.Hour })
	c := &Cluster{Members: []*Member{a}, Filters: make(map[*Member]*Filter)}
	c.Set(t, func(s *state.Settings) { s.AntiEntropyEvery, s.SloppyAfter = 0, time.Minute })
	c.Create(t, replica.NewBucketType("lone", 1))
	for i := 1; i < size; i++ {
		c.Members = append(c.Members, Start(t, string(rune('a'+i)), a.Endpoints().GRPC))
	}
	Share(t, c.Members...)
	CommitAll(t, a, nil)
	for _, m := range c.Members {
		c.Filters[m] = &Filter{Handler: m.Handler}
		m.Peers.Handle(c.Filters[m])
	}
	for _, m := range c.Members {
		// Only new streams use the filters, and a stream that is being opened survives SetPeers.
		wait.Until(t, "all streams pass the filters", func() bool {
			m.Peers.SetPeers(nil)
			Connect(t, c.Members...)
			return !slices.ContainsFunc(c.Members, func(to *Member) bool { return to != m && !c.isFiltered(t, m, to) })
		})
	}
	return c
}

// probes has a message for each stream between two members. The index is the partition to send it to.
var probes = []replica.Message{replica.Read{Key: Key("k")}, replica.Read{Key: Key("k")}, replica.Heads{}}

// isFiltered reports whether all streams from one member to another pass the receiver's filter.
func (c *Cluster) isFiltered(t *testing.T, from, to *Member) bool {
	defer c.Filters[to].Clear()
	c.Filters[to].Set(t, func(env replica.Envelope, back peer.Answerer) bool {
		back.Answer(AnswerTo(env, Refusal(replica.KindPrecondition)))
		return true
	})
	for p, message := range probes {
		if f, ok := Ask(t, from, to, ring.PartitionID(p), message).(replica.Failure); !ok || f.Err.Kind != replica.KindPrecondition {
			return false
		}
	}
	return true
}

// Share gives every member the newest cluster state that any of them has.
func Share(t *testing.T, members ...*Member) {
	t.Helper()
	for _, m := range members {
		Adopt(t, m.State(), members...)
	}
}

// Adopt gives the members a cluster state, which need not be in the raft log.
func Adopt(t *testing.T, s *state.State, members ...*Member) {
	t.Helper()
	encoded, err := s.Encode()
	expect.NoError(t, err)
	for _, m := range members {
		expect.NoError(t, m.Node.Adopt(encoded))
	}
}

// Connect waits until the members have the same state, and all streams between them work.
func Connect(t *testing.T, members ...*Member) {
	t.Helper()
	Share(t, members...)
	for _, from := range members {
		for _, to := range members {
			for p, message := range probes {
				wait.Until(t, "the members are connected", func() bool { return Ask(t, from, to, ring.PartitionID(p), message) != nil })
			}
		}
	}
}

// Set changes the settings.
func (c *Cluster) Set(t *testing.T, change func(*state.Settings)) {
	t.Helper()
	Agree(t, func() error {
		return c.Members[0].Change(t.Context(), func(s *state.State) (state.Command, error) {
			settings := s.Settings
			change(&settings)
			return state.Command{UpdateSettings: &settings}, nil
		})
	})
	Share(t, c.Members...)
}

// Create creates a bucket type.
func (c *Cluster) Create(t *testing.T, bucketType replica.BucketType) {
	t.Helper()
	Agree(t, func() error { return c.Members[0].Apply(t.Context(), state.Command{CreateBucketType: &bucketType}) })
	Share(t, c.Members...)
}

// Owner returns the owner of a slot.
func (c *Cluster) Owner(p ring.PartitionID, slot int) *Member {
	id := c.Members[0].State().Ring.Owners(p)[slot]
	return c.Members[slices.IndexFunc(c.Members, func(m *Member) bool { return m.ID == id })]
}

// CommitAll stages the changes, if there are any, and commits the plan.
func CommitAll(t *testing.T, m *Member, changes map[ring.MemberID]state.Change) {
	t.Helper()
	if changes != nil {
		Agree(t, func() error { return m.Apply(t.Context(), state.Command{Stage: &state.Stage{Changes: changes}}) })
	}
	s := m.State()
	Agree(t, func() error {
		_, err := m.Commit(t.Context(), s.Ring.Epoch(), s.Revision, false)
		return err
	})
}

// Agree proposes a change until it is agreed on. While one leader gives way to another, the fate of a change is
// unknown. If it is refused after that, an earlier attempt has taken effect. On a busy machine, an election may also
// take longer than a member waits for a leader.
func Agree(t *testing.T, propose func() error) {
	t.Helper()
	unknown := false
	wait.Until(t, "a change is agreed on", func() bool {
		switch err := propose(); {
		case err == nil:
		case replica.KindOf(err) == replica.KindUnknown:
			unknown = true
			return false
		case replica.KindOf(err) == replica.KindUnavailable:
			t.Log(err)
			return false
		case !unknown:
			t.Fatal(err)
		}
		return true
	})
}

// AgreeAsAdmin is like Agree, for a call of the Admin service, whose errors have a gRPC code instead of a kind.
func AgreeAsAdmin(t *testing.T, call func() error) {
	t.Helper()
	Agree(t, func() error {
		err := call()
		if code := status.Code(err); code == codes.Unavailable || code == codes.DeadlineExceeded { // an election
			return replica.Errorf(replica.KindUnknown, "%v", err)
		}
		return err
	})
}

// Verify returns the last progress of m.Verify, with the differences and failures of all reports.
func Verify(t *testing.T, m *Member, scope reports.RepairScope, list bool) (sum reports.VerifyProgress) {
	t.Helper()
	expect.NoError(t, m.Verify(t.Context(), scope, list, func(p reports.VerifyProgress) {
		p.Differences, p.Unreachable = append(sum.Differences, p.Differences...), append(sum.Unreachable, p.Unreachable...)
		sum = p
	}))
	return sum
}
