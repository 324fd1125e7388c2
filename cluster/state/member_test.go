package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// TestMemberLimits checks each field of a new member at its limit and just beyond.
func TestMemberLimits(t *testing.T) {
	text := func(n int) string { return strings.Repeat("x", n) }
	for field, c := range map[string]struct {
		least, most int
		set         func(*Member, int)
	}{
		"name":         {1, 64, func(m *Member, n int) { m.Name = text(n) }},
		"grpc":         {1, 160, func(m *Member, n int) { m.GRPC = text(n) }},
		"gossip":       {0, 160, func(m *Member, n int) { m.Gossip = text(n) }},
		"http":         {0, 160, func(m *Member, n int) { m.HTTP = text(n) }},
		"zone":         {0, 64, func(m *Member, n int) { m.Zone = text(n) }},
		"weight":       {1, 1000, func(m *Member, n int) { m.Weight = n }},
		"capabilities": {0, 1024, func(m *Member, n int) { m.Capabilities = Capabilities(text(n)) }},
		"role":         {1, 2, func(m *Member, n int) { m.Role = []Role{"", RoleStorage, RoleGateway, "other"}[n] }},
		"id":           {1, 255, func(m *Member, n int) { m.ID = ring.MemberID{0: byte(n)} }},
	} {
		for n, want := range map[int]string{c.least - 1: field, c.least: "", c.most: "", c.most + 1: field} {
			if n < 0 {
				continue
			}
			joins := add(2)
			c.set(&joins.AddMember.Member, n)
			_, err := firstState(t).Apply(joins)
			wantField(t, fmt.Sprint(field, " ", n), err, want)
		}
	}
}

// TestNewMemberClaimsNothing checks that a joining member can't set the fields that the cluster decides.
func TestNewMemberClaimsNothing(t *testing.T) {
	m := someMember(2)
	m.Starts, m.Nonce, m.Placed, m.Leaving, m.Gone = 3, "n", true, true, true
	if got := mustApply(t, firstState(t), Command{AddMember: &AddMember{m}}).Members[m.ID]; got != someMember(2) {
		t.Errorf("the new member is %+v", got)
	}
}

// TestStartUpdatesTheMember checks that a start, new or repeated, updates all fields, except for the zone and
// weight of a placed member.
func TestStartUpdatesTheMember(t *testing.T) {
	fresh := ownedState(t, 4)
	for _, n := range []byte{1, 4} {
		for _, s := range []*State{fresh, mustApply(t, fresh, start(n, 0, "n"))} {
			c := StartMember{ID: memberID(n), Nonce: "n", GRPC: "a:1", Gossip: "a:2", HTTP: "a:3", Zone: "z", Weight: 7, WireVersion: 9, Capabilities: "c"}
			want := s.Members[c.ID]
			want.Starts, want.Nonce, want.WireVersion, want.Capabilities = 1, "n", 9, "c"
			want.GRPC, want.Gossip, want.HTTP = "a:1", "a:2", "a:3"
			if n == 4 {
				want.Zone, want.Weight = "z", 7
			}
			if next := mustApply(t, s, Command{StartMember: &c}); next.Members[c.ID] != want || next.Revision != s.Revision {
				t.Errorf("got %+v at revision %d, want %+v at %d", next.Members[c.ID], next.Revision, want, s.Revision)
			}
			c.GRPC = ""
			_, err := s.Apply(Command{StartMember: &c})
			wantField(t, "a start without an address", err, "grpc")
		}
	}
}

// TestMemberStatus checks what each stage of a member's life allows.
func TestMemberStatus(t *testing.T) {
	s := mustApply(t, joined(t, 7), add(8), addGateway(9), change(1, Change{Remove: true}), change(5, Change{Leave: true}), change(6, Change{Leave: true}))
	s = mustApply(t, s, movesOf(s, false, all(s, 0, 1, 4)...), remove(6), remove(7))
	type status struct {
		stores, candidate bool
		out               string
	}
	for n, want := range map[byte]status{
		1: {out: "removed"}, 2: {stores: true, candidate: true}, 5: {}, 6: {out: "left"}, 7: {out: "removed"}, 8: {stores: true}, 9: {},
	} {
		id := memberID(n)
		got := status{stores: s.Members[id].StoresForOthers(), candidate: slices.ContainsFunc(s.Candidates(), func(m ring.Member) bool { return m.ID == id })}
		if e, ok := errors.AsType[*replica.Error](s.CheckNotOut(id)); ok {
			got.out = e.Field
		}
		if got != want || s.IsOut(id) != (want.out != "") {
			t.Errorf("member %d: %+v, want %+v", n, got, want)
		}
		if err := mustRecover(t, s, 2).CheckKept(id); err != nil {
			t.Errorf("member %d: %v", n, err)
		}
	}
	if next := mustApply(t, s, remove(5)); len(next.Left) != 2 || len(next.Removed) != 3 || len(s.Left) != 1 || len(s.Removed) != 2 {
		t.Errorf("left: %v, then %v; removed: %v, then %v", s.Left, next.Left, s.Removed, next.Removed)
	}
}

// TestMembersOfAMoveStay checks that a member without a slot can't be removed while a move names it.
func TestMembersOfAMoveStay(t *testing.T) {
	s := joined(t, 5)
	s = mustApply(t, s, movesOf(s, false, move(7, 0, 1, 4), move(7, 0, 4, 5)))
	for _, n := range []byte{4, 5} {
		_, err := s.Apply(remove(n))
		mustSay(t, err, "leave first")
	}
}
