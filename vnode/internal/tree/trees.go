package tree

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/keylog"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// The names of the records that describe a vnode's trees as a whole.
const (
	hashesRecord     = "trees"
	sparseRecord     = "sparse"
	rootsRecord      = "roots"
	checkpointRecord = "checkpoint"
	cursorRecord     = "cursor"
)

// Config configures the Merkle trees. Its fields are documented in vnode.Config.
type Config struct {
	Leaves     uint32
	IndexedFor time.Duration
	// StaysDense is vnode.Config.KeepsDenseTrees.
	StaysDense bool
}

// ExecutorState is what the trees of one executor's vnodes share.
type ExecutorState struct {
	view   *view.View
	config Config
	// unsaved are the trees whose root hashes have changed in the open batch, and still have to be saved.
	unsaved []*Trees
	// encoded is the memory in which SaveRoots builds a record.
	encoded []byte
	// denseUntil is the earliest time at which another vnode may read all its tree entries in order
	// to make its trees sparse (see BecomeSparse). It spaces out these expensive reads.
	denseUntil time.Time
	// reading points to the Trees whose entries BecomeSparse is currently fetching from disk, or is
	// nil.
	reading *Trees
}

// NewExecutorState returns the state that the trees of one executor will share.
func NewExecutorState(v *view.View, config Config) *ExecutorState {
	return &ExecutorState{view: v, config: config}
}

// Trees are the Merkle trees of one vnode.
type Trees struct {
	group   *ExecutorState
	view    *view.View
	batch   *records.Batch
	history *history.History // read-only

	// hashes holds the leaf hashes. It is nil until a request needs one.
	hashes *leafHashes
	// areHashesSaved is true if the leaf hashes are saved on disk. A change to a tree must then either be
	// written to the key log, or delete the saved hashes.
	areHashesSaved bool
	// checkpoint is the key log's end position at the time the leaf hashes were saved. It is 0 if
	// hasCheckpoint is false.
	checkpoint    uint64
	hasCheckpoint bool
	log           *keylog.Log
	// skipsLog is true between SkipLog and ResumeLog.
	skipsLog bool
	cursor   replica.ScanCursor
	// isSeenSaved is true if a version vector was stored after the roots (see StoreRootsWithSeen).
	isSeenSaved bool
	// sparse is nil while the trees are dense, that is, while they store an entry for every key.
	sparse *sparseState
	// denseUntil is the earliest time for the next attempt to stop writing an entry for every key
	// (to make the trees sparse).
	denseUntil time.Time
}

// New returns the trees of the vnode that b and h belong to. Call LoadCursor, LoadHashes and then
// LoadRoots before anything else.
func (g *ExecutorState) New(b *records.Batch, h *history.History) *Trees {
	return &Trees{group: g, view: g.view, batch: b, history: h, log: keylog.New(b)}
}

// DataLossError is the error for Merkle trees that contradict the stored records, and have no per-key
// entries to show which keys are affected. The caller must clear the vnode's version vector, and
// then call Trees.Discard.
type DataLossError struct {
	// Detail describes the contradiction for an operator.
	Detail string
	// MayLackVotes says that whole records may be gone, including the Paxos votes for strict (linearizable) keys.
	MayLackVotes bool
	// Refusal is the error for the sender of the request. If it is nil, the request can go on.
	Refusal error
}

func (l *DataLossError) Error() string { return l.Detail }

// abortOnLoss returns err. If err is a DataLossError, it first sets DataLossError.Refusal, so that
// the requester aborts instead of retrying.
func (t *Trees) abortOnLoss(err error) error {
	if loss, ok := errors.AsType[*DataLossError](err); ok {
		loss.Refusal = t.errDoubted()
	}
	return err
}

// retryOnLoss is like abortOnLoss, but tells the requester to ask again.
func (t *Trees) retryOnLoss(err error) error {
	if loss, ok := errors.AsType[*DataLossError](err); ok {
		loss.Refusal = t.errScanning()
	}
	return err
}

// MissingRecords returns the DataLossError.Detail for n records that are gone.
func MissingRecords(n int64) string {
	return fmt.Sprintf("%d records are in the Merkle tree, but missing from the store", n)
}

// Drop removes the Merkle tree for the given class (all keys with the same n). The caller must have
// removed their objects.
func (t *Trees) Drop(class int) {
	t.batch.DeleteRange(storage.TreeRange(uint32(t.batch.ID), uint8(class), 0, t.leaves()))
	t.outdateSavedHashes()
	if t.hashes != nil {
		delete(t.hashes.byClass, class)
	}
	if sp := t.sparse; sp != nil {
		*sp.roots.of(class) = root{}
		sp.scan = nil
		t.TouchRoots()
	}
}

// Empty resets all trees. The caller has removed all objects and entries of the partition.
func (t *Trees) Empty() {
	t.clearLog()
	t.SaveCursor(replica.ScanCursor{})
	t.hashes = nil
	if t.sparse != nil {
		t.removeRoots()
		*t.sparse = sparseState{}
		t.hashes = t.newHashes()
	}
}

func (t *Trees) key(record string) []byte { return records.PartitionKey(t.batch.ID, record) }

// leaves returns the number of leaves in each tree.
func (t *Trees) leaves() uint32 {
	return cmp.Or(t.group.config.Leaves, replica.Leaves(t.view.Ring.Partitions()))
}

// Leaf returns the leaf of a key.
func (t *Trees) Leaf(k replica.Key) uint32 {
	leaf, _ := t.leafOf(k)
	return leaf
}

// leafOf returns the leaf of a key, and the hash of the key.
func (t *Trees) leafOf(k replica.Key) (leaf uint32, hash uint64) {
	hash = keyHash(k)
	return uint32(hash % uint64(t.leaves())), hash
}

func keyHash(k replica.Key) uint64 {
	var space [128]byte // no allocation for most keys
	return xxhash.Sum64(records.AppendDataKey(space[:0], 0, k))
}

// checkRange returns an error if r is empty, or reaches beyond the last leaf. The error names the given request field.
func (t *Trees) checkRange(field string, r replica.LeafRange) error {
	if r.To > t.leaves() || r.From >= r.To {
		return replica.Invalid(field, "invalid leaf range %d to %d: a partition has %d leaves",
			r.From, r.To, t.leaves())
	}
	return nil
}
