package vnode_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/storage"
)

func (b *bench) shareStrict(sharing replica.Sharing) {
	t := b.config.BucketTypes["strict"]
	t.Sharing = sharing
	b.config.BucketTypes["strict"] = t
	b.install()
}

func copyOf(value string, since causal.Ballot) replica.Propose {
	m := proposal(value)
	m.Write.Mirrored = &replica.Mirrored{UnchangedSince: since}
	return m
}

func TestCopyIsRefusedAfterAForgottenDeletion(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	b.shareStrict(replica.Sharing{ID: 1, HomeElsewhere: true})
	confirm := replica.Propose{Write: replica.Write{Key: strictKey, Confirm: true}}
	placeholder := b.lead(confirm).Ballot
	end := register.TermEnd(b.lead(copyOf("", placeholder)).Ballot)
	b.exchanged(causal.Ballots{Accepted: end, Promised: end}.Vector(3), other, third)
	b.equal("reaped", b.reap().Reaped, 1)
	b.equal("the late copy is refused", b.lead(copyOf("late", placeholder)).Refusal != nil, true)
	b.lead(copyOf("new", b.lead(confirm).Ballot))
	b.shows(get("strict/k"), "[new]")
}

func TestOwnerRefusesLeadersThatMissedAMoveOfTheHome(t *testing.T) {
	b := newStrictOwner(t, other, self, third)
	votes := []replica.Message{acceptOf(t, "v"), replica.Prepare{Key: strictKey, Ballot: 1 << 30}}
	later := b.config.Ring.Epoch()
	later.Number++
	b.shareStrict(replica.Sharing{ID: 1, HomeMovedIn: later})
	b.refuses(replica.KindUnavailable, votes...)
	b.shareStrict(replica.Sharing{ID: 1, HomeMovedIn: b.config.Ring.Epoch()})
	b.answers(votes[0], replica.Accepted{})
}

// A mirror would take the key for deleted, or pass for complete without it.
func TestOnlyOwnerOfASharedTypeWaitsAfterDamage(t *testing.T) {
	for _, sharing := range []replica.Sharing{{}, {ID: 1}} {
		b := newStrictOwner(t, self)
		b.shareStrict(sharing)
		key := proposal("v").Write.Key
		b.tamper(func(changes *storage.Batch) { changes.Set(diskKey(key), []byte("damaged")) })
		b.restart()
		b.do(replica.Restore{Key: key})
		b.equal("incomplete", b.status().Incomplete, sharing.ID != 0)
		b.do(replica.AcceptLoss{})
		b.equal("incomplete after the loss is accepted", b.status().Incomplete, false)
	}
}
