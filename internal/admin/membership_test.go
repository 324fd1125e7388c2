package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// plannedMember is a member that applies commands at once. In its cluster, a, b and c own all slots, d is new and g is a
// gateway. Its plans give d the slots of any member that leaves.
type plannedMember struct {
	baseMember
	state *state.State
	dead  map[string]bool
	few   bool // too few members for any plan
	// behind has the members that do not follow the log.
	behind map[ring.MemberID]time.Duration
	// rival, if set, is applied just before the command of the next Change.
	rival *state.Command
	// logged counts the commands that would be in the raft log, also if they were refused.
	logged int

	self       Self
	roles      map[ring.MemberID]string
	disk       reports.Disk
	incomplete Incomplete
	copies     map[replica.Key][]reports.Copy
}

func idOf(name string) ring.MemberID { return ring.MemberID{15: name[0]} }

func newAgreed(t *testing.T) *plannedMember {
	t.Helper()
	r, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 3})
	if err != nil {
		t.Fatal(err)
	}
	a := &plannedMember{self: Self{ID: idOf("a"), StartCommitted: true}, dead: make(map[string]bool), state: &state.State{
		Format: 3, ClusterID: "c", Version: 1, Secret: make([]byte, 32), Ring: r, Settings: state.DefaultSettings(),
		Members:     make(map[ring.MemberID]state.Member),
		BucketTypes: map[string]replica.BucketType{"default": replica.NewBucketType("default", 3)},
	}}
	var slots [][]ring.MemberID
	for range r.Partitions() {
		slots = append(slots, []ring.MemberID{idOf("a"), idOf("b"), idOf("c")})
	}
	add := func(name string, role state.Role) {
		a.apply(t, state.Command{AddMember: &state.AddMember{Member: state.Member{ID: idOf(name), Name: name, GRPC: "h:1", Weight: 1, Role: role, WireVersion: 5, Capabilities: state.ReleaseCapabilities}}})
	}
	for _, name := range []string{"a", "b", "c"} {
		add(name, state.RoleStorage)
	}
	a.apply(t, state.Command{CommitPlan: &state.CommitPlan{Slots: slots}})
	add("d", state.RoleStorage)
	add("g", state.RoleGateway)
	return a
}

func (a *plannedMember) apply(t *testing.T, c state.Command) {
	t.Helper()
	if err := a.Apply(t.Context(), c); err != nil {
		t.Fatal(err)
	}
}

func (a *plannedMember) State() *state.State { return a.state }

func (a *plannedMember) Apply(_ context.Context, c state.Command) error {
	a.logged++
	next, err := a.state.Apply(c)
	a.state = next
	return err
}

func (a *plannedMember) Change(ctx context.Context, change func(*state.State) (state.Command, error)) error {
	c, err := change(a.state)
	if err != nil || c == (state.Command{}) {
		return err
	}
	if a.rival == nil {
		return a.Apply(ctx, c)
	}
	a.state, a.rival = must(a.state.Apply(*a.rival)), nil
	if err := a.Apply(ctx, c); replica.KindOf(err) != replica.KindAborted {
		return err
	}
	return a.Change(ctx, change)
}

func (a *plannedMember) BucketType(_ context.Context, name string) (replica.BucketType, error) {
	return bucketTypeOf(a.state, name)
}

func (a *plannedMember) Inspect(_ context.Context, k replica.Key) ([]reports.Copy, error) {
	if a.copies[k] == nil {
		return nil, errInjected
	}
	return a.copies[k], nil
}

func (a *plannedMember) InspectEntries(_ context.Context, k replica.Key) ([]reports.Copy, error) {
	if k.Key != (crdt.Part{}).Name("k") {
		return nil, errInjected
	}
	entries := &reports.Entries{Count: 2, More: true, Digest: 5, FirstExpiry: 7}
	return []reports.Copy{{Owner: idOf("a"), Bytes: 9, Entries: entries}}, nil
}

