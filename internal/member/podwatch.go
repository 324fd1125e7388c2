package member

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/datadir"
	"github.com/ringd/ringd/internal/kube"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/ring"
)

const (
	// podsEvery is how often a member in a pod reads its StatefulSet.
	podsEvery = 5 * time.Second
	// podReaders is about how many members read it in that time. In larger clusters, all but the leader read less often.
	podReaders = 10
)

// podWatch is the part of a member that compares the members with the pods of its StatefulSet. It has the members removed
// that a smaller StatefulSet has left behind.
type podWatch struct {
	*foundation
	last atomic.Pointer[podLook]
}

// podLook is what podWatch has found at one time.
type podLook struct {
	set kube.StatefulSet
	// err says why set is unknown.
	err error
	// stays says, for each member that was left behind, why it is not removed yet.
	stays  map[ring.MemberID]error
	former []datadir.FormerDir
}

// watch runs until the member stops.
func (w *podWatch) watch() {
	if w.config.pod == nil {
		return
	}
	for round := 0; ; round++ {
		if round%(1+len(w.node.State().Members)/podReaders) == 0 || w.node.Status().IsLeader {
			w.look()
		}
		if !clock.Sleep(w.ctx, cmp.Or(w.config.podsEvery, podsEvery)) {
			return
		}
	}
}

func (w *podWatch) look() {
	look := &podLook{stays: make(map[ring.MemberID]error), former: datadir.FormerDirs(w.config.DataDir)}
	look.set, look.err = w.config.pod.StatefulSet(w.ctx)
	for _, m := range leftBehind(w.node.State(), w.config.pod.Set, look.set, w.node.Alive()) {
		look.stays[m.ID] = w.node.GiveUp(m)
	}
	w.last.Store(look)
}

// leftBehind returns the members that are down, and whose pods the StatefulSet with a name will not start again. A
// StatefulSet without replicas leaves none behind: it only stops the cluster.
func leftBehind(s *state.State, name string, set kube.StatefulSet, alive map[ring.MemberID]bool) (all []state.Member) {
	for _, m := range slices.SortedFunc(maps.Values(s.Members), func(a, b state.Member) int { return cmp.Compare(a.Name, b.Name) }) {
		of, ordinal, _ := kube.SplitName(m.Name)
		if of == name && set.Replicas > 0 && !set.HasPlace(ordinal) && m.Role == state.RoleStorage && !m.Gone && !alive[m.ID] {
			all = append(all, m)
		}
	}
	return all
}

// read returns the findings of the last look, for the members as they are now.
func (w *podWatch) read() reading.Pods {
	look := w.last.Load()
	if look == nil {
		return reading.Pods{}
	}
	return reading.Pods{Mismatch: look.mismatch(w.node.State(), w.config.pod.Set, w.node.Alive()), Former: look.former}
}

// mismatch says how the members differ from the pods of the StatefulSet with a name. It is empty if they don't.
func (look *podLook) mismatch(s *state.State, name string, alive map[ring.MemberID]bool) string {
	if look.err != nil {
		return fmt.Sprintf("the members can't be compared with the pods: %v", look.err)
	}
	placed := make(map[string]bool)
	for _, m := range s.Members {
		placed[m.Name] = m.Placed && !m.Gone
	}
	var found []string
	if missing := slices.DeleteFunc(podNames(name, look.set), func(pod string) bool { return placed[pod] }); len(missing) > 0 {
		const namedMax = 5
		if more := len(missing) - namedMax; more > 0 {
			missing = append(missing[:namedMax], fmt.Sprintf("and %d more", more))
		}
		found = append(found, "the StatefulSet wants pods that have not joined: "+strings.Join(missing, ", "))
	}
	for _, m := range leftBehind(s, name, look.set, alive) {
		text := fmt.Sprintf("member %s is down, and the StatefulSet has no place for it", m.Name)
		if why := look.stays[m.ID]; why != nil {
			text += ": " + why.Error()
		}
		found = append(found, text)
	}
	return strings.Join(found, "; ")
}
