// Package stoppolicy decides whether the cluster can do without a member. It does no I/O.
//
// [Check] answers an operator. [Decide] says what a member in a pod does after SIGTERM: whether it
// stops, leaves the cluster, or waits for its turn to stop. The member collects a [DecisionInput],
// calls Decide, does what that says, and repeats.
package stoppolicy

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// PodFate says whether the StatefulSet still includes the member's pod.
type PodFate uint8

const (
	// Unknown means that the StatefulSet could not be read yet.
	Unknown PodFate = iota
	// Kept means that Kubernetes will start the pod again.
	Kept
	// Dropped means that the StatefulSet was scaled down, and no longer includes the pod.
	Dropped
	// AllEnd means that all pods are terminating: the StatefulSet was scaled to zero, or is being
	// deleted.
	AllEnd
)

// StopDelays holds the delays and timeouts of a stop. The wait for other members has no timeout.
type StopDelays struct {
	// Proxies is how long Kubernetes may still send new connections to a pod that has become unready or terminating.
	Proxies time.Duration
	// Unready is how long a member has to be unready before it counts as broken.
	Unready time.Duration
	// Unread is how long a member tries to read its StatefulSet before it assumes that its pod will be restarted.
	Unread time.Duration
}

// DefaultStopDelays returns the times for a real cluster.
func DefaultStopDelays() StopDelays {
	return StopDelays{
		Proxies: 5 * time.Second,  // time for a readiness probe, plus a second for kube-proxy
		Unready: 3 * time.Second,  // longer than it takes to reconnect to other members
		Unread:  15 * time.Second, // time for three requests to the API server to time out
	}
}

// MemberStatus is the status that a member sends to one that checks a stop.
type MemberStatus struct {
	// Serves says that the member is ready, and that the cluster state has recorded its start.
	Serves bool `json:"serves"`
	// Terminating says that the member has got SIGTERM, and is deciding what to do.
	Terminating bool `json:"terminating,omitempty"`
	// DiskFull says that the member refuses writes.
	DiskFull bool `json:"disk_full,omitempty"`
	// Unreachable holds the names of the members that the reporting member considers down.
	Unreachable []string `json:"unreachable,omitempty"`
	// Hinted lists the partitions for which the member may hold hints. Incomplete lists the partitions
	// whose replica at the member lacks data.
	Hinted     []ring.PartitionID `json:"hinted,omitempty"`
	Incomplete []ring.PartitionID `json:"incomplete,omitempty"`
	// Unchecked says that the member has just started, so that Incomplete may miss partitions.
	Unchecked bool `json:"unchecked,omitempty"`
	// HasFailedVnodes says that some of the member's vnodes don't serve, because of disk errors.
	HasFailedVnodes bool `json:"has_failed_vnodes,omitempty"`
	// TLSFilesProblem says why the member's TLS files can't be used, so that its next start would fail.
	TLSFilesProblem string `json:"tls_files_problem,omitempty"`
}

// DecisionInput is the input of Decide: what a terminating member currently knows about its pod and its
// cluster.
type DecisionInput struct {
	Self  ring.MemberID
	Times StopDelays
	// Waited is the time since SIGTERM. Unready is how long the member has been unready without a break.
	Waited, Unready time.Duration
	// Place comes from the last successful read of the StatefulSet. Refused is true if the API server
	// now rejects the pod's service account.
	Place   PodFate
	Refused bool
	// State is the cluster state. It must be read before Reports are collected. Otherwise the member
	// that last got the permit to stop could still appear to be serving.
	State *state.State
	// Reports holds the reports of this member and of all members that answered.
	Reports map[ring.MemberID]MemberStatus
	// Voters are the members that vote in raft.
	Voters []ring.MemberID
}

// Action is what a member does next.
type Action uint8

