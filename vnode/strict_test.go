package vnode_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

var strictKey = keyNamed("strict/k")

// newStrictOwner returns the bench of an owner in a cluster with the strict bucket type "strict".
func newStrictOwner(t *testing.T, owners ...ring.MemberID) *bench {
	b := newCluster(t, owners...)
	b.config.BucketTypes["strict"] = replica.NewStrictBucketType("strict", len(owners))
	b.install()
	return b
}

// proposal returns a write of strictKey. An empty value makes it a deletion.
func proposal(value string) replica.Propose {
	return replica.Propose{Write: replica.Write{Key: strictKey, Value: []byte(value), Delete: value == ""}}
}

// lead has the vnode apply a write. If it has to campaign, it wins.
func (b *bench) lead(m replica.Propose) replica.Proposed {
	b.t.Helper()
	a := b.do(m)
	if campaign, ok := a.(replica.Campaign); ok {
		m.Won = campaign
		a = b.do(m)
	}
	return a.(replica.Proposed)
}

// acceptOf returns the Accept for a write that the owner of the first slot has made.
func acceptOf(t *testing.T, value string) replica.Accept {
	return replica.Accept{Key: strictKey, Object: newStrictOwner(t, self, other, third).lead(proposal(value)).Object}
}

func TestPromisesAndVotesOutlastACrash(t *testing.T) {
	b, accept := newStrictOwner(t, other, self, third), acceptOf(t, largeValue)
	b.answers(accept, replica.Accepted{})
	b.crash()
	b.equal("vote", b.do(get("strict/k")).(replica.ReadAnswer).Voted, true)
	promised, err := causal.DecodeObject(b.do(replica.Prepare{Key: strictKey, Ballot: 1 << 30}).(replica.Promise).Object)
	b.equal("the value in the promise", []any{values(promised), err}, []any{"[" + largeValue + "]", nil})
	b.crash()
	b.answers(accept, replica.Outbid{Promised: 1 << 30})
	b.answers(replica.Prepare{Key: strictKey, Ballot: 1 << 29}, replica.Outbid{Promised: 1 << 30})
	b.refuses(replica.KindInvalid, replica.Accept{Key: strictKey, Object: replicated("k", "v", foreign(1)).Object})
}

// A repeated Prepare or Accept writes nothing, but has to wait for the sync of the first.
func TestRepeatedPromiseAndVoteWaitForTheSync(t *testing.T) {
	for _, m := range []replica.Message{replica.Prepare{Key: strictKey, Ballot: 1 << 30}, acceptOf(t, "v")} {
		b := newStrictOwner(t, other, self, third)
		b.step(b.address(m))
		b.equal("answers before the sync", len(b.step(b.address(m))), 0)
		b.equal("answers after it", len(b.sync()["r"]), 2)
	}
}

// The vnode has missed the write of the value, and learns of it in its campaign.
func TestWithoutTheTimeAPatchRevivesNothing(t *testing.T) {
	writer, expiring := newStrictOwner(t, self, other, third), proposal("{}")
	expiring.Write.Expiry = writer.now.Add(time.Minute).UnixMilli()
	missed, err := causal.DecodeObject(writer.lead(expiring).Object)
	writer.equal("the error of decoding", err, nil)

	b, patch := newStrictOwner(t, other, self, third), proposal(`{"field":1}`)
	b.now = b.now.Add(time.Hour)
	b.step(vnode.Clock{IsUnknown: true, Doubt: b.now.Sub(time.UnixMilli(1))})
	patch.Write.Patch = &replica.Patch{ValueBytesMax: 100}
	patch.Won, patch.Latest = b.wantCampaign(patch), missed
	b.refuses(replica.KindUnavailable, patch)
}

func TestLeaderCampaignsAgainAfterAStart(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	b.lead(proposal("a"))
	last := b.lead(proposal(largeValue))
	b.noticed(vnode.NoticeCampaign, 1)
	b.crash()
	confirmed := b.lead(replica.Propose{Write: replica.Write{Key: strictKey, Confirm: true}})
	b.equal("in a later term", confirmed.Ballot > register.TermEnd(last.Ballot), true)
	b.shows(get("strict/k"), "["+largeValue+"]")
	b.equal("records of values", len(b.valueRecords("strict/k")), 1)
}

func TestStrictKeysOnAFullDisk(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	b.lead(proposal("a"))
	confirm := replica.Propose{Write: replica.Write{Key: strictKey, Confirm: true}}
	b.step(vnode.Room{Level: vnode.RoomNone})
	b.refuses(replica.KindOverloaded, proposal("b"), proposal(""))
	b.lead(confirm) // the leader writes nothing for it
	b.crash()
	b.step(vnode.Room{Level: vnode.RoomReserve})
	b.lead(confirm)
	b.refuses(replica.KindOverloaded, proposal("b"))
	b.lead(proposal(""))
}

func TestOnlyTheClustersOwnValuesUseTheReserve(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	for _, name := range []string{replica.OwnType, replica.RedisType} {
		b.config.BucketTypes[name] = replica.NewStrictBucketType(name, 3)
	}
	b.install()
	count := replica.MirrorCountKey("strict", "west")
	for _, c := range []struct {
		key         replica.Key
		contentType string
		isTaken     bool
	}{
		{strictKey, replica.RemainderType, false},
		{keyNamed("redis/k"), replica.RemainderType, true},
		{keyNamed("feed-groups/k"), replica.RemainderType, true},
		{count, "", true},
		{replica.Key{Type: count.Type, Bucket: count.Bucket, Key: "strict/feed/tag/readers"}, "", false},
	} {
		put := replica.Propose{Write: replica.Write{Key: c.key, Value: []byte("v"), ContentType: c.contentType}}
		b.step(vnode.Room{Level: vnode.RoomEnough})
		b.lead(put)
		b.step(vnode.Room{Level: vnode.RoomReserve})
		if c.isTaken {
			b.lead(put)
		} else {
			b.refuses(replica.KindOverloaded, put)
		}
	}
}

