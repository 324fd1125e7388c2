// Package reading describes the state of one member at one moment. Metrics, alarms and the history
// are all computed from such readings, so they never disagree about what was measured.
package reading

import (
	"cmp"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/feature/topic"
	"github.com/ringd/ringd/internal/monitor/hot"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage/pebblestore"
	"github.com/ringd/ringd/vnode/executor"
)

// Reading is a snapshot of a member's state and measurements. Its counters are cumulative since the
// member started. A Reading is immutable once complete.
type Reading struct {
	Time   time.Time
	Uptime time.Duration
	Self   ring.MemberID
	// State is the cluster state. It is nil until the member is serving.
	State *state.State

	Requests    Requests
	Admission   Admission
	Limits      request.Load
	Connections []Connections
	Hot         hot.Spot
	Work        hot.Work
	Refusals    map[admission.Refusal]admission.RefusalCount
	Access      Access
	Process     Process
	// Events counts the events of each kind that has occurred. EventsDropped counts the events that
	// could not be written to the log.
	Events        map[*event.Kind]uint64
	EventsDropped uint64

	// The remaining fields are set only while the member is serving.

	Cluster cluster.Status
	// Voters are the members that vote in raft.
	Voters []ring.MemberID
	// Behind has the members whose raft logs are stuck, and for how long they have been.
	Behind map[ring.MemberID]time.Duration
	// Peers has the other members in the order of their names, except those that are permanently lost.
	Peers []Peer
	// Links holds the connection statistics for every member that this one has ever talked to.
	Links     []peer.Stats
	Clocks    clock.Verdict
	Upkeep    upkeep.Status
	Transfers Transfers
	Crowded   SiblingStats
	// RedisGarbageLag is for how long the collection of unused Redis pages has been unfinished.
	RedisGarbageLag time.Duration
	// StopWaitsFor says why a member in a pod has not stopped since SIGTERM. It is empty unless the member waits.
	StopWaitsFor string
	Pods         PodStatus
	// Collections is empty until the member has scanned its store.
	Collections Collections
	// TypeSizes estimates the bytes of each bucket type in the member's store. It is nil at first.
	TypeSizes map[string]int64
	// Quotas has the cluster's storage quotas, the fullest first.
	Quotas []Quota
	// Storage is always nil at a gateway.
	Storage *Storage
	// FeedReaders is the number of streams of change feeds.
	FeedReaders int
	Topics      topic.Stats
	// RedisCommands counts the commands at the Redis port by their names.
	RedisCommands map[string]uint64
	// UnderWay says how much of each memory limit is used by data in flight.
	UnderWay [memory.Kinds]memory.LimitUsage
	// Groups is the status of the change feeds' consumer groups. It is set only at the member that
	// monitors the groups.
	Groups []feed.GroupStatus
	// Services has an element for each of the member's services and each kind of problem.
	Services []ServiceProblems
	// Sites is the status of the replication links to other sites. One member collects it for the
	// whole cluster, and it is empty at all others.
	Sites []*ringdv1.SiteLink
	// StandbySites is the same at the member that would take over. It is for alarms, and not for
	// metrics or events, which would then count each link twice.
	StandbySites []*ringdv1.SiteLink
	SiteTraffic  []SiteTraffic
	// Backups is nil if the member knows of no scheduled backups.
	Backups *ringdv1.BackupStatus
}

// SiteTraffic counts what the member itself has exchanged with another site, for one bucket type.
type SiteTraffic struct {
	Site, Type                                       string
	SentKeys, ReceivedKeys, SentBytes, ReceivedBytes uint64
}

// Requests counts the requests of clients that the member has coordinated.
type Requests struct {
	Reads, Writes Histogram
	// Failed counts the requests that failed through the cluster's fault, unless their client had
	// cancelled them. Overloaded counts those that the owners refused because of overload. The
	// histograms Reads and Writes include both kinds.
	Failed, Overloaded uint64
}

// SiblingStats describes the keys with many siblings that requests have found, and that are not known to be resolved.
type SiblingStats struct {
	// Keys is the number of keys with too many siblings. Siblings is how many siblings the oldest of
	// these keys had when it was last read.
	Keys, Siblings int
}

// PodStatus is the status of a member's StatefulSet and volume, if it runs with --kubernetes.
type PodStatus struct {
	// Mismatch says how the members differ from the pods of the StatefulSet. It is empty if they don't.
	Mismatch string
	// Former lists the data directories that earlier members have left on this pod's volume.
	Former []datadir.FormerDir
}