func (a *plannedMember) Recover(_ context.Context, accept bool) (cluster.Recovered, error) {
	if !accept {
		return cluster.Recovered{}, replica.Errorf(replica.KindPrecondition, "data may be lost")
	}
	return cluster.Recovered{State: a.state, Reached: []ring.MemberID{idOf("b")}, Cancelled: 2}, nil
}

func (a *plannedMember) Alive() map[ring.MemberID]bool {
	out := make(map[ring.MemberID]bool)
	for id, m := range a.state.Members {
		if !a.dead[m.Name] {
			out[id] = true
		}
	}
	return out
}

func (a *plannedMember) RebuildSources(context.Context, ring.MemberID) map[ring.MemberID]bool {
	return a.Alive()
}

func (a *plannedMember) Roles() map[ring.MemberID]string         { return a.roles }
func (a *plannedMember) Behind() map[ring.MemberID]time.Duration { return a.behind }
func (a *plannedMember) Self() Self                              { return a.self }
func (a *plannedMember) Disk() reports.Disk                      { return a.disk }
func (a *plannedMember) Incomplete() Incomplete                  { return a.incomplete }

func (a *plannedMember) Plan() (*state.State, ring.Placement, error) {
	if a.few {
		return a.state, ring.Placement{}, replica.Errorf(replica.KindPrecondition, "1 more have to join")
	}
	planned, err := a.state.Planned()
	if err != nil {
		return a.state, ring.Placement{}, err
	}
	able := make(map[ring.MemberID]bool)
	for _, m := range planned.Candidates() {
		able[m.ID] = true
	}
	out := ring.Placement{Least: 8, ZonesBefore: 1, ZonesAfter: 2, Notes: []string{"for " + idOf("a").String()}}
	for p := range planned.Ring.Partitions() {
		row := slices.Clone(planned.Ring.Owners(ring.PartitionID(p)))
		for slot, from := range row {
			if !able[from] {
				row[slot] = idOf("d")
				out.Moves = append(out.Moves, ring.Move{Partition: ring.PartitionID(p), Slot: slot, From: from, To: idOf("d")})
			}
		}
		out.Slots = append(out.Slots, row)
	}
	return a.state, out, nil
}

func (a *plannedMember) Commit(ctx context.Context, epoch ring.Epoch, revision uint64, accept bool) (bool, error) {
	_, p, err := a.Plan()
	if err != nil {
		return false, err
	}
	c := a.state.CommitOf(p, accept)
	c.Epoch, c.Revision = epoch, revision
	return true, a.Apply(ctx, state.Command{CommitPlan: &c})
}

func staging(changes ...*ringdv1.MemberChange) *ringdv1.StageChangeRequest {
	return &ringdv1.StageChangeRequest{Changes: changes}
}

func TestStatusCountsDepartingVoters(t *testing.T) {
	a := newAgreed(t)
	if err := a.Apply(t.Context(), state.Command{RemoveMember: &state.RemoveMember{ID: idOf("d")}}); err != nil {
		t.Fatal(err)
	}
	for role, want := range map[string]uint32{"leader": 1, "voter": 1, "nonvoter": 0} {
		a.roles = map[ring.MemberID]string{idOf("a"): "voter", idOf("d"): role}
		got, err := NewAdmin(a).Status(t.Context(), new(ringdv1.StatusRequest))
		if err != nil || got.DepartingVoters != want {
			t.Errorf("a removed %s: got %d, %v", role, got.GetDepartingVoters(), err)
		}
	}
}

