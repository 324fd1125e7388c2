package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/version"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// setMember changes a member in the cluster state.
func (a *plannedMember) setMember(name string, change func(*state.Member)) {
	m := a.state.Members[idOf(name)]
	change(&m)
	a.state.Members[m.ID] = m
}

// epochField returns the epoch of the ring as a field in text format.
func (a *plannedMember) epochField() string {
	e := a.state.Ring.Epoch()
	return fmt.Sprintf(" epoch{generation:%d number:%d} ", e.Generation, e.Number)
}

// wantWarnings checks that there is one warning for each text in want, which contains that text.
func wantWarnings(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("got the warnings %q, want %q", got, want)
	}
}

// The status of a healthy cluster has every field, and no warning. A removed member is not missed.
func TestStatusFields(t *testing.T) {
	a := newAgreed(t)
	a.self = Self{ID: idOf("b"), StartCommitted: true, Uptime: time.Minute, Memory: Memory{UsedBytes: 110, LimitBytes: 100}}
	a.self.IO = IO{Syncs: reports.Way{Name: "blocking", Reason: "tmpfs"}, Sockets: reports.Way{Name: "raw"}, Transport: reports.Way{Name: "direct"}}
	a.roles = map[ring.MemberID]string{idOf("a"): "leader", idOf("b"): "voter"}
	a.disk, a.dead["d"] = reports.Disk{FreeBytes: 3, ReserveBytes: 2, StoreBytes: 1}, true
	a.setMember("b", func(m *state.Member) { m.Gossip, m.HTTP, m.Zone, m.Weight, m.Starts = "h:2", "h:3", "z", 4, 6 })
	a.setMember("d", func(m *state.Member) { m.Gone = true })
	got := must(NewAdmin(a).Status(t.Context(), nil))
	equal(t, "capabilities", got.Self.Capabilities, state.ReleaseCapabilities.Names())
	equal(t, "liveness of d", must(NewAdmin(a).Members(t.Context(), nil)).Members[3].Liveness, ringdv1.Member_DEAD)
	got.Members, got.Self.Capabilities = nil, nil
	wantMessage(t, got, a.epochField()+fmt.Sprintf(`cluster_id:"c" version:%q partitions:8 replicas:3 has_owners:true wire_version:5
		leader:"a" start_committed:true uptime_seconds:60
		self{id:"%v" name:"b" grpc_address:"h:1" gossip_address:"h:2" http_address:"h:3" zone:"z" weight:4 role:%q wire_version:5
			liveness:ALIVE start_count:6 slots:8 raft:"voter" state:"joined" disk{free_bytes:3 reserve_bytes:2 store_bytes:1 state:"ok"}
			memory{used_bytes:110 limit_bytes:100} io{syncs{name:"blocking" reason:"tmpfs"} sockets{name:"raw"} transport{name:"direct"}}}`,
		version.String(), idOf("b"), state.RoleStorage))
	a.self.Memory = Memory{UsedBytes: 600 << 20, LimitBytes: 512 << 20}
	wantWarnings(t, must(NewAdmin(a).Status(t.Context(), nil)).Warnings, "uses 600 MiB of memory, above its limit of 512 MiB")
}

// Each problem causes its own warning, and no other.
func TestStatusWarnings(t *testing.T) {
	for want, cause := range map[string]func(*plannedMember){
		"b is not seen":  func(a *plannedMember) { a.dead["b"] = true },
		"no leader":      func(a *plannedMember) { a.roles = nil },
		"a is full":      func(a *plannedMember) { a.disk.Full = true },
		"1 vnodes":       func(a *plannedMember) { a.disk.FailedVnodes = 1 },
		"clocks differ":  func(a *plannedMember) { a.self.ClockWarning = "clocks differ" },
		"a lost its log": func(a *plannedMember) { a.self.LogLost = true },
		"yet recorded":   func(a *plannedMember) { a.self.StartCommitted = false },
		"a lost data":    func(a *plannedMember) { a.incomplete.Stuck = []ring.PartitionID{1} },
		`"t" is closed`:  func(a *plannedMember) { a.state.ClosedTypes = map[string]uint64{"t": 7} },
		"upgrade":        func(a *plannedMember) { a.setMember("b", func(m *state.Member) { m.WireVersion++ }) },
		"owners": func(a *plannedMember) {
			a.state.Ring = must(ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 3}))
		},
	} {
		a := newAgreed(t)
		a.roles = map[ring.MemberID]string{idOf("a"): "leader"}
		a.setMember("b", func(m *state.Member) { m.GRPC = "b:1" })
		cause(a)
		wantWarnings(t, must(NewAdmin(a).Status(t.Context(), nil)).Warnings, want)
	}
}

