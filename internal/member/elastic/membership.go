package elastic

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
)

// RetryEvery is how often a member checks whether its automatic join or leave can proceed.
const RetryEvery = 250 * time.Millisecond

// ChangeWithin is the timeout for one attempt to change the cluster state.
const ChangeWithin = 5 * time.Second

// Config holds the dependencies of a Membership.
type Config struct {
	Self ring.MemberID
	Name string
	Node *cluster.Node
	// AutoCommit makes the member commit its own join instead of waiting for an operator. It applies
	// only if the cluster setting "elastic" is on.
	AutoCommit bool
	// Kubernetes is true if the member runs in a pod. It then joins and leaves automatically, even if
	// the cluster setting "elastic" is off.
	Kubernetes bool
	Logger     *slog.Logger
}

// Membership stages and commits a member's own join or leave. It is safe for concurrent use.
type Membership struct {
	config Config
}

// New returns a Membership for the member config.Self.
func New(config Config) *Membership { return &Membership{config: config} }

// membershipStep is what a member does next to join or to leave by itself.
type membershipStep uint8

const (
	// stepWait means that the member must wait, because rebalancing is in progress or something else
	// blocks the next step.
	stepWait membershipStep = iota
	stepStage
	stepCommit
	// stepDone means that the member has joined or left.
	stepDone
)

// nextStep returns the next step of a member's automatic join or leave. With stepWait, the string
// gives the reason, or is empty if the member is only waiting for rebalancing. The member never
// commits changes that an operator has staged. If inPod is true, the cluster setting "elastic" need
// not be on.
func nextStep(s *state.State, self ring.MemberID, want state.Change, inPod bool) (membershipStep, string) {
	m, ok := s.Members[self]
	switch {
	case !ok || m.Gone:
		return stepDone, ""
	case want.Join && (m.Placed || m.Leaving):
		return stepDone, ""
	case want.Leave && m.Leaving:
		return stepWait, ""
	case !s.Ring.HasOwners():
		return stepWait, "the partitions have no owners yet, and the first plan is for a person: ringctl plan, ringctl commit"
	case !s.Settings.Elastic && !inPod:
		return stepWait, fmt.Sprintf("the setting elastic is off: ringctl %s %s, ringctl plan, ringctl commit, or ringctl settings set elastic true", verb(want), m.Name)
	}
	if others := s.StagedByPerson(); others != "" {
		return stepWait, fmt.Sprintf("a person has staged changes of %s: ringctl commit, or ringctl abort", others)
	}
	if staged := s.Staged[self]; (want.Join && staged.Join) || (want.Leave && staged.Leave) {
		return stepCommit, ""
	}
	if err := checkPlannable(s, state.Stage{Changes: map[ring.MemberID]state.Change{self: want}}); err != nil {
		return stepWait, err.Error()
	}
	return stepStage, ""
}

func verb(want state.Change) string {
	if want.Leave {
		return "leave"
	}
	return "join"
}

// checkPlannable returns an error if no rebalancing plan can be computed with the change. The member
// checks this first, because such a change, once staged, would block every commit.
func checkPlannable(s *state.State, change state.Stage) error {
	next, err := s.Apply(state.Command{Stage: &change})
	if err == nil {
		next, err = next.Planned()
	}
	if err == nil {
		_, err = ring.Plan(next.Ring, next.Candidates())
	}
	return err
}

