package quorum_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

type healthyPeers struct{ noRoomAt time.Time }

func (p *healthyPeers) SetNoRoomAt(t time.Time) { p.noRoomAt = t }

func (p *healthyPeers) NoRoomAt() time.Time { return p.noRoomAt }

func (*healthyPeers) Up(ring.MemberID) bool { return true }

func (*healthyPeers) Latency(time.Time, ring.MemberID) (mean, p95 time.Duration) { return 0, 0 }

func (*healthyPeers) CoordinatorHealth(time.Time, ring.MemberID, []ring.MemberID, bool) liveness.Health {
	return liveness.Healthy
}

var jointKeys = []replica.Key{{Type: "default", Bucket: "b", Key: "x"}, {Type: "default", Bucket: "b", Key: "y"}}

const jointBase causal.Ballot = 1 << 20

// beginJointWrite returns a joint write that c coordinates, and whose keys c's vnodes are about to hold.
func beginJointWrite(t *testing.T) (*driver, quorum.JointView, []replica.JointState) {
	owned := ownedBy(t, "a", "b", "c")
	v := quorum.JointView{
		Self:     idOf("c"),
		Latest:   func() *state.State { return owned },
		Peers:    new(healthyPeers),
		Deadline: start.Add(time.Minute),
	}
	plan, ok := v.Plan(start, jointKeys)
	wantSame(t, "has a plan", ok, true)
	d := drive(t, quorum.NewJointWrite(v, plan, make([]replica.JointTransaction, 1)))
	states := d.sent("c").(replica.BeginJoint).Keys
	for i := range states {
		states[i].Base = jointBase
		states[i].Object = causal.AppendObject(nil, acceptedAt(jointBase+1))
	}
	return d, v, states
}

func acceptedAt(b causal.Ballot) causal.Object {
	s := causal.Sibling{Dot: b.Dot(3), State: &causal.State{Version: b, Voted: true}}
	return causal.Object{Context: causal.Ballots{Accepted: b}.Vector(3), Siblings: []causal.Sibling{s}}
}

func TestAJointReadIsConfirmedForEachKey(t *testing.T) {
	for second, isConfirmed := range map[causal.Ballot]bool{jointBase: true, jointBase + 1: false} {
		d, _, states := beginJointWrite(t)
		d.answer("c", replica.JointBegun{Results: []*replica.TransactAnswer{{}}, Unchanged: states})
		d.answerAt(0, replica.ReadAnswer{Context: acceptedAt(jointBase).Context})
		wantSame(t, "has a result after one key", d.result != nil, false)
		d.answerAt(0, replica.ReadAnswer{Context: acceptedAt(second).Context})
		wantSame(t, "has a result after both", d.result != nil, isConfirmed)
		if !isConfirmed {
			wantSame(t, "must offer", d.sent("c").(replica.BeginJoint).MustOffer, true)
		}
	}
}

func TestJointWritesPauseWhileNoAcceptorHasRoom(t *testing.T) {
	full := replica.Failure{Err: replica.ReasonDiskFull.Errorf("nearly full")}
	for name, c := range map[string]struct {
		b, a   replica.Message
		pauses bool
	}{
		"both are full":         {full, full, true},
		"the other is silent":   {full, nil, true},
		"the other has room":    {full, replica.Accepted{}, false},
		"both have been outbid": {refused(replica.KindAborted), refused(replica.KindAborted), false},
	} {
		d, v, states := beginJointWrite(t)
		pending := replica.PendingJoint{
			Epoch:  nextEpoch,
			Slots:  [][causal.JointOwners]uint8{{0, 1, 2}, {0, 1, 2}},
			Offers: [][]replica.JointState{states},
		}
		d.answer("c", replica.JointBegun{Pending: pending})
		d.answer("b", c.b)
		d.answer("a", c.a)
		_, hasPlan := v.Plan(d.now, jointKeys)
		wantSame(t, name+": pauses", !hasPlan, c.pauses)
		_, hasPlan = v.Plan(d.now.Add(time.Second), jointKeys)
		wantSame(t, name+": has a plan a second later", hasPlan, true)
	}
}
