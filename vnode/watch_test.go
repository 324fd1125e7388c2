package vnode_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
)

// foreignStep is proposedStep for a transaction whose primary is another key.
func foreignStep(kind replica.StepKind) replica.Propose {
	m := proposedStep(kind, replica.Proposed{})
	m.Write.Step.Transaction.Primary = testKey("primary")
	return m
}

func watchRound(n int) replica.WatchTransactions { return replica.WatchTransactions{ID: 1, Round: n} }

func TestAWatchReportsTransactionsOverSeveralKeys(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	var none replica.WatchTransactionsAnswer
	reported := replica.WatchTransactionsAnswer{Keys: []replica.Key{strictKey}}
	b.lead(foreignStep(replica.StepLock))
	b.answers(watchRound(0), none)
	b.answers(watchRound(1), reported)
	b.answers(watchRound(2), reported)
	b.lead(foreignStep(replica.StepRelease))
	b.answers(watchRound(3), reported)
	b.answers(watchRound(3), reported) // the first answer was lost
	b.lead(proposal("plain"))
	locked := b.lead(proposedStep(replica.StepLock, replica.Proposed{}))
	b.answers(watchRound(4), none)
	commit := proposedStep(replica.StepCommit, locked)
	commit.Write.Step.Others = []replica.Lock{{Key: testKey("other"), Ticket: 1}}
	b.lead(commit)
	b.lead(proposedStep(replica.StepForget, locked))
	b.answers(watchRound(5), reported)
	b.answers(watchRound(6), none)
}

func TestAWatchThatMayHaveMissedKeysRefuses(t *testing.T) {
	for name, fault := range map[string]func(*bench){
		"crash": func(b *bench) { b.crash() },
		"later round": func(b *bench) {
			b.do(watchRound(1))
			b.do(watchRound(2))
		},
		"end": func(b *bench) { b.do(replica.WatchTransactions{ID: 1, Ends: true}) },
		"later watches": func(b *bench) {
			for id := range uint64(4) {
				b.do(replica.WatchTransactions{ID: 2 + id})
			}
		},
		"too many keys": func(b *bench) {
			for i := range 130 {
				lock := foreignStep(replica.StepLock)
				lock.Write.Key.Key = fmt.Sprint(i, strings.Repeat("k", 32<<10))
				b.lead(lock)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newStrictOwner(t, self, other, third)
			b.do(watchRound(0))
			fault(b)
			b.refuses(replica.KindPrecondition, watchRound(1))
			if name == "too many keys" {
				b.refuses(replica.KindPrecondition, watchRound(2))
				return
			}
			b.do(watchRound(0))
			b.answers(watchRound(1), replica.WatchTransactionsAnswer{})
		})
	}
}
