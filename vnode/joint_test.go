package vnode_test

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// jointKeys are strictKey, in the bench's partition, and a key of a partition that another executor runs
// if there are two.
var jointKeys = []replica.JointState{
	{Key: strictKey, Partition: partition},
	{Key: keyNamed("strict/second"), Partition: partition + 1},
}

func newJointOwner(t *testing.T, owners ...ring.MemberID) *bench {
	b := newStrictOwner(t, owners...)
	b.config.HasJointWrites = true
	b.install()
	return b
}

func newJointCoordinator(t *testing.T) *bench { return newJointOwner(t, self, other, third) }

func newAcceptor(t *testing.T) *bench { return newJointOwner(t, other, self, third) }

// putting returns the joint write that gives the keys a value.
func putting(value string, keys ...replica.JointState) replica.BeginJoint {
	t := &replica.Transact{ID: causal.RequestID{1}}
	for _, k := range keys {
		t.Operations = append(t.Operations, replica.Operation{Write: replica.Write{Key: k.Key, Value: []byte(value)}})
	}
	return replica.BeginJoint{
		Keys:         keys,
		Transactions: []replica.JointTransaction{{Transact: t, Primary: keys[0].Key}},
		Others:       [2]ring.MemberID{other, third},
	}
}

func (b *bench) begin(m replica.BeginJoint) replica.PendingJoint {
	b.t.Helper()
	return b.do(m).(replica.JointBegun).Pending
}

func committing(p replica.PendingJoint) replica.EndJoint {
	return replica.EndJoint{ID: p.ID, States: p.Offers[0], HasVote: true}
}

// offerOf returns another coordinator's offer of a value for jointKeys.
func offerOf(t *testing.T, value string) replica.JointOffer {
	return replica.JointOffer{States: newJointCoordinator(t).begin(putting(value, jointKeys...)).Offers[0]}
}

// answered sends messages, syncs, and returns the names of all requests that are answered meanwhile.
func (b *bench) answered(messages map[string]replica.Message) []string {
	answers := make(map[string][]replica.Message)
	for _, name := range slices.Sorted(maps.Keys(messages)) {
		r := b.address(messages[name])
		r.Reply = name
		maps.Copy(answers, b.step(r))
	}
	for len(b.open) > 0 {
		maps.Copy(answers, b.sync())
	}
	return slices.Sorted(maps.Keys(answers))
}

// jointValues returns the values of jointKeys.
func (b *bench) jointValues() (found string) {
	for _, k := range jointKeys {
		r := b.address(replica.Read{Key: k.Key, Full: true})
		r.Envelope.Partition = k.Partition
		answer := b.step(r)["r"][0]
		if len(answer.(replica.ReadAnswer).Object) == 0 {
			found += "[]"
		} else {
			found += values(object(b.t, answer))
		}
	}
	return found
}

// restartWithJoints restarts the executor after a crash, as a member does, and returns the pending records.
func (b *bench) restartWithJoints() []replica.PendingJoint {
	b.disk = b.disk.Crash(0)
	var err error
	b.config.Joints, err = vnode.LoadJoints(b.disk, self, b.config.Installed)
	noError(b.t, err)
	b.disk.Sync()
	b.crash()
	// The member is not ready for the effects of a store before it says so.
	b.install()
	b.equal("batches and notices of the first step", len(b.open)+len(b.notices), 0)
	b.step(vnode.ResumeJoints{})
	b.answered(nil)
	return b.config.Joints.Pending
}

func (b *bench) hasNoJoints() {
	b.t.Helper()
	records, _ := b.records(storage.JointsRange().Lower, storage.JointsRange().Upper)
	b.equal("holds and records", []int{b.machine.Holds(), len(records)}, []int{0, 0})
}