// Collections describes the largest collections (keys with a common prefix) in the member's store.
type Collections struct {
	// Largest is sorted by decreasing size. It omits collections far below LimitBytes.
	Largest []Collection
	// LimitBytes is the setting --alarm-collection-size.
	LimitBytes int64
}

// Collection is the member's copy of the keys of a bucket that begin with Prefix.
type Collection struct {
	Type, Bucket, Prefix string
	Partition            ring.PartitionID
	// Bytes estimates the space that the copy takes on disk.
	Bytes int64
}

// Admission describes the member's admission control.
type Admission struct {
	admission.Load
	// SoftLimit is the result of admission.Gate.SoftLimit.
	SoftLimit int
	// Lag is the recent average time that work has waited in the vnodes' queues.
	Lag      time.Duration
	Verdicts [admission.Classes][admission.Verdicts]uint64
}

// Connections describes the connections of one kind at one listener.
type Connections struct {
	Listener, Kind string
	Open, Limit    int
	Refused        uint64
}

// Access describes logins and certificates.
type Access struct {
	Refused, AuditUnwritten uint64
	// Certificate says when the member's certificate or its CA expires. It is zero without TLS.
	Certificate certs.Expiry
	// TLSFilesProblem says why the member can't use its TLS files as they are now. It is empty if it can.
	TLSFilesProblem string
	// ExpiringClients has the users whose certificates are due for renewal, the first to expire first.
	ExpiringClients []certs.ExpiringClient
}

// Process describes the CPU time and the memory of the member's process.
type Process struct {
	Cores int
	CPU   time.Duration
	// ResidentBytes is 0 if it is unknown. LimitBytes is the setting --memory.
	ResidentBytes, LimitBytes int64
	// LiveHeapBytes is the live heap after the last garbage collection. HeapLimitBytes is the garbage
	// collector's memory limit.
	LiveHeapBytes, HeapLimitBytes int64
}

// Peer is what a member knows about another.
type Peer struct {
	ID   ring.MemberID
	Name string
	Link peer.Stats
	// Alive is true if gossip sees the peer.
	Alive bool
	// Silent is true if the peer did not answer the last probe. A peer is probed only while it is
	// connected but dead according to gossip.
	Silent bool
}

// Reachable reports whether requests can reach the peer. A connection alone does not prove that: a
// process that hangs keeps its connections open.
func (p Peer) Reachable() bool {
	if p.Link.Presumed {
		return true
	}
	return p.Link.Connected > 0 && (p.Alive || !p.Silent)
}

// Problem says why a peer is not reachable.
func (p Peer) Problem() string {
	if p.Link.Connected > 0 {
		return "it is connected, but does not answer"
	}
	if p.Link.Distant && !p.Alive && p.Link.Problem == "" {
		return "gossip does not see it"
	}
	return "there is no connection: " + Cause(cmp.Or(p.Link.Problem, "none was made yet"))
}

// Cause returns the text of an error as valid UTF-8. For a dial error, it strips gRPC's wrapping,
// and keeps only the cause.
func Cause(text string) string {
	if _, cause, ok := strings.Cut(text, "Error while dialing: "); ok {
		text, _, _ = strings.Cut(cause, `"`)
	}
	return strings.ToValidUTF8(text, "\uFFFD")
}

// Transfers describes the member's background work with other members.
type Transfers struct {
	Running []handoff.Progress
	// MovedBytes counts the bytes that the member has sent to new owners during rebalancing, including
	// transfers in progress.
	MovedBytes int64
	// MovesFailed counts the member's failed attempts to transfer a partition's replica to its new
	// owner.
	MovesFailed int64
	// HintsRefused counts the hints that were refused because of hint_bytes_max.
	HintsRefused int64
	// LastFailure says, for each kind, why the last transfer failed. A kind whose last transfer succeeded is missing.
	LastFailure map[handoff.Kind]string
}

// Storage describes the disk, the store and the vnodes.
type Storage struct {
	Disk      reports.Disk
	Store     pebblestore.Metrics
	Executors executor.Usage
	// Commits is a histogram of how long write batches have waited for the disk.
	Commits Histogram
	// MailboxRefusals counts the messages that were refused because a vnode's queue was full.
	MailboxRefusals int64
	CacheLimitBytes int64
}
