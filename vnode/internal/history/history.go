package history

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// Config configures a History. Its fields are documented in vnode.Config.
type Config struct {
	StartCount uint64
	Proven     bool
	Random     func() uint64
	MaxSkew    time.Duration
}

// ExecutorState is the state shared by the histories of one executor.
type ExecutorState struct {
	view   *view.View
	config Config
	// unsaved are the histories whose actors have issued dots in the open batch.
	unsaved []*History
	usage   SeenUsage
}

// NewExecutorState returns the state that the histories of one executor will share.
func NewExecutorState(v *view.View, config Config) *ExecutorState {
	return &ExecutorState{view: v, config: config}
}

// VnodeRole is the role in which a vnode has merged a write: owner or fallback. Each role has its own
// version vector and actors.
type VnodeRole uint8

const (
	// Owner is the role in which the vnode stores objects as one of their replicas.
	Owner VnodeRole = iota
	// Fallback is the role in which the vnode coordinates writes for unreachable owners, and keeps them as hints.
	Fallback
)

// VnodeRoles lists both roles of a vnode.
var VnodeRoles = [...]VnodeRole{Owner, Fallback}

// History records which writes one vnode has merged, and issues its dots and timestamps.
type History struct {
	// OnSave is called whenever the open batch stores a version vector.
	OnSave func()

	executor *ExecutorState
	view     *view.View
	batch    *records.Batch

	sides [len(VnodeRoles)]roleHistory
	// isUnsaved is set while the history is in ExecutorState.unsaved.
	isUnsaved bool
	// clock is the last timestamp that the vnode gave to a write.
	clock causal.HLC
	// imported covers the writes of other sites that the vnode has merged (see Known). It never
	// reaches the disk before those writes, and it is emptied when data is lost.
	imported replica.Imports
	// closedUpTo is the cutoff time for exactly-once requests (see ClosedUpTo). Invariant: it never
	// decreases, and it is on disk before another member learns it.
	closedUpTo time.Time
	// peers has what each other owner reported in its last anti-entropy session with this vnode.
	peers map[ring.MemberID]PeerReport
}

// roleHistory holds the actors and the seen vector for one role (owner or fallback).
type roleHistory struct {
	actors []actor // by class
	// seen is the version vector of the writes merged in this role. It leaves out the vnode's
	// present actors, whose counters are stored separately. Invariant: it never reaches the disk
	// before the writes that it covers, and it is emptied when data is lost.
	seen causal.Vector
	// all caches the result of the method merged. It is nil if that result has to be computed again.
	all causal.Vector
	// pasts holds earlier states of keys with long causal contexts (see ShortenContext). It is used
	// only in the Owner role.
	pasts map[replica.Key]pastKeyState
	// recent is the set of actors created or loaded since the vnode started. It is used only in the
	// Fallback role.
	recent map[causal.Actor]bool
}

// New returns the empty history of the vnode that b belongs to. To continue a stored history, call
// LoadSeen, LoadImported, LoadClosed and LoadActor, in this order.
func (g *ExecutorState) New(b *records.Batch) *History {
	return &History{OnSave: func() {}, executor: g, view: g.view, batch: b, peers: make(map[ring.MemberID]PeerReport)}
}

// The names under which a history is stored. Each array has one name for the owner's role and one for the fallback's.
var (
	seenRecords  = [...]string{Owner: "seen", Fallback: "lent"}
	actorRecords = [...]string{Owner: "actor.", Fallback: "lent."} // followed by the class
)

const importedRecord, closedRecord = "imported", "closed"

func (h *History) key(record string) []byte { return records.PartitionKey(h.batch.ID, record) }