func TestRebuiltOwnerVotesOnceTheRebuildIsFinished(t *testing.T) {
	b := newStrictOwner(t, other, third, fourth)
	votes := []replica.Message{proposal("v"), acceptOf(t, "v"), replica.Prepare{Key: strictKey, Ballot: 1 << 30}}
	b.assign(0, self, 5)
	b.plan(replica.Move{Number: 5, From: other, To: self, Rebuild: true, Sources: replica.AllSources})
	b.do(replica.TakeSlot{Move: 5})
	b.exchanged(nil, third, fourth)
	b.refuses(replica.KindNotOwner, votes...)
	b.config.Moves = nil
	b.install()
	for _, m := range votes {
		b.do(m)
	}
}

// With five owners, three others have every chosen state. But the fourth may count on a promise that was lost.
func TestEmptiedOwnerVotesOnceItWasComparedWithAllOthers(t *testing.T) {
	fifth, prepare := ring.MemberID{15: 5}, replica.Prepare{Key: strictKey, Ballot: 1 << 30}
	b := newStrictOwner(t, self, other, third, fourth, fifth)
	b.lose()
	b.exchanged(nil, other, third, fourth)
	b.refuses(replica.KindUnavailable, prepare, proposal("v"), get("strict/k"))
	b.exchanged(nil, fifth)
	b.do(prepare)

	// A removed owner may have got further votes since the comparisons before its removal.
	b.lose()
	b.exchanged(nil, other, third, fourth)
	sixth := ring.MemberID{15: 6}
	b.assign(4, sixth, 7)
	b.exchanged(nil, sixth)
	b.refuses(replica.KindUnavailable, prepare)
	b.answers(replica.LossStatus{}, replica.LossAnswer{Loss: replica.LossMending})
	b.exchanged(nil, other, third, fourth)
	b.do(prepare)
}

// The sweep has to come back for a deletion that lists exactly-once writes. Until then, the key stays in the Merkle tree, so
// that an emptied owner gets the list back.
func TestDeletionWithExactlyOnceWritesIsKept(t *testing.T) {
	b, deletion := newStrictOwner(t, self, other, third), proposal("")
	deletion.Write.Once, deletion.Write.Request = true, causal.NewRequestID(b.now, [10]byte{})
	end := register.TermEnd(b.lead(deletion).Ballot)
	b.exchanged(causal.Ballots{Accepted: end, Promised: end}.Vector(3), other, third)
	b.equal("kept, trees", []int{b.reap().Kept, len(b.status().Roots)}, []int{1, 1})
	b.equal("to be swept", b.do(replica.Expired{By: b.now.Add(2 * window), Limit: 9}).(replica.ExpiredAnswer).Keys, []replica.Key{strictKey})
}

func (b *bench) seenBallots() causal.Ballots { return causal.BallotsOf(b.status().Seen, 3) }

func TestDeletedStrictKeyIsForgotten(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	old := b.lead(proposal("old"))
	end := register.TermEnd(b.lead(proposal("")).Ballot)
	closed, merged := causal.Ballots{Promised: end}, causal.Ballots{Accepted: end, Promised: end}
	for _, step := range []struct {
		with   ring.MemberID
		seen   causal.Ballots
		want   causal.Ballots
		reaped int
	}{
		{other, causal.Ballots{}, closed, 0},
		{other, closed, closed, 0},
		{third, closed, merged, 0},
		{third, merged, merged, 0},
		{other, merged, merged, 1},
	} {
		b.exchanged(step.seen.Vector(3), step.with)
		a := b.reap()
		b.equal("reaped, stuck, seen", []any{a.Reaped, a.Stuck, b.seenBallots()}, []any{step.reaped, 0, step.want})
	}
	b.crash()
	b.answers(replica.Accept{Key: strictKey, Object: old.Object}, replica.Outbid{Promised: end})
	b.do(replica.Transfer{Items: []replica.Item{{Key: strictKey, Object: old.Object}}})
	b.shows(get("strict/k"), "none")
	b.equal("the next version is higher", b.lead(proposal("new")).Version > end, true)
}

func TestTermsAreClosedRarely(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	b.lead(proposal(""))
	b.reap()
	first := b.seenBallots()
	second := register.TermEnd(b.lead(proposal("")).Ballot)
	b.reap()
	b.equal("closed at once", b.seenBallots(), first)
	b.now = b.now.Add(window / 8)
	b.reap()
	b.equal("closed later", b.seenBallots().Promised, second)
}

// A vnode that loses one record keeps the terms that it has closed. If it loses them, or a register that it can't
// restore, it waits for the other owners.
func TestDamageLosesNoPromise(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	b.lead(proposal(""))
	b.reap()
	closed := b.seenBallots()
	b.do(set("k", "v"))
	b.corrupt(diskKey(keyNamed("k")))
	b.do(replica.Restore{Key: keyNamed("k")})
	b.crash()
	b.equal("closed terms", b.seenBallots(), closed)

	b.tamper(func(changes *storage.Batch) { changes.Delete(diskKey(strictKey)) })
	b.do(replica.CheckHashes{Class: 3, Range: replica.LeafRange{To: b.leaves}})
	b.refuses(replica.KindUnavailable, proposal("v"))
	b.exchanged(nil, other, third)

	b.corrupt(metaKey("seen"))
	b.crash()
	b.refuses(replica.KindUnavailable, proposal("v"))
}
