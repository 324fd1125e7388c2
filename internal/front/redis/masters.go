package redis

import (
	"slices"
	"sync"
	"time"
)

const (
	// mastersEvery is how often a member rechecks which member its Sentinel port reports as the master.
	// It also checks on every Sentinel query.
	mastersEvery = 250 * time.Millisecond
	// askedNamesMax is how many master names from clients' Sentinel queries are remembered. A failover
	// is announced under each of them, and under masterNames.
	askedNamesMax = 64
)

// MasterCandidate is a member that Sentinel could name as the master.
type MasterCandidate struct {
	ID string
	// Address is the address of the member's Redis data port.
	Address string
}

// A masterTracker tracks which member Sentinel reports as the master. It is safe for concurrent
// use.
type masterTracker struct {
	config *Config

	mu struct {
		sync.Mutex
		latest *candidateView
		// asked holds the names by which clients have recently asked for the master, the latest one last.
		asked []string
	}
}

// A candidateView is a snapshot of the members that Sentinel could report as the master. The first
// one is the current master. The list is empty until this member first becomes ready.
type candidateView struct {
	candidates []MasterCandidate
	// outdated is closed when there is a later view.
	outdated chan struct{}
}

func (v *candidateView) master() MasterCandidate {
	if len(v.candidates) == 0 {
		return MasterCandidate{}
	}
	return v.candidates[0]
}

func (m *masterTracker) init(config *Config) {
	m.config = config
	m.mu.latest = &candidateView{outdated: make(chan struct{})}
}

// refresh updates the list of master candidates, and reports whether this member is ready. A member
// that is not ready keeps its old list, because during a network partition it would consider all
// other members dead.
func (m *masterTracker) refresh() (isReady bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	candidates := m.config.Candidates()
	if m.config.Ready() != nil {
		return false
	}
	if len(candidates) == 0 { // this member is ready but not listed yet, so it names itself
		self := m.config.Describe()
		candidates = []MasterCandidate{{self.ID, self.Address}}
	}
	if !slices.Equal(candidates, m.mu.latest.candidates) {
		close(m.mu.latest.outdated)
		m.mu.latest = &candidateView{candidates, make(chan struct{})}
	}
	return true
}

func (m *masterTracker) latest() *candidateView {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.latest
}

func (m *masterTracker) recordName(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	asked := append(slices.DeleteFunc(m.mu.asked, func(other string) bool { return other == name }), name)
	m.mu.asked = asked[max(0, len(asked)-askedNamesMax):]
}

// names returns the names under which clients may know the master.
func (m *masterTracker) names() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	names := slices.Concat(masterNames, m.mu.asked)
	slices.Sort(names)
	return slices.Compact(names)
}
