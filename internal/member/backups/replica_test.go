package backups

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/ringd/ringd/internal/backup/vault"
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