func TestReplaceThroughTheAPI(t *testing.T) {
	a := newAgreed(t)
	s, ctx := NewAdmin(a), t.Context()
	staged, err := s.StageChange(ctx, staging(
		&ringdv1.MemberChange{Member: "a", Action: ringdv1.MemberChange_LEAVE},
		&ringdv1.MemberChange{Member: idOf("d").String(), Action: ringdv1.MemberChange_JOIN, Weight: new(uint32(2)), Zone: new("east")},
	))
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(staged.Staged); !strings.Contains(got, `member:"a"`) || !strings.Contains(got, `member:"d"`) || !strings.Contains(got, "weight:2") {
		t.Errorf("staged: %s", got)
	}
	a.dead["b"] = true
	p, err := s.Plan(ctx, &ringdv1.PlanRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if p.Moves != 8 || p.Least != 8 || p.Rebuilds != 0 || p.ZonesNow != 1 || p.ZonesNext != 2 || p.Blocked != "" || p.DataLoss != "" || p.Notes[0] != "for a" || p.Revision != 2 {
		t.Errorf("the plan: %v", p)
	}
	if r := p.Rows[0]; r.State != "leaving" || r.SlotsNow != 8 || r.SlotsNext != 0 || r.FirstSlotsNow != 8 {
		t.Errorf("the one that leaves: %v", r)
	}
	if r := p.Rows[3]; r.State != "joining" || r.SlotsNow != 0 || r.SlotsNext != 8 || r.Zone != "east" || r.Weight != 2 {
		t.Errorf("the one that joins: %v", r)
	}
	if got := strings.Join(p.Warnings, "\n"); !strings.Contains(got, "8 partitions have fewer than 3 owners") || !strings.Contains(got, "8 partitions would have") {
		t.Errorf("warnings:\n%s", got)
	}
	a.dead["b"] = false
	r, err := s.Commit(ctx, &ringdv1.CommitRequest{Epoch: p.Epoch, Revision: &p.Revision})
	if err != nil || !r.Changed || r.Moves != 8 {
		t.Fatalf("commit: %v, %v", r, err)
	}
	if _, err := s.Commit(ctx, &ringdv1.CommitRequest{Epoch: p.Epoch, Revision: &p.Revision}); status.Code(err) != codes.Aborted {
		t.Errorf("the same plan again: %v", err)
	}
	a.apply(t, state.Command{FinishMoves: &state.FinishMoves{Numbers: []uint64{1, 2, 3}}})
	st, err := s.Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if m := st.Moves; m.Total != 8 || m.Done != 3 || len(m.Active) != 5 || m.Active[0].Number != 4 || m.Active[0].From != "a" || m.Active[0].To != "d" {
		t.Errorf("moves: %v", m)
	}
	if st.Members[0].State != "leaving" || st.Members[3].State != "joined" {
		t.Errorf("members: %v", st.Members)
	}
	c, err := s.Cancel(ctx, &ringdv1.CancelRequest{})
	if err != nil || c.Cancelled != 5 || c.Left != 0 {
		t.Errorf("cancel: %v, %v", c, err)
	}
	if st, err = s.Status(ctx, &ringdv1.StatusRequest{}); err != nil || st.Moves != nil || st.Members[0].State != "joined" {
		t.Errorf("after cancel: %v, %v", st, err)
	}
}

func TestStatusNamesWhoDoesNotFollow(t *testing.T) {
	a := newAgreed(t)
	a.behind = map[ring.MemberID]time.Duration{idOf("b"): 3 * time.Minute}
	st, err := NewAdmin(a).Status(t.Context(), &ringdv1.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range st.Members {
		warned := strings.Contains(strings.Join(st.Warnings, "\n"), "member "+m.Name+" does not follow the log")
		if behind := m.Name == "b"; (m.LogBehindSeconds == 180) != behind || warned != behind {
			t.Errorf("%v, warnings %q", m, st.Warnings)
		}
	}
}

func TestRemoveThroughTheAPI(t *testing.T) {
	a := newAgreed(t)
	s, ctx := NewAdmin(a), t.Context()
	once := replica.NewBucketType("once", 1)
	a.apply(t, state.Command{CreateBucketType: &once})
	if _, err := s.StageChange(ctx, staging(
		&ringdv1.MemberChange{Member: "a", Action: ringdv1.MemberChange_REMOVE},
		&ringdv1.MemberChange{Member: "d", Action: ringdv1.MemberChange_JOIN},
	)); err != nil {
		t.Fatal(err)
	}
	p, err := s.Plan(ctx, &ringdv1.PlanRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if p.Blocked != "" || p.Rebuilds != 8 || !strings.Contains(p.DataLoss, "n=1 may be lost with a") || !strings.Contains(fmt.Sprint(p.Warnings), "member a is up") || p.Rows[0].State != "gone" {
		t.Errorf("the plan: %v", p)
	}
	request := &ringdv1.CommitRequest{Epoch: p.Epoch, Revision: &p.Revision}
	if _, err := s.Commit(ctx, request); status.Code(err) != codes.FailedPrecondition {
		t.Errorf("writes that may be lost: %v", err)
	}
	request.AcceptDataLoss = true
	if _, err := s.Commit(ctx, request); err != nil {
		t.Fatal(err)
	}
	if _, err := s.RemoveMember(ctx, &ringdv1.RemoveMemberRequest{Member: "g"}); err != nil {
		t.Errorf("removing a gateway: %v", err)
	}
	if _, err := s.RemoveMember(ctx, &ringdv1.RemoveMemberRequest{Member: "b"}); status.Code(err) != codes.FailedPrecondition {
		t.Errorf("removing one with slots: %v", err)
	}
}

// With TLS, the command would carry a revocation, at which a downgraded member exits.
func TestRefusedRemovalStaysOutOfTheLog(t *testing.T) {
	a := newAgreed(t)
	before := a.logged
	_, err := NewAdmin(a).RemoveMember(t.Context(), &ringdv1.RemoveMemberRequest{Member: "b"})
	if status.Code(err) != codes.FailedPrecondition || a.logged != before {
		t.Errorf("the log got %d commands: %v", a.logged-before, err)
	}
}

func TestMembershipRefuses(t *testing.T) {
	a := newAgreed(t)
	s, ctx := NewAdmin(a), t.Context()
	stage := func(changes ...*ringdv1.MemberChange) func() error {
		return func() error { _, err := s.StageChange(ctx, staging(changes...)); return err }
	}
	for name, c := range map[string]struct {
		do   func() error
		code codes.Code
		want string
	}{
		"no change":      {stage(), codes.InvalidArgument, "changes"},
		"no member":      {stage(&ringdv1.MemberChange{}), codes.InvalidArgument, "member"},
		"unknown":        {stage(&ringdv1.MemberChange{Member: "z"}), codes.NotFound, `there is no member "z"`},
		"says nothing":   {stage(&ringdv1.MemberChange{Member: "a"}), codes.InvalidArgument, "says nothing"},
		"twice":          {stage(&ringdv1.MemberChange{Member: "a"}, &ringdv1.MemberChange{Member: idOf("a").String(), Weight: new(uint32(2))}), codes.InvalidArgument, "named twice"},
		"no weight":      {stage(&ringdv1.MemberChange{Member: "a", Weight: new(uint32(0))}), codes.InvalidArgument, "weight"},
		"unknown action": {stage(&ringdv1.MemberChange{Member: "a", Action: 9}), codes.InvalidArgument, "action"},
		"abort":          {func() error { _, err := s.Abort(ctx, &ringdv1.AbortRequest{}); return err }, codes.FailedPrecondition, "nothing is staged"},
		"cancel":         {func() error { _, err := s.Cancel(ctx, &ringdv1.CancelRequest{}); return err }, codes.FailedPrecondition, "no move"},
		"remove nobody":  {func() error { _, err := s.RemoveMember(ctx, &ringdv1.RemoveMemberRequest{}); return err }, codes.InvalidArgument, "member"},
	} {
		if err := c.do(); status.Code(err) != c.code || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	a.few = true
	p, err := s.Plan(ctx, &ringdv1.PlanRequest{})
	if err != nil || p.Blocked != "1 more have to join" || p.Rows[0].SlotsNext != 8 {
		t.Errorf("a plan that can't be made: %v, %v", p, err)
	}
}