// Ring has all that a client needs to find the owners of a key. For a single partition it also has the fallbacks,
// which are the storage members that stay.
func TestRing(t *testing.T) {
	a := newAgreed(t)
	ask := func(fields string) (*ringdv1.RingResponse, error) {
		return NewAdmin(a).Ring(t.Context(), message[ringdv1.RingRequest](fields))
	}
	check := func(fields, rows string) {
		t.Helper()
		got := must(ask(fields))
		equal(t, "member 3", got.Members[3].Name, "d")
		got.Members = nil
		wantMessage(t, got, a.epochField()+"partitions:8 replicas:3 seed:1 "+rows)
	}
	all := ""
	for p := range 8 {
		all += fmt.Sprintf("rows{id:%d owners:[0,1,2]}", p)
		const row = "rows{id:%d owners:[0,1,2] fallbacks:3}"
		check(fmt.Sprint("partition:", p), fmt.Sprintf(row, p))
		check(fmt.Sprintf(`key{bucket:"b" key:"%d"}`, p), fmt.Sprintf(row, a.state.Ring.Partition("default", "b", fmt.Sprint(p))))
	}
	check("", all)
	for _, gone := range []bool{false, true} {
		a.setMember("d", func(m *state.Member) { m.Gone, m.Leaving = gone, !gone })
		check("partition:0", "rows{owners:[0,1,2]}")
	}
	for fields, field := range map[string]string{"partition:8": "partition", "key{}": "bucket"} {
		_, err := ask(fields)
		equal(t, fields, detailOf(err).GetField(), field)
	}
	a.state.Ring = must(ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 3}))
	check("", "")
}

// Inspect shows each owner's copy or error. It sums up the entries of sets and maps.
func TestInspect(t *testing.T) {
	const idField = `request_id:"0123456789abcdef"`
	requestID := causal.RequestID([]byte("0123456789abcdef"))
	errBusy := replica.Errorf(replica.KindOverloaded, "busy")
	a := newAgreed(t)
	for name, kind := range map[string]crdt.Kind{
		"counter": crdt.Counter, "flag": crdt.Flag, "set": crdt.Set, "growset": crdt.GrowSet, "map": crdt.Map, "hll": crdt.HyperLogLog,
	} {
		bucketType := replica.NewBucketType(name, 3)
		bucketType.Data.Kind = kind
		a.state.BucketTypes[name] = bucketType
	}
	plainKey := replica.Key{Type: "default", Bucket: "b", Key: "k"}
	partKey := func(bucketType string) replica.Key {
		return replica.Key{Type: bucketType, Bucket: "b", Key: crdt.Part{}.Name("k")}
	}
	s := causal.Sibling{Value: []byte("abc"), ContentType: "c", Meta: []causal.Meta{{Key: "x", Value: "y"}}, Time: 1 << 40, Expiry: 7, Request: requestID}
	o := objectOf(causal.Sibling{Tombstone: true, Request: requestID}, s)
	for _, k := range []replica.Key{plainKey, partKey("counter"), partKey("flag")} {
		a.copies = map[replica.Key][]reports.Copy{k: {{Owner: idOf("c"), Err: errBusy}, {Owner: idOf("a"), Object: o, Bytes: 9}}}
		got := must(NewAdmin(a).Inspect(t.Context(), &ringdv1.InspectRequest{Key: keyTo(replica.Key{Type: k.Type, Bucket: "b", Key: "k"})}))
		for _, c := range got.Copies {
			c.Member = &ringdv1.Member{Name: c.Member.Name}
		}
		wantMessage(t, got, fmt.Sprintf(`partition:%d copies{member{name:"c"} error:"busy"}
			copies{member{name:"a"} size:9 digest:%d context[{actor:1 counter:1},{actor:2 counter:1}]
				siblings{dot{actor:1 counter:1} tombstone:true %s}
				siblings{dot{actor:2 counter:1} value_size:3 content_type:"c" metadata{key:"x" value:"y"} modified_unix_ms:%d expiry_unix_ms:7 %s}}`,
			a.state.Ring.Partition(k.Type, "b", "k"), o.Digest(), idField, s.Time.Time().UnixMilli(), idField))
	}
	_, err := NewAdmin(a).Inspect(t.Context(), &ringdv1.InspectRequest{})
	equal(t, "without a key", detailOf(err).GetField(), "key")
	for _, name := range []string{"set", "growset", "map"} {
		got := must(NewAdmin(a).Inspect(t.Context(), &ringdv1.InspectRequest{Key: keyTo(replica.Key{Type: name, Bucket: "b", Key: "k"})}))
		got.Copies[0].Member = nil
		wantMessage(t, got.Copies[0], "size:9 digest:5 entries{count:2 more:true first_expiry_unix_ms:7}")
	}
	for name, code := range map[string]codes.Code{"unknown": codes.NotFound, "hll": codes.Unavailable} {
		_, err := NewAdmin(a).Inspect(t.Context(), &ringdv1.InspectRequest{Key: keyTo(replica.Key{Type: name, Bucket: "b", Key: "k"})})
		equal(t, name, status.Code(err), code)
	}
}

