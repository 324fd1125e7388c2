package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// Keys of the stable store. The first three are defined by the raft library.
var (
	keyTerm          = []byte("CurrentTerm")
	keyVoteTerm      = []byte("LastVoteTerm")
	keyVoteCandidate = []byte("LastVoteCand")
	keyAbstains      = []byte("RingdAbstains")
	keyDiscards      = []byte("RingdDiscards") // see datadir.LogSummary.Discards
)

// errAbstains is the reason why a member that has lost its log does not vote.
var errAbstains = errors.New("this member lost its raft log, and can't vote until it has caught up")

// stableStore keeps raft's term and vote on disk. If a write fails, it passes the error to a
// callback that shuts the member down, and stops the calling goroutine with runtime.Goexit. Raft
// itself would carry on after a failed write of a vote, and panic after a failed write of a term.
type stableStore struct {
	raft.StableStore
	failed func(error)
	// running is false while raft is being started, and true once raft's own goroutines call this
	// store.
	running atomic.Bool
	// voteTerm buffers the term of a vote until raft passes the vote's candidate to the method Set.
	// Only raft's main goroutine uses it.
	voteTerm uint64
	// abstains is true while the member must not vote, because it has lost its raft log.
	abstains atomic.Bool
}

// openStableStore wraps store, and reads from it whether the member may vote.
func openStableStore(store raft.StableStore, failed func(error)) (*stableStore, error) {
	t := &stableStore{StableStore: store, failed: failed}
	abstains, err := store.GetUint64(keyAbstains)
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return nil, err
	}
	t.abstains.Store(abstains != 0)
	return t, nil
}

// mayVote reports whether the member votes.
func (t *stableStore) mayVote() bool { return !t.abstains.Load() }

// abstain records on disk whether the member abstains from voting.
func (t *stableStore) abstain(abstains bool) error {
	value := uint64(0)
	if abstains {
		value = 1
	}
	if err := t.StableStore.SetUint64(keyAbstains, value); err != nil {
		return err
	}
	t.abstains.Store(abstains)
	return nil
}

// SetUint64 implements raft.StableStore.
func (t *stableStore) SetUint64(key []byte, value uint64) error {
	if !bytes.Equal(key, keyVoteTerm) {
		return t.written(key, t.StableStore.SetUint64(key, value))
	}
	if t.abstains.Load() {
		return errAbstains
	}
	t.voteTerm = value
	return nil
}

// Set implements raft.StableStore. It stores a vote's candidate before the vote's term, although
// raft passes the term first. In raft's order, a crash between the writes would pair the new term
// with an earlier candidate, and raft would vote for that candidate without checking its log. In
// this order, a crash leaves a vote in a past term, which can't elect anybody.
func (t *stableStore) Set(key, value []byte) error {
	err := t.StableStore.Set(key, value)
	if err == nil && bytes.Equal(key, keyVoteCandidate) {
		err = t.StableStore.SetUint64(keyVoteTerm, t.voteTerm)
	}
	return t.written(key, err)
}

func (t *stableStore) written(key []byte, err error) error {
	if err != nil && t.running.Load() {
		t.failed(fmt.Errorf("the disk could not be written: the log's %s could not be saved: %w", key, err))
		runtime.Goexit()
	}
	return err
}