const (
	// Wait means to keep serving.
	Wait Action = iota
	// Take means to propose state.TakeTurn, which acquires the exclusive permit to stop.
	Take
	// Leave means to start decommissioning the member.
	Leave
	// Stop means to become unready, to keep serving for StopDelays.Proxies, and then to stop.
	Stop
	// StopNow means to stop immediately.
	StopNow
)

// Decision is an action, and its reason in words for an operator.
type Decision struct {
	Action Action
	Reason string
}

// Decide returns what the member does next.
func Decide(f DecisionInput) Decision {
	self, isMember := f.State.Members[f.Self]
	switch {
	case !isMember || self.Gone:
		return Decision{StopNow, "it is out of the cluster"}
	case f.Place == AllEnd:
		return Decision{StopNow, "its StatefulSet has no replicas, or it or its namespace is being deleted"}
	case f.Refused && f.allTerminate():
		return Decision{
			StopNow, "its service account is refused, and all members are stopping, as when they are uninstalled",
		}
	case !f.State.Ring.HasOwners():
		return Decision{StopNow, "the cluster stores nothing yet"}
	case self.Leaving:
		return Decision{Wait, "it is leaving: " + f.leftToDo()}
	case f.Place == Dropped && f.Waited < f.Times.Proxies:
		return Decision{Wait, "it is about to leave, once Kubernetes sends it no new clients"}
	case f.Place == Dropped:
		return Decision{Leave, "its StatefulSet has no place for it"}
	case f.Unready >= f.Times.Unready:
		return Decision{StopNow, "it does not serve"}
	case f.Place == Unknown && f.Waited < f.Times.Unread:
		return Decision{Wait, "it can't read its StatefulSet yet"}
	}
	return f.decideTurn()
}

// decideTurn decides whether a member that Kubernetes will restart may stop now, or must wait for
// its turn.
func (f DecisionInput) decideTurn() Decision {
	if why := f.whyNeeded(); why != "" {
		return Decision{Wait, why}
	}
	own := f.Reports[f.Self]
	if own.DiskFull {
		// The member stops without the cluster-wide permit to stop, which it might fail to persist.
		if why := f.orderReason(); why != "" {
			return Decision{Wait, why}
		}
		return Decision{Stop, "its disk is full, and its fellow owners serve"}
	}
	_, held := f.State.TurnHolder()
	switch {
	case !own.Serves: // A permit to stop that is taken now would be released when raft records this member's start.
		return Decision{Wait, "it is not ready, or its own start is not yet recorded in the cluster state"}
	case held:
		return Decision{Stop, "it has the turn, and its fellow owners serve and have caught up"}
	}
	return Decision{Take, "its fellow owners serve and have caught up"}
}

// orderReason makes members with full disks, which can't use the cluster-wide permit to stop, stop
// in the order of their names. It returns a reason to wait if an earlier such member is also terminating.
func (f DecisionInput) orderReason() string {
	for _, m := range f.members() {
		r := f.Reports[m.ID]
		if m.Name < f.State.NameOf(f.Self) && r.Terminating && r.DiskFull {
			return m.Name + " is stopping too, and goes first"
		}
	}
	return ""
}

// allTerminate reports whether every other storage member has got SIGTERM, or does not serve.
func (f DecisionInput) allTerminate() bool {
	return !slices.ContainsFunc(f.members(), func(m state.Member) bool {
		r := f.Reports[m.ID]
		return m.ID != f.Self && m.Role == state.RoleStorage && r.Serves && !r.Terminating
	})
}

// leftToDo says what a leaving member waits for.
func (f DecisionInput) leftToDo() string {
	moves := 0
	for _, move := range f.State.Moves {
		if move.From == f.Self {
			moves++
		}
	}
	text := "it hands over its last hints and copies"
	if moves > 0 {
		text = fmt.Sprintf("slots still to move: %d", moves)
	}
	for _, m := range f.members() {
		if m.ID != f.Self && m.Role == state.RoleStorage && !f.Reports[m.ID].Serves {
			return fmt.Sprintf("%s, and %s does not serve", text, m.Name)
		}
	}
	return text
}