// objectOf returns an object whose siblings were written concurrently.
func objectOf(siblings ...causal.Sibling) causal.Object {
	var o causal.Object
	for i, s := range siblings {
		s.Dot, s.ValueSize = causal.Dot{Actor: causal.Actor(i + 1), Counter: 1}, len(s.Value)
		o = causal.Write(o, causal.Context{}, s)
	}
	return o
}

// Recover passes on whether the operator accepts a loss of data.
func TestRecover(t *testing.T) {
	a := newAgreed(t)
	_, err := NewAdmin(a).Recover(t.Context(), &ringdv1.RecoverRequest{})
	equal(t, "without consent", status.Code(err), codes.FailedPrecondition)
	got := must(NewAdmin(a).Recover(t.Context(), &ringdv1.RecoverRequest{AcceptDataLoss: true}))
	wantMessage(t, got, a.epochField()+`member:"a" reached:"b" moves_cancelled:2`)
}

// A plan warns of the members that its moves would wait for. Only the plan that the operator saw is committed,
// and plans and commits count only their own moves.
func TestSuccessivePlans(t *testing.T) {
	a := newAgreed(t)
	s, ctx := NewAdmin(a), t.Context()
	stage := func(changes string) *ringdv1.PlanResponse {
		wantMessage(t, must(s.StageChange(ctx, message[ringdv1.StageChangeRequest]("changes"+changes))), "staged"+changes)
		return must(s.Plan(ctx, nil))
	}
	const leave = `[{member:"a" action:LEAVE},{member:"d" action:JOIN weight:2 zone:"z"}]`
	old := stage(leave)
	wantWarnings(t, old.Warnings)
	equal(t, "first slots of b and d", []uint32{old.Rows[1].FirstSlotsNext, old.Rows[3].FirstSlotsNext}, []uint32{0, 8})
	must(s.Abort(ctx, nil))
	equal(t, "staged after an abort", len(a.state.Staged), 0)

	a.dead["a"], a.dead["d"] = true, true
	wantWarnings(t, stage(leave).Warnings, "a is to hand over", "d is to get", "8 partitions have", "8 partitions would")
	_, err := s.Commit(ctx, &ringdv1.CommitRequest{Epoch: old.Epoch, Revision: &old.Revision})
	equal(t, "commit of an old revision", status.Code(err), codes.Aborted)
	_, err = s.Commit(ctx, &ringdv1.CommitRequest{Epoch: &ringdv1.Epoch{Generation: old.Epoch.Generation + 1, Number: old.Epoch.Number}})
	equal(t, "commit of another generation", status.Code(err), codes.Aborted)
	must(s.Commit(ctx, &ringdv1.CommitRequest{Epoch: old.Epoch})) // older clients send no revision
	must(s.Cancel(ctx, nil))

	a.dead["d"] = false
	a.setMember("d", func(m *state.Member) { m.Placed = true })
	p := stage(`{member:"b" action:REMOVE}`)
	got := must(s.Commit(ctx, &ringdv1.CommitRequest{Epoch: p.Epoch, Revision: &p.Revision}))
	wantMessage(t, got, a.epochField()+"changed:true moves:8")
	wantMessage(t, must(s.Status(ctx, nil)).Moves.Active[2], `number:11 partition:2 slot:1 from:"b" to:"d" rebuild:true`)
	p = must(s.Plan(ctx, nil))
	equal(t, "rebuilds of the next plan", p.Rebuilds, 0)
	wantWarnings(t, p.Warnings[:1], "8 moves are in progress")
}

