package entity

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func memberID(name byte) ring.MemberID { return ring.MemberID{name} }

// placementOf returns the placement at member a, which runs own. Each partition has the owners c and b, in that order. A
// member is given as its letter and its capabilities, and is gone if the letter is a capital.
func placementOf(t *testing.T, own []*Definition, members ...string) *Placement {
	r, err := ring.New(ring.Config{Partitions: 64, Replicas: 2})
	if err == nil {
		r, err = r.WithSlots(ring.Epoch{Generation: 1, Number: 1}, slices.Repeat([][]ring.MemberID{{memberID('c'), memberID('b')}}, 64))
	}
	if err != nil {
		t.Fatal(err)
	}
	agreed := &state.State{Ring: r, Members: make(map[ring.MemberID]state.Member)}
	for _, m := range members {
		name := strings.ToLower(m[:1])
		agreed.Members[memberID(name[0])] = state.Member{Name: name, Gone: name != m[:1], Capabilities: state.Capabilities(m[2:])}
	}
	return NewPlacement(agreed, memberID('a'), own)
}

// orderOf returns the letters of the members for a call, or the error. The members in down are down.
func orderOf(pl *Placement, call replica.Call, down string) (order string) {
	_, members, err := pl.Members(call, func(id ring.MemberID) bool { return !strings.Contains(down, string(id[:1])) })
	if err != nil {
		return fmt.Sprintf("%v: %v", replica.KindOf(err), err)
	}
	for _, id := range members {
		order += string(id[:1])
	}
	return order
}

func TestWhichMembersRunAService(t *testing.T) {
	own := []*Definition{{Name: "s", BucketType: "t"}}
	for _, c := range []struct {
		own           []*Definition
		members       []string
		down, outcome string
	}{
		{own, []string{"a ", "b service:s:t", "c service:s:t,shed"}, "", "cba"},
		{own, []string{"a ", "b service:s:t", "c service:s:t"}, "c", "cba"},
		{nil, []string{"a service:s:t", "b service:s:t", "c service:other:t"}, "", "b"},
		{nil, []string{"b service:s:t", "C service:s:t"}, "", "b"},
		{nil, []string{"b service:s:t", "c service:s:u"}, "c", "b"},
		{nil, []string{"b service:s:t", "c service:s:u"}, "b", "c"},
		{nil, []string{"b service:s:t", "c service:s:u"}, "", "internal error: members"},
		{nil, []string{"b service:s:t", "c service:s:t"}, "bc", `unavailable: no member that runs service "s" can be reached: b, c`},
		{nil, []string{"b service:x:t,service:y:"}, "", `invalid: service: no member runs a service "s"; the cluster has: x, y`},
	} {
		pl := placementOf(t, c.own, c.members...)
		(&world{t: t}).is(orderOf(pl, replica.Call{Service: "s", Key: "k"}, c.down), c.outcome)
		if pl.IsEmpty() {
			t.Errorf("%q run no service", c.members)
		}
	}
	if !placementOf(t, nil, "b shed").IsEmpty() {
		t.Error("a member without services runs one")
	}
}

func TestMembersThatOwnNothingShareThePartitions(t *testing.T) {
	pl := placementOf(t, nil, "d service:other:u,service:s:t", "e service:s:t")
	first := make(map[byte]int)
	for i := range 64 {
		call := replica.Call{Service: "s", Key: fmt.Sprint(i)}
		p, _, _ := pl.Members(call, func(ring.MemberID) bool { return true })
		order := orderOf(pl, replica.Call{Service: "s", Target: replica.TargetPartition, Partition: uint32(p)}, "")
		if p != pl.Agreed.Ring.Partition("t", "s", call.Key) || orderOf(pl, call, "") != order {
			t.Errorf("key %d goes to partition %d, at %s", i, p, orderOf(pl, call, ""))
		}
		if first[order[0]]++; orderOf(pl, replica.Call{Service: "other", Target: replica.TargetPartition, Partition: uint32(p)}, "") != "d" {
			t.Error("two services have the same members")
		}
	}
	if first['d'] < 16 || first['e'] < 16 {
		t.Errorf("the members are the first for %v keys", first)
	}
}

// Each letter is what a member does with the call.
func TestACallGoesToTheFirstMemberThatTakesIt(t *testing.T) {
	refusals := map[byte]error{
		'n': ErrNotRunning, 'm': replica.Invalid("method", "there is none"), 'b': replica.Invalid("body", "is wrong"),
		'u': replica.Errorf(replica.KindUnavailable, "not now"),
	}
	pl := placementOf(t, nil)
	for members, want := range map[string]string{
		"AB": "A", "nA": "A", "mA": "A", "mnmA": "A", "bA": "invalid: body", "uA": "unavailable: not now", "mu": "unavailable: not now",
		"mm": "invalid: method", "nn": "unavailable: no member accepted",
		"mn": "unavailable: method: there is none; but a member that can't be asked", "nm": "unavailable: method",
	} {
		var ids []ring.MemberID
		for _, m := range []byte(members) {
			ids = append(ids, memberID(m))
		}
		answer, err := pl.Try(ids, func(id ring.MemberID) (replica.CallAnswer, error) {
			return replica.CallAnswer{Body: id[:1]}, refusals[id[0]]
		})
		if err != nil {
			answer.Body = fmt.Appendf(nil, "%v: %v", replica.KindOf(err), err)
		}
		(&world{t: t}).is(string(answer.Body), want)
	}
}
