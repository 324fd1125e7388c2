package pods

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/member/kube"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/ring"
)

const (
	// pollEvery is how often a member in a pod reads its StatefulSet.
	pollEvery = 5 * time.Second
	// podReaders is roughly how many members read the StatefulSet in each interval. In larger clusters,
	// all members but the leader skip intervals.
	podReaders = 10
)

// Watcher compares the cluster's members with the pods of the StatefulSet. It requests the removal
// of members whose pods were deleted by a scale-down.
type Watcher struct {
	config Config
	last   atomic.Pointer[pollResult]
}

// pollResult is the result of one comparison of the members with the StatefulSet.
type pollResult struct {
	set kube.StatefulSet
	// err is the error from reading the StatefulSet.
	err error
	// stays maps each member whose pod was removed by a scale-down to the reason why it can't be
	// removed from the cluster yet.
	stays  map[ring.MemberID]error
	former []datadir.FormerDir
}

// NewWatcher returns a watcher that does nothing until Run is called.
func NewWatcher(config Config) *Watcher { return &Watcher{config: config} }

// Run polls the StatefulSet until ctx ends. Outside a pod, it returns immediately.
func (w *Watcher) Run(ctx context.Context) {
	if w.config.Pod == nil {
		return
	}
	for round := 0; ; round++ {
		if round%(1+len(w.config.Node.State().Members)/podReaders) == 0 || w.config.Node.Status().IsLeader {
			w.poll(ctx)
		}
		if !clock.Sleep(ctx, cmp.Or(w.config.PollEvery, pollEvery)) {
			return
		}
	}
}

func (w *Watcher) poll(ctx context.Context) {
	result := &pollResult{stays: make(map[ring.MemberID]error), former: datadir.FormerDirs(w.config.DataDir)}
	result.set, result.err = w.config.Pod.StatefulSet(ctx)
	for _, m := range orphanedMembers(w.config.Node.State(), w.config.Pod.Set, result.set, w.config.Node.Alive()) {
		result.stays[m.ID] = w.config.Node.GiveUp(m)
	}
	w.last.Store(result)
}

// orphanedMembers returns the members that are down, and whose pods the named StatefulSet will not
// restart. It returns none if the StatefulSet is scaled to zero, because that only stops the
// cluster.
func orphanedMembers(
	s *state.State, name string, set kube.StatefulSet, alive map[ring.MemberID]bool,
) (all []state.Member) {
	for _, m := range slices.SortedFunc(maps.Values(s.Members), func(a, b state.Member) int {
		return cmp.Compare(a.Name, b.Name)
	}) {
		of, ordinal, _ := kube.SplitName(m.OwnName())
		isScaledAway := of == name && set.Replicas > 0 && !set.HasPlace(ordinal)
		if isScaledAway && m.Role == state.RoleStorage && !m.Gone && !alive[m.ID] {
			all = append(all, m)
		}
	}
	return all
}

// Read compares the current members with the StatefulSet as it was last polled, for the monitor.
func (w *Watcher) Read() reading.PodStatus {
	result := w.last.Load()
	if result == nil {
		return reading.PodStatus{}
	}
	return reading.PodStatus{
		Mismatch: result.mismatch(w.config.Node.State(), w.config.Pod.Set, w.config.Node.Alive()),
		Former:   result.former,
	}
}

// mismatch describes how the members differ from the pods of the named StatefulSet. It returns ""
// if they match.
func (result *pollResult) mismatch(s *state.State, name string, alive map[ring.MemberID]bool) string {
	if result.err != nil {
		return fmt.Sprintf("the members can't be compared with the pods: %v", result.err)
	}
	placed := make(map[string]bool)
	for _, m := range s.Members {
		if m.Placed && !m.Gone {
			placed[m.OwnName()] = true
		}
	}
	var found []string
	missing := slices.DeleteFunc(podNames(name, result.set), func(pod string) bool { return placed[pod] })
	if len(missing) > 0 {
		const namedMax = 5
		if more := len(missing) - namedMax; more > 0 {
			missing = append(missing[:namedMax], fmt.Sprintf("and %d more", more))
		}
		found = append(found, "the StatefulSet wants pods that have not joined: "+strings.Join(missing, ", "))
	}
	for _, m := range orphanedMembers(s, name, result.set, alive) {
		text := fmt.Sprintf("member %s is down, and the StatefulSet has no place for it", m.Name)
		if why := result.stays[m.ID]; why != nil {
			text += ": " + why.Error()
		}
		found = append(found, text)
	}
	return strings.Join(found, "; ")
}