// A plan says so if its commit would be refused. It lists the staged changes by name.
func TestBlockedPlan(t *testing.T) {
	s := NewAdmin(newAgreed(t))
	const a, b, c = `{member:"a" action:LEAVE}`, `{member:"b" action:LEAVE}`, `{member:"c" weight:2}`
	must(s.StageChange(t.Context(), message[ringdv1.StageChangeRequest]("changes"+c+"changes"+b+"changes"+a)))
	for range 20 { // the changes come from a map
		p := must(s.Plan(t.Context(), nil)) // it gives d two slots of each partition
		equal(t, "blocked", p.Blocked != "" && p.DataLoss == "", true)
		wantMessage(t, &ringdv1.PlanResponse{Staged: p.Staged}, "staged"+a+"staged"+b+"staged"+c)
	}
}

// The last report of a salvage has every total. The operator decides by it whether the directory can be deleted.
func TestSalvageStream(t *testing.T) {
	b := &repairing{salvage: map[string][]reports.SalvageProgress{"/old": {{}, {
		Member: secondID, Name: "two", PartitionsTotal: 1, PartitionsDone: 2, ObjectsRead: 3, BytesRead: 4, CopiesChanged: 5,
		ObjectsHinted: 6, ObjectsLeft: 7, RecordsDamaged: 8, PartitionsLeft: []ring.PartitionID{9}, LastError: errors.New(firstID.String()),
	}}}}
	s := &sent[ringdv1.SalvageProgress]{ctx: t.Context()}
	equal(t, "error", NewAdmin(b).Salvage(&ringdv1.SalvageRequest{Directory: "/old"}, s), nil)
	equal(t, "the first report is final", s.got[0].Done, false)
	wantMessage(t, s.got[len(s.got)-1], fmt.Sprintf(`member:"two" member_id:"%v" partitions_total:1 partitions_done:2 objects_read:3 bytes_read:4
		copies_changed:5 objects_hinted:6 objects_left:7 records_damaged:8 partitions_left:9 last_error:"one" done:true`, secondID))
}

// Long calls pass on their scope, and fail if the backend fails.
func TestLongCallsFail(t *testing.T) {
	b, ctx := &repairing{failure: errInjected}, t.Context()
	s, zero := NewAdmin(b), new(ring.PartitionID)
	check := func(err error, scope reports.RepairScope) {
		t.Helper()
		equal(t, "code", status.Code(err), codes.Unavailable)
		equal(t, "scope", b.scope, scope)
	}
	check(s.Salvage(&ringdv1.SalvageRequest{}, &sent[ringdv1.SalvageProgress]{ctx: ctx}), reports.RepairScope{})
	check(s.Repair(&ringdv1.RepairRequest{}, &sent[ringdv1.RepairProgress]{ctx: ctx}), reports.RepairScope{})
	check(s.RepairIncomplete(&ringdv1.RepairIncompleteRequest{AcceptDataLoss: true}, &sent[ringdv1.RepairIncompleteProgress]{ctx: ctx}), reports.RepairScope{})
	check(s.CheckTrees(&ringdv1.CheckTreesRequest{Partition: new(uint32)}, &sent[ringdv1.CheckTreesProgress]{ctx: ctx}), reports.RepairScope{Partition: zero})
	for _, list := range []bool{false, true} {
		r := &ringdv1.VerifyRequest{BucketType: new("t"), Partition: new(uint32), List: list}
		check(s.Verify(r, &sent[ringdv1.VerifyProgress]{ctx: ctx}), reports.RepairScope{BucketType: "t", Partition: zero})
		equal(t, "list", b.listed, list)
	}
}

// Reports are sent every progressEvery, however often they come. The first failure to send cancels the work.
func TestProgressIsPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s := &sent[ringdv1.RepairProgress]{fails: 3}
		p := progressReporter[ringdv1.RepairProgress]{send: s.Send, cancel: cancel}
		for i := range 7 {
			p.report(new(ringdv1.RepairProgress), false)
			equal(t, "cancelled", ctx.Err() != nil, i == 6)
			time.Sleep(progressEvery / 2)
		}
	})
}
