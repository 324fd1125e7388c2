package backups

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// loggingVnode has a key log with one letter for each entry. A letter is also its change of the sum, and a space is a lost entry.
type loggingVnode struct {
	Vnodes
	log string
}

func (v loggingVnode) AskOwn(_ context.Context, _ ring.PartitionID, m replica.Message) (replica.Message, error) {
	n := int(m.(replica.ReadKeyLog).Range.From)
	if n >= len(v.log) || v.log[n] == ' ' {
		return replica.ReadKeyLogAnswer{}, nil
	}
	return replica.ReadKeyLogAnswer{Keys: []replica.Key{{Type: "t", Key: v.log[n : n+1]}}, Sum: uint64(v.log[n])}, nil
}

func TestTheKeyLogCountsOnlyIfItExplainsTheRoots(t *testing.T) {
	// The key c was written while the last piece was read.
	last := fmt.Appendf(nil, `{"begin":{"next":0,"sum":0},"end":{"next":1,"sum":%d}}`, 'c')
	for name, c := range map[string]struct {
		log  string
		now  keyLogCheckpoint
		want string
	}{
		"a whole log":                   {"cba", keyLogCheckpoint{3, 'c' ^ 'b' ^ 'a'}, "abc"},
		"a change without an entry":     {"cb", keyLogCheckpoint{2, 'c' ^ 'b' ^ 'a'}, "doubt"},
		"a wrong entry":                 {"cx", keyLogCheckpoint{2, 'c' ^ 'b'}, "doubt"},
		"lost entries that cancel out":  {"c  ", keyLogCheckpoint{3, 'c'}, "doubt"},
		"a store from before the piece": {"", keyLogCheckpoint{}, "doubt"},
		"that store, with other writes": {"ab", keyLogCheckpoint{2, 'a' ^ 'b'}, "doubt"},
	} {
		r := ownReplica{vnodes: loggingVnode{log: c.log}, pace: func(context.Context, int) error { return nil }}
		keys, err := r.changesSince(t.Context(), []string{"t"}, last, &partitionCheckpoint{Begin: c.now})
		got := ""
		for _, k := range keys {
			got += k.Key
		}
		if _, ok := errors.AsType[vault.UnknownChangesError](err); ok {
			got = "doubt"
		}
		if got != c.want {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, c.want)
		}
	}
}

// scriptedVnode answers with a fixed status, and fails its verification with a fixed error.
type scriptedVnode struct {
	Vnodes
	status    replica.StatusAnswer
	verifyErr error
}

func (v scriptedVnode) AskOwn(context.Context, ring.PartitionID, replica.Message) (replica.Message, error) {
	return v.status, nil
}

func (v scriptedVnode) VerifyRecords(context.Context, ring.PartitionID) error { return v.verifyErr }

func (scriptedVnode) CatchUp(context.Context, ring.PartitionID, []string) (uint64, error) {
	return 1, nil
}

// A full backup would leave out the keys that the disk has lost unnoticed.
func TestOnlyAFullBackupWaitsForAVerification(t *testing.T) {
	r := ownReplica{vnodes: scriptedVnode{verifyErr: errors.New("the disk fails")}}
	for _, isFull := range []bool{false, true} {
		if _, err := r.catchUp(t.Context(), nil, isFull); (err != nil) != isFull {
			t.Errorf("full is %v: got %v", isFull, err)
		}
	}
}

func TestAReplicaThatMayLackWritesIsNotBackedUp(t *testing.T) {
	for name, c := range map[string]struct {
		status    replica.StatusAnswer
		isRefused bool
	}{
		"it is unchanged":        {replica.StatusAnswer{Incarnation: 1}, false},
		"it is incomplete":       {replica.StatusAnswer{Incarnation: 1, Incomplete: true}, true},
		"it has lost data since": {replica.StatusAnswer{Incarnation: 2}, true},
	} {
		r := ownReplica{vnodes: scriptedVnode{status: c.status}}
		if _, err := r.status(t.Context(), 1); (err != nil) != c.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
