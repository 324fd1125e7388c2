package member

import (
	"cmp"
	"math"
	"os"
	"runtime"
	runtimemetrics "runtime/metrics"
	"slices"
	"syscall"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/ring"
)

// read returns a snapshot of the member's state, for its monitor. It may be called from the moment
// when the member accepts connections. It waits neither for the disk nor for another member.
func (m *Member) read() *reading.Reading {
	r := &reading.Reading{
		Time:          clock.Now(),
		Uptime:        time.Since(m.began),
		Self:          m.dir.ID(),
		Requests:      m.metrics.CountRequests(),
		Admission:     m.admitter.Read(),
		Refusals:      m.admitter.Pacer().Refusals(),
		Limits:        m.core.Load(),
		Connections:   m.conns.Read(),
		Access:        m.access.Read(),
		Process:       m.readProcess(),
		FeedReaders:   m.core.FeedReaders(),
		Groups:        m.groups.Groups(),
		Topics:        m.topics.Hub().Stats(),
		RedisCommands: m.servers.Redis().Commands(),
		UnderWay:      m.limits.Use(),
	}
	if !m.serving.Load() {
		return r
	}
	r.State = m.node.State()
	r.Cluster = m.node.Status()
	r.Voters = m.node.Voters()
	r.Behind = m.node.Behind()
	r.Clocks = m.node.Clocks()
	r.Services = m.services.Problems()
	r.Links = m.peers.Stats()
	r.Upkeep = m.maintenance.Status()
	r.RedisGarbageLag = m.redisKeys.store.GarbageLag()
	r.Transfers = m.maintenance.ReadTransfers()
	r.Peers = peersOf(r, m.node.Alive())
	r.Crowded = m.crowded.Read()
	r.StopWaitsFor = m.terminator.WaitReason()
	links, isFirstCollector := m.sites.Status()
	if isFirstCollector {
		r.Sites = links
	} else {
		r.StandbySites = links
	}
	r.Backups = m.backups.Status()
	r.Pods = m.pods.Read()
	r.Quotas = m.quotas.Read()
	for _, traffic := range m.sites.Traffic() {
		r.SiteTraffic = append(r.SiteTraffic, reading.SiteTraffic(traffic))
	}
	if !m.isGateway() {
		r.Storage = m.data.Read()
		r.Collections = m.large.Read()
		r.TypeSizes = m.data.TypeSizes()
	}
	return r
}

func peersOf(r *reading.Reading, alive map[ring.MemberID]bool) []reading.Peer {
	peers := make([]reading.Peer, 0, len(r.State.Members))
	for id, other := range r.State.Members {
		if id == r.Self || other.Gone {
			continue
		}
		p := reading.Peer{ID: id, Name: other.Name, Alive: alive[id]}
		i, ok := slices.BinarySearchFunc(r.Links, id, func(l peer.Stats, id ring.MemberID) int {
			return l.Peer.Compare(id)
		})
		if ok {
			p.Link = r.Links[i]
		}
		peers = append(peers, p)
	}
	slices.SortFunc(peers, func(a, b reading.Peer) int { return cmp.Compare(a.Name, b.Name) })
	return peers
}

func (m *Member) readProcess() reading.Process {
	resident, _ := memory.Resident(os.Getpid()) // 0 without /proc
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for wrong arguments
	heap := []runtimemetrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	runtimemetrics.Read(heap)
	p := reading.Process{
		Cores: runtime.GOMAXPROCS(0), CPU: time.Duration(usage.Utime.Nano() + usage.Stime.Nano()),
		ResidentBytes: int64(resident), LimitBytes: m.memory.Total,
		LiveHeapBytes: int64(heap[0].Value.Uint64()), HeapLimitBytes: int64(heap[1].Value.Uint64()),
	}
	if p.HeapLimitBytes == math.MaxInt64 { // the garbage collector has no memory limit
		p.HeapLimitBytes = m.memory.Heap
	}
	return p
}
