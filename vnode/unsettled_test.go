package vnode_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode"
)

// proposedStep returns a step of one transaction at strictKey. A lock stages a value.
func proposedStep(kind replica.StepKind, locked replica.Proposed) replica.Propose {
	m := proposal("staged")
	m.Write.Step = &replica.Step{Kind: kind, Transaction: replica.Transaction{ID: 1, Primary: strictKey}, Stages: true, Ticket: locked.Version}
	return m
}

// A locked key is listed once it is old, or of unknown age. It does not expire meanwhile.
func TestUnsettledKeys(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	question, listed := replica.Unsettled{For: time.Second, Limit: 9}, replica.UnsettledAnswer{Keys: []replica.Key{strictKey}}
	expiring := proposal("old")
	expiring.Write.Expiry = b.now.Add(time.Second).UnixMilli()
	b.lead(expiring)
	b.answers(question, replica.UnsettledAnswer{IsClear: true})
	b.lead(proposedStep(replica.StepLock, replica.Proposed{}))
	b.answers(question, replica.UnsettledAnswer{})
	b.now = b.now.Add(2 * time.Second)
	b.answers(question, listed)
	b.answers(replica.Expired{Limit: 9}, replica.ExpiredAnswer{})
	b.crash()
	b.answers(replica.Unsettled{For: time.Hour, Limit: 1}, replica.UnsettledAnswer{Keys: listed.Keys, Next: strictKey})
	b.answers(replica.Unsettled{After: strictKey, Limit: 1}, replica.UnsettledAnswer{})
	b.lead(proposedStep(replica.StepRelease, replica.Proposed{}))
	b.answers(question, replica.UnsettledAnswer{IsClear: true})
	b.equal("expired after the release", b.do(replica.Expired{Limit: 9}).(replica.ExpiredAnswer).Keys, listed.Keys)
}

// A disk that has taken a staged value takes its commit from the reserve.
func TestTransactionOnAFullDisk(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	b.lead(proposal("old"))
	locked := b.lead(proposedStep(replica.StepLock, replica.Proposed{}))
	b.step(vnode.Room{Level: vnode.RoomReserve})
	commit := proposedStep(replica.StepCommit, locked)
	commit.Write.Step.Others = []replica.Lock{{Key: testKey("other"), Ticket: 1}}
	b.equal("the version of the commit", b.lead(commit).Version, locked.Version)
	b.lead(proposedStep(replica.StepForget, locked))
	next := proposedStep(replica.StepLock, replica.Proposed{})
	next.Write.Request[0]++
	b.refuses(replica.KindOverloaded, next)
}
