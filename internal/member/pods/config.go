package pods

import (
	"log/slog"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/internal/member/kube"
	"github.com/ringd/ringd/internal/member/stopcheck"
	"github.com/ringd/ringd/internal/member/stoppolicy"
	"github.com/ringd/ringd/ring"
)

// Config holds the dependencies of a Watcher and a Terminator.
type Config struct {
	// Pod is nil if the member does not run in a pod.
	Pod     *kube.Pod
	Self    ring.MemberID
	Name    string
	DataDir string
	// PollEvery, if not 0, overrides how often the Watcher reads the StatefulSet. Only tests set it.
	PollEvery time.Duration
	StopTimes stoppolicy.StopDelays

	Node   *cluster.Node
	Stops  *stopcheck.Checker
	Logger *slog.Logger

	// Ready returns the answer of /readyz.
	Ready func() (string, error)
	// Left reports whether this member has left the cluster, or was removed from it.
	Left func() bool
	// EndKeepAlives makes each further response of the HTTP API close its connection.
	EndKeepAlives func()
	// StopServing drains the client connections, and then refuses new requests.
	StopServing func()
}
