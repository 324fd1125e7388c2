package state

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// TestGolden pins the bytes of format 3 of the state, and of format 1 of commands, which are on the disks and
// in the logs of clusters. A change of them needs a new format, and a reader of this one.
func TestGolden(t *testing.T) {
	s := mustApply(t, firstState(t), add(2), add(3), start(1, 0, "nonce"))
	planned := commit(t, s)
	for p := range planned.CommitPlan.Slots { // not the planner's choice
		planned.CommitPlan.Slots[p] = []ring.MemberID{memberID(1), memberID(2), memberID(3)}
	}
	settings := DefaultSettings()
	expiring := bucketType("b", 2)
	expiring.DefaultTTL = time.Hour
	limited := bucketType("b", 2)
	limited.RequestRate = 500
	full := mustApply(t, s, planned)
	full.Removed = map[ring.MemberID]bool{memberID(8): true}
	full.Revision = 0 // as in the file
	elastic := DefaultSettings()
	elastic.Elastic = true
	everywhere := replica.NewBucketTypeEverywhere("c", 3)
	everywhere.R = 1
	zone := "east"
	moving := movingState(t)
	for id, m := range moving.Members { // as in the file
		m.WireVersion, m.Capabilities = 3, "moves"
		moving.Members[id] = m
	}
	moving.Removed, moving.Left = map[ring.MemberID]bool{memberID(8): true}, map[ring.MemberID]bool{memberID(8): true}
	for name, v := range map[string]interface{ Encode() ([]byte, error) }{
		"state":              full,
		"state-moving":       moving,
		"stage":              Command{Stage: &Stage{Changes: map[ring.MemberID]Change{memberID(2): {Join: true, Weight: 2, Zone: &zone}, memberID(3): {Leave: true}, memberID(4): {Remove: true}}}},
		"unstage":            Command{Unstage: &Unstage{}},
		"commit-moves":       movesOf(moving, true, PlannedMove{Partition: 1, Slot: 2, From: memberID(3), To: memberID(4)}),
		"finish-moves":       Command{FinishMoves: &FinishMoves{[]uint64{1, 7}}},
		"cancel-moves":       Command{CancelMoves: &CancelMoves{}},
		"remove-member":      Command{RemoveMember: &RemoveMember{ID: memberID(5)}},
		"elastic":            Command{UpdateSettings: &elastic},
		"state-first":        firstState(t),
		"bootstrap":          Command{Bootstrap: firstState(t)},
		"add-member":         add(2),
		"start-member":       start(2, 1, "nonce"),
		"commit-plan":        planned,
		"create-bucket-type": Command{CreateBucketType: bucketType("b", 2)},
		"update-bucket-type": Command{UpdateBucketType: bucketType("b", 2)},
		"settings-compared":  Command{UpdateSettings: &elastic, SettingsWere: &settings},
		"type-compared":      Command{UpdateBucketType: expiring, TypeWas: bucketType("b", 2)},
		"n-all":              Command{CreateBucketType: &everywhere},
		"default-ttl":        Command{UpdateBucketType: expiring},
		"request-rate":       Command{UpdateBucketType: limited},
		"update-settings":    Command{UpdateSettings: &settings},
	} {
		got, err := v.Encode()
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join("testdata", name+".v3.json")
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got, bytes.TrimSpace(want)) {
			t.Errorf("%s: got\n%s", path, got)
		}
		var again interface{ Encode() ([]byte, error) }
		if _, is := v.(Command); is {
			again, err = DecodeCommand(want)
		} else {
			again, err = Decode(want)
		}
		if err != nil {
			t.Errorf("%s: %v", path, err)
			continue
		}
		if b, err := again.Encode(); err != nil || !bytes.Equal(b, bytes.TrimSpace(want)) {
			t.Errorf("%s: read and written again: %s, %v", path, b, err)
		}
	}
}