func TestRequestsWaitOnlyForTheHoldsThatConcernThem(t *testing.T) {
	b := newJointCoordinator(t)
	pending := b.begin(putting(largeValue, jointKeys...))
	b.equal("answered while held", b.answered(map[string]replica.Message{
		"read":        get("strict/k"),
		"prepare":     replica.Prepare{Key: strictKey, Ballot: 1},
		"list":        replica.List{Type: "strict", Bucket: "b"},
		"watch":       watchRound(0),
		"other key":   get("strict/other"),
		"other type":  replica.List{Type: "default", Bucket: "b"},
		"own revoker": replica.Prepare{Key: strictKey, Ballot: 1, Revokes: true},
	}), []string{"other key", "other type", "own revoker"})
	b.equal("answered at the end", b.answered(map[string]replica.Message{"end": committing(pending)}),
		[]string{"end", "list", "prepare", "read", "watch"})
	b.equal("values", b.jointValues(), fmt.Sprintf("[%s][%[1]s]", largeValue))
	b.hasNoJoints()
}

// A session vouches for all of a partition, so it must meet no hold, not even one that came after it.
func TestASessionIsNotOvertakenByLaterHolds(t *testing.T) {
	b := newJointCoordinator(t)
	first := b.begin(putting("first", jointKeys[0]))
	later := putting("later", replica.JointState{Key: keyNamed("strict/later"), Partition: partition})
	b.equal("answered", b.answered(map[string]replica.Message{"1 session": replica.BeginSession{}, "2 joint": later}), []string{})
	b.equal("answered at the end", b.answered(map[string]replica.Message{"end": committing(first)}),
		[]string{"1 session", "2 joint", "end"})
}

func TestALongHoldSendsReadsToOtherOwners(t *testing.T) {
	b := newJointCoordinator(t)
	b.begin(putting("v", jointKeys...))
	b.answered(map[string]replica.Message{"early": get("strict/k"), "session": replica.Status{}})
	b.now = b.now.Add(time.Second)
	b.equal("answered", b.answered(map[string]replica.Message{"late": get("strict/k")}), []string{"early", "late", "session"})
	b.refuses(replica.KindUnavailable, get("strict/k"), replica.Status{}, putting("again", jointKeys[0]))
	b.begin(putting("v", replica.JointState{Key: keyNamed("strict/unrelated"), Partition: partition}))
}

func TestAnOfferIsAcceptedWhollyOrNotAtAll(t *testing.T) {
	offer := offerOf(t, "v")
	b := newAcceptor(t)
	later := b.address(replica.Prepare{Key: jointKeys[1].Key, Ballot: 1 << 40})
	later.Envelope.Partition = jointKeys[1].Partition
	b.step(later)
	b.sync()
	b.refuses(replica.KindAborted, offer)
	b.equal("values after a refusal", b.jointValues(), "[][]")
	b.hasNoJoints()

	b = newAcceptor(t)
	b.answers(offer, replica.Accepted{})
	b.crash()
	b.equal("values after a crash", b.jointValues(), "[v][v]")
	b.hasNoJoints()
}

func TestAnOfferThatASessionHasOvertakenIsRefused(t *testing.T) {
	b := newAcceptor(t)
	offer := b.address(offerOf(t, "v"))
	offer.Arrived = b.now
	b.now = b.now.Add(time.Millisecond)
	b.do(sentBy{other, replica.BeginSession{}})
	if _, isRefused := b.step(offer)["r"][0].(replica.Failure); !isRefused {
		t.Error("the offer was accepted")
	}
	offer.Arrived = b.now
	b.step(offer)
	b.equal("a later offer", b.sync()["r"], []replica.Message{replica.Accepted{}})
}

func TestAPendingRecordKeepsItsKeysHeldAfterACrash(t *testing.T) {
	b := newJointCoordinator(t)
	begun := b.begin(putting("v", jointKeys...))
	found := b.restartWithJoints()
	b.equal("the pending record", found, []replica.PendingJoint{begun})
	b.equal("answered", b.answered(map[string]replica.Message{"read": get("strict/k")}), []string{})
	b.answered(map[string]replica.Message{"end": replica.EndJoint{ID: found[0].ID, States: jointKeys}})
	b.equal("values after an abort", b.jointValues(), "[][]")
	b.hasNoJoints()
}

func TestARestartFinishesADecidedRecordWithOtherExecutors(t *testing.T) {
	b := newJointCoordinator(t)
	pending := b.begin(putting("v", jointKeys...))
	b.config.Index, b.config.Of = 1, 2
	b.restartWithJoints()
	b.do(committing(pending)) // the other executor never gets its key
	b.config.Index, b.config.Of = 0, 1
	b.equal("pending records", len(b.restartWithJoints()), 0)
	b.equal("values", b.jointValues(), "[v][v]")
	b.hasNoJoints()
}

