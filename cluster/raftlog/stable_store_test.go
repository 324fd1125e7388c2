package raftlog

import (
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
)

// memory is a store whose writes fail after a given number of them.
type memory struct {
	raft.StableStore
	values map[string]string
	writes int
}

func (m *memory) Set(key, value []byte) error {
	if m.writes == 0 {
		return errors.New("input/output error")
	}
	m.writes--
	m.values[string(key)] = string(value)
	return nil
}

func (m *memory) SetUint64(key []byte, value uint64) error { return m.Set(key, fmt.Append(nil, value)) }

// TestVoteIsWhole: if writing a vote is interrupted, the disk has either no vote of the new term, or the new
// vote. Otherwise raft would give the vote of the new term to the candidate of an earlier one.
func TestVoteIsWhole(t *testing.T) {
	t.Parallel()
	for writes := range 3 {
		store := &memory{values: map[string]string{"LastVoteTerm": "3", "LastVoteCand": "before"}, writes: writes}
		var told error
		terms := &stableStore{StableStore: store, failed: func(err error) { told = err }}
		terms.running.Store(true)
		var voting sync.WaitGroup
		voting.Go(func() { // as raft does
			if terms.SetUint64([]byte("LastVoteTerm"), 4) == nil {
				_ = terms.Set([]byte("LastVoteCand"), []byte("now"))
			}
		})
		voting.Wait()
		term, candidate := store.values["LastVoteTerm"], store.values["LastVoteCand"]
		if term == "4" && candidate != "now" || writes == 2 && term != "4" {
			t.Errorf("after %d writes there is a vote for %q in term %s", writes, candidate, term)
		}
		if (told != nil) != (writes < 2) {
			t.Errorf("after %d writes the member is told %v", writes, told)
		}
	}
}

// broken is a store that can't be written.
type broken struct{ raft.StableStore }

func (broken) SetUint64([]byte, uint64) error { return errors.New("input/output error") }

// TestTermsThatCantBeWritten: if a term can't be written, the member learns of it, and raft does not. Raft
// would panic.
func TestTermsThatCantBeWritten(t *testing.T) {
	told := make(chan error, 1)
	store := &stableStore{StableStore: broken{}, failed: func(err error) { told <- err }}
	if err := store.SetUint64([]byte("CurrentTerm"), 1); err == nil {
		t.Error("who starts raft is not told")
	}
	store.running.Store(true)
	var running sync.WaitGroup
	running.Go(func() {
		_ = store.SetUint64([]byte("CurrentTerm"), 2)
		t.Error("raft is told, and would panic")
	})
	running.Wait()
	select {
	case <-told:
	default:
		t.Error("the member is not told")
	}
}