func TestDecodeRefuses(t *testing.T) {
	good := encoded(t, firstState(t))
	for name, change := range map[string]func(map[string]any){
		"format":       func(m map[string]any) { m["format"] = 4 },
		"unknown":      func(m map[string]any) { m["later"] = true },
		"no ring":      func(m map[string]any) { delete(m, "ring") },
		"no cluster":   func(m map[string]any) { m["cluster_id"] = "" },
		"short secret": func(m map[string]any) { m["secret"] = "AAAA" },
		"no default":   func(m map[string]any) { m["bucket_types"] = map[string]any{} },
		"no settings":  func(m map[string]any) { delete(m, "settings") },
		"wrong id": func(m map[string]any) {
			members := m["members"].(map[string]any)
			members[memberID(7).String()] = members[memberID(1).String()]
		},
	} {
		var m map[string]any
		if err := json.Unmarshal(good, &m); err != nil {
			t.Fatal(err)
		}
		change(m)
		b, err := json.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Decode(b); err == nil {
			t.Errorf("%s: it was taken", name)
		}
	}
	for _, c := range []string{"", "null1", `{"format":2}`, `{"format":1,"later":{}}`} {
		if _, err := DecodeCommand([]byte(c)); err == nil {
			t.Errorf("command %q was taken", c)
		}
	}
}

// TestDecodeChecksInvariants breaks one invariant at a time.
func TestDecodeChecksInvariants(t *testing.T) {
	member := func(n byte, edit func(*Member)) func(*State) {
		return func(s *State) {
			m := s.Members[memberID(n)]
			edit(&m)
			s.Members[memberID(n)] = m
		}
	}
	for name, damage := range map[string]func(*State){
		"older format":          func(s *State) { s.Format-- },
		"no version":            func(s *State) { s.Version = 0 },
		"wrong id":              member(1, func(m *Member) { m.ID = memberID(9) }),
		"name twice":            member(1, func(m *Member) { m.Name = "m2" }),
		"invalid member":        member(1, func(m *Member) { m.Weight = 0 }),
		"move to a gone member": member(5, func(m *Member) { m.Gone = true }),
		"member is removed":     func(s *State) { s.Removed = map[ring.MemberID]bool{memberID(1): true} },
		"left but not removed":  func(s *State) { s.Left = map[ring.MemberID]bool{memberID(9): true} },
		"unknown owner":         func(s *State) { delete(s.Members, memberID(1)) },
		"staged for a stranger": func(s *State) { s.Staged[memberID(9)] = Change{Join: true} },
		"misnamed bucket type":  func(s *State) { s.BucketTypes["a"] = *bucketType("b", 1) },
		"invalid bucket type":   func(s *State) { s.BucketTypes["b"] = *bucketType("b", 4) },
		"recovery too early":    func(s *State) { s.Recovery = &Recovery{By: memberID(1)} },
		"recovery by nobody":    func(s *State) { s.Ring, s.Recovery = mustRecover(t, s, 1).Ring, &Recovery{} },
		"moves without owners":  func(s *State) { s.Ring = firstState(t).Ring },
		"total too low":         func(s *State) { s.MovesTotal = len(s.Moves) - 1 },
		"number twice":          func(s *State) { s.Moves[0].Number = s.Moves[1].Number },
		"number too high":       func(s *State) { s.LastMove-- },
		"no such partition":     func(s *State) { s.Moves[0].Partition = 8 },
		"no such slot":          func(s *State) { s.Moves[0].Slot = 3 },
		"negative slot":         func(s *State) { s.Moves[0].Slot = -1 },
		"move to a stranger":    func(s *State) { s.Moves[0].To = memberID(9) },
		"move to an owner":      func(s *State) { s.Moves[0].To = memberID(4) },
		"move from a non-owner": func(s *State) { s.Moves[0].From = memberID(1) },
	} {
		s := movingState(t)
		damage(s)
		if _, err := Decode(encoded(t, s)); err == nil {
			t.Errorf("%s: the state was accepted", name)
		}
	}
}