// JoinOrLeave takes the steps to join or to leave, until that is done or ctx ends. If it has to
// wait, it logs each new reason once. It returns the last reason, or an empty text if the member
// has joined or left.
func (m *Membership) JoinOrLeave(ctx context.Context, want state.Change) (why string) {
	self := m.config.Self
	logged := ""
	begun := false
	want.Own = true
	ticker := time.NewTicker(RetryEvery)
	defer ticker.Stop()
	for {
		clusterState := m.config.Node.State()
		leaving := clusterState.Members[self].Leaving
		if begun && !leaving && !clusterState.Removed[self] {
			return "the leave was cancelled: ringctl cancel"
		}
		begun = begun || leaving
		step, wait := nextStep(clusterState, self, want, m.config.Kubernetes)
		why = wait
		var err error
		try, cancel := context.WithTimeout(ctx, ChangeWithin)
		switch step {
		case stepDone:
			cancel()
			return ""
		case stepStage:
			err = m.config.Node.Apply(try, state.Command{
				Stage: &state.Stage{Changes: map[ring.MemberID]state.Change{self: want}},
			})
		case stepCommit:
			_, err = m.config.Node.Commit(try, clusterState.Ring.Epoch(), clusterState.Revision, false)
		}
		cancel()
		if err != nil {
			why = err.Error()
		}
		if why != "" && why != logged && ctx.Err() == nil {
			waitEvent(want).Report(m.config.Logger, "name", m.config.Name, "reason", why)
			logged = why
		}
		if err == nil && step != stepWait {
			continue
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return why
		}
	}
}

// Join stages and commits the member's join, so that the member gets its share of the partitions. It does
// nothing without Config.AutoCommit or Config.Kubernetes.
func (m *Membership) Join(ctx context.Context) {
	if m.config.Kubernetes {
		m.dropStagedLeave(ctx)
	} else if !m.config.AutoCommit {
		return
	}
	m.JoinOrLeave(ctx, state.Change{Join: true})
	if clusterState := m.config.Node.State(); clusterState.Members[m.config.Self].Placed {
		event.ElasticJoined.Report(m.config.Logger, "name", m.config.Name, "moves", len(clusterState.Moves))
	}
}

// Leave decommissions the member, and returns nil once it has left. If the member may not leave,
// ctx ends, or an operator cancels the leave, the error says how many replica slots the member still owns.
func (m *Membership) Leave(ctx context.Context) error {
	clusterState, want := m.config.Node.State(), state.Change{Leave: true}
	_, why := nextStep(clusterState, m.config.Self, want, m.config.Kubernetes)
	if why == "" || (clusterState.Settings.Elastic && clusterState.Ring.HasOwners()) {
		why = m.JoinOrLeave(ctx, want)
	}
	clusterState = m.config.Node.State()
	if clusterState.Removed[m.config.Self] {
		return nil
	}
	slots := 0
	for p := range clusterState.Ring.Partitions() {
		if slices.Contains(clusterState.Ring.Owners(ring.PartitionID(p)), m.config.Self) {
			slots++
		}
	}
	text := fmt.Sprintf("this member has not left: %d slots are still its own", slots)
	switch c, staged := clusterState.Staged[m.config.Self]; {
	case clusterState.Members[m.config.Self].Leaving:
		text += "; it continues to leave when it is started again (ringctl cancel keeps it)"
	case staged && c.Leave:
		text += "; the leave stays staged (ringctl abort drops it)"
	}
	if why != "" {
		text += ": " + why
	}
	return errors.New(text)
}

// waitEvent returns the event to log while the change c has to wait.
func waitEvent(c state.Change) *event.Kind {
	if c.Leave {
		return event.ElasticLeaveWaits
	}
	return event.ElasticJoinWaits
}

// dropStagedLeave cancels a leave that a previous pod with this name staged but could not commit.
// Otherwise the next member to join would commit it along with its own join. Other members' staged
// changes are dropped too, but those members stage them again.
func (m *Membership) dropStagedLeave(ctx context.Context) {
	// If unstaging fails, the next commit makes this member leave, after which it joins again.
	_ = m.config.Node.Change(ctx, func(s *state.State) (state.Command, error) {
		if !s.Staged[m.config.Self].Leave || s.StagedByPerson() != "" {
			return state.Command{}, nil
		}
		return state.Command{Unstage: &state.Unstage{}}, nil
	})
}