func TestACorruptRecordMakesTheVnodesIncomplete(t *testing.T) {
	b := newJointCoordinator(t)
	b.corrupt(storage.JointKey(b.begin(putting("v", jointKeys...)).ID))
	b.restartWithJoints()
	b.hasNoJoints()
	b.refuses(replica.KindUnavailable, get("strict/other"))
}

func TestAnIncompleteOwnerKeepsTheRevocation(t *testing.T) {
	b := newAcceptor(t)
	b.tamper(func(changes *storage.Batch) { noError(t, vnode.LoseJoints(changes, b.disk, self, b.config.Installed)) })
	b.crash()
	offer := replica.JointOffer{States: offerOf(t, "v").States[:1]}
	b.refuses(replica.KindUnavailable, offer, replica.Prepare{Key: strictKey, Ballot: 1 << 40})
	b.equal("lacks data", b.do(replica.Prepare{Key: strictKey, Ballot: 1 << 40, Revokes: true}).(replica.Promise).LacksData, true)
	b.exchanged(nil, other, third)
	b.refuses(replica.KindAborted, offer)
}

func TestAFullDiskRefusesAnOfferButNotItsRevocation(t *testing.T) {
	b := newAcceptor(t)
	offer := offerOf(t, "v")
	b.step(vnode.Room{Level: vnode.RoomNone})
	b.refuses(replica.ReasonDiskFull.Errorf("").Kind, offer)
	_ = b.do(replica.Prepare{Key: strictKey, Ballot: 1 << 40, Revokes: true}).(replica.Promise)
	b.step(vnode.Room{Level: vnode.RoomEnough})
	b.refuses(replica.KindAborted, offer)
}

func TestAWatchReportsJointWrites(t *testing.T) {
	offer := offerOf(t, "v")
	merge := replica.Transfer{Items: []replica.Item{{Key: strictKey, Object: offer.States[0].Object}}}
	for name, messages := range map[string][]replica.Message{
		"accepted": {watchRound(0), offer},
		"merged":   {watchRound(0), merge},
	} {
		b := newAcceptor(t)
		for _, m := range messages {
			b.do(m)
		}
		b.equal(name, b.do(watchRound(1)), replica.WatchTransactionsAnswer{Keys: []replica.Key{strictKey}})
		b.equal(name+", next round", b.do(watchRound(2)), replica.WatchTransactionsAnswer{})
	}
}

func TestReadsOfChosenStatesWriteNothing(t *testing.T) {
	b := newJointCoordinator(t)
	reading := putting("", jointKeys[0])
	reading.Transactions[0].Operations[0].IsGet = true
	b.lead(proposal("plain")) // proposed, and perhaps never chosen
	pending := b.begin(reading)
	b.do(committing(pending))

	begun := b.do(reading).(replica.JointBegun)
	b.equal("offers, unchanged keys and value",
		[]any{len(begun.Pending.Offers), len(begun.Unchanged), string(begun.Results[0].States[0].Value)}, []any{0, 1, "plain"})
	b.hasNoJoints()
}

func TestTheStoredFormOfAJointRecord(t *testing.T) {
	const want = "01" + "0000000000000007" + "0101" + "03000201" + "02" +
		"0103067374726963740162016b100101fffffffffffff1030100631f1875" +
		"0103067374726963740162016b100101fffffffffffff1030100631f1875" + "9e306c88"
	b := newJointCoordinator(t)
	state := causal.Object{Context: causal.Ballots{Promised: 1}.Vector(3)}
	offer := []replica.JointState{{Key: strictKey, Partition: partition, Object: causal.AppendObject(nil, state)}}
	pending := replica.PendingJoint{ID: 7, Epoch: epoch, Slots: [][3]uint8{{0, 2, 1}}, Offers: [][]replica.JointState{offer, offer}}
	b.do(pending)
	record, err := b.disk.Get([]byte("mjoint/\x00\x00\x00\x00\x00\x00\x00\x07"))
	noError(t, err)
	b.equal("the record", hex.EncodeToString(record), want)
	b.equal("read back", b.restartWithJoints(), []replica.PendingJoint{pending})
}
