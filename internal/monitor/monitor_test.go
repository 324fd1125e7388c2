package monitor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/monitor/hot"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/ring"
)

// world is the monitors of the members a, b and c in virtual time, and the receiver of their webhooks.
type world struct {
	t        *testing.T
	agreed   *state.State
	began    time.Time
	services map[string]*Service

	mu struct {
		sync.Mutex
		// away has members that are down, and "b>c" if b can't reach c. A member that hangs keeps its connections.
		away, hangs, old, diskFull map[string]bool
		status                     int                       // of the receiver's answers
		refused                    map[string]bool           // alarms that the receiver answers with 400
		problems                   []reading.ServiceProblems // of member b
		upkeep                     upkeep.Status             // of member b
		links                      []*ringdv1.SiteLink       // which c collects, while b stands by
		posts                      []string
	}
}

var memberNames = []string{"a", "b", "c"}

func idOf(name string) ring.MemberID { return ring.MemberID{name[0]} }

// inWorld runs a test after the monitors have watched a healthy cluster for a while.
func inWorld(t *testing.T, test func(*world)) {
	transport := http.DefaultTransport
	defer func() { http.DefaultTransport = transport }()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, began: time.Now(), services: make(map[string]*Service)}
		w.mu.away, w.mu.hangs, w.mu.old, w.mu.diskFull = map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string]bool{}
		w.mu.status, http.DefaultTransport = http.StatusOK, w
		w.mu.refused = map[string]bool{}
		w.agreed = agreedState(t)
		for _, name := range memberNames {
			bus := event.NewBus(slog.New(slog.DiscardHandler))
			defer bus.Close()
			w.services[name] = NewService(New(Config{Patience: 1, Webhook: "http://receiver.invalid/secret"}, Member{
				Read: func() *reading.Reading { return w.read(name) }, Query: w.query, Events: bus, Hot: hot.NewSampler(w.began),
				Warnings: func() []string { return []string{"no leader is known", "the clock of " + name + " is wrong"} },
			}))
		}
		for _, s := range w.services {
			go s.m.Start(t.Context())()
		}
		time.Sleep(10*time.Second + time.Millisecond)
		test(w)
	})
}

func agreedState(t *testing.T) *state.State {
	member := func(name string) state.Member {
		return state.Member{ID: idOf(name), Name: name, GRPC: name + ":1", Weight: 1, Role: state.RoleStorage}
	}
	s, err := state.New("cluster", make([]byte, state.SecretBytes), 1, 8, 3, member("a"))
	if err != nil {
		t.Fatal(err)
	}
	s.Members[idOf("b")], s.Members[idOf("c")] = member("b"), member("c")
	if s.Ring, err = s.Ring.WithSlots(ring.Epoch{Generation: 1, Number: 2}, slices.Repeat([][]ring.MemberID{{idOf("a"), idOf("b"), idOf("c")}}, 8)); err != nil {
		t.Fatal(err)
	}
	return s
}

// read returns the reading of a member that gets 100 reads a second.
func (w *world) read(name string) *reading.Reading {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := &reading.Reading{Time: time.Now(), Self: idOf(name)}
	if w.mu.away[name] || w.mu.hangs[name] {
		return r
	}
	r.State, r.Cluster, r.Clocks, r.Storage = w.agreed, cluster.Status{HasLeader: true}, clock.Verdict{Clocks: 3, Agree: 3}, new(reading.Storage)
	r.Storage.Disk.Full, r.Requests.Reads.Count = w.mu.diskFull[name], uint64(time.Since(w.began)/(10*time.Millisecond))
	r.Requests.Reads.UpTo = [len(reading.Bounds)]uint64(slices.Repeat([]uint64{r.Requests.Reads.Count}, len(reading.Bounds)))
	if name == "b" {
		r.Services = w.mu.problems
		r.Upkeep = w.mu.upkeep
		r.StandbySites = w.mu.links
	}
	if name == "c" {
		r.Sites = w.mu.links
	}
	for _, other := range memberNames {
		p := reading.Peer{ID: idOf(other), Name: other, Alive: !w.mu.hangs[other] && !w.mu.away[other], Link: peer.Stats{Connected: 2}}
		if w.mu.away[other] || w.mu.away[name+">"+other] {
			p.Link = peer.Stats{Problem: "connection refused"}
		}
		if other != name {
			r.Peers = append(r.Peers, p)
		}
	}
	return r
}

func (w *world) query(_ context.Context, id ring.MemberID, query []byte) ([]byte, error) {
	name := string(rune(id[0]))
	w.mu.Lock()
	silent, old := w.mu.away[name] || w.mu.hangs[name], w.mu.old[name]
	w.mu.Unlock()
	switch {
	case silent:
		return nil, errors.New("no answer")
	case old:
		return nil, cluster.ErrNoQueries
	}
	return w.services[name].m.Answer(query)
}

// RoundTrip is the receiver of the webhooks.
func (w *world) RoundTrip(r *http.Request) (*http.Response, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var n notification
	if err := json.NewDecoder(r.Body).Decode(&n); err != nil || n.Cluster != "cluster" || !strings.Contains(n.Text, n.Alarm) || n.Action == "" {
		w.t.Errorf("the receiver got %+v, %v", n, err)
	}
	if strings.Contains(n.Text+n.Detail, "alice") {
		w.t.Errorf("the receiver got a key: %+v", n)
	}
	switch {
	case w.mu.status == 0 || w.mu.away[n.Sender]:
		return nil, errors.New("connection refused")
	case w.mu.refused[n.Alarm]:
		return &http.Response{StatusCode: http.StatusBadRequest, Body: http.NoBody}, nil
	case w.mu.status == http.StatusOK:
		w.mu.posts = append(w.mu.posts, fmt.Sprintf("%s: %s %s", n.Sender, n.Status, titleOf(n.Alarm, n.Member)))
	}
	return &http.Response{StatusCode: w.mu.status, Header: http.Header{"Location": {"/other"}}, Body: io.NopCloser(strings.NewReader(""))}, nil
}

// set changes the world, and lets time pass.
func (w *world) set(flags map[string]bool, name string, to bool, then time.Duration) {
	w.mu.Lock()
	flags[name] = to
	w.mu.Unlock()
	time.Sleep(then)
}

func (w *world) answerWith(status int, then time.Duration) {
	w.mu.Lock()
	w.mu.status = status
	w.mu.Unlock()
	time.Sleep(then)
}

func (w *world) wantPosts(want ...string) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.Equal(w.mu.posts, want) {
		w.t.Errorf("posted %q, want %q", w.mu.posts, want)
	}
	w.mu.posts = nil
}

func (w *world) wantHealth(summary string) *ringdv1.HealthResponse {
	w.t.Helper()
	h, err := w.services["a"].Health(w.t.Context(), nil)
	if err != nil || h.Summary != summary || h.Well != (summary == "all is well") {
		w.t.Fatalf("got %v, %v; want %q", h, err, summary)
	}
	return h
}

func (w *world) events(r *ringdv1.EventsRequest) (kinds []string, all *ringdv1.EventsResponse) {
	w.t.Helper()
	all, err := w.services["a"].Events(w.t.Context(), r)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, e := range all.Events {
		kinds = append(kinds, e.Member+" "+e.Kind)
	}
	return kinds, all
}

func TestHealthCountsIncompletePartitions(t *testing.T) {
	inWorld(t, func(w *world) {
		report := func(s upkeep.Status, then time.Duration) {
			w.mu.Lock()
			w.mu.upkeep = s
			w.mu.Unlock()
			time.Sleep(then)
		}
		report(upkeep.Status{Unchecked: true}, time.Second)
		w.wantHealth("no alarm, but partitions are still being checked at b")
		report(upkeep.Status{Mending: []ring.PartitionID{1, 5}}, 0)
		w.wantHealth("no alarm, but 2 partitions are incomplete at b")
		w.set(w.mu.diskFull, "c", true, 2*time.Second)
		w.wantHealth("1 critical alarm: disk_full (c); 2 partitions are incomplete at b")
	})
}

func TestHealthShowsALinkThatIsDown(t *testing.T) {
	inWorld(t, func(w *world) {
		connect := func(cells uint32, then time.Duration) {
			linked := &ringdv1.LinkedType{BucketType: "shop", Cells: 8, CellsConnected: cells, Outgoing: new(ringdv1.LinkFlow)}
			w.mu.Lock()
			w.mu.links = []*ringdv1.SiteLink{{Site: "west", Types: []*ringdv1.LinkedType{linked}}}
			w.mu.Unlock()
			time.Sleep(then)
		}
		connect(8, time.Second)
		w.wantHealth("all is well")
		connect(0, time.Second)
		w.wantHealth("no alarm, but shop to west is down")
		time.Sleep(time.Minute)
		w.wantHealth("1 alarm: site_unreachable")
		kinds, _ := w.events(new(ringdv1.EventsRequest))
		if !slices.Contains(kinds, "c site_link_down") || slices.Contains(kinds, "b site_link_down") {
			t.Errorf("only c should report the link, and the events are %q", kinds)
		}
		w.set(w.mu.away, "c", true, time.Second)
		w.wantHealth("1 alarm: site_unreachable")
	})
}

func TestNothingIsUncheckedBeforeTheFirstCommit(t *testing.T) {
	inWorld(t, func(w *world) {
		empty, err := state.New("cluster", make([]byte, state.SecretBytes), 1, 8, 3, agreedState(t).Members[idOf("a")])
		if err != nil {
			t.Fatal(err)
		}
		uncommitted := agreedState(t)
		uncommitted.Ring = empty.Ring
		w.mu.Lock()
		w.agreed = uncommitted
		w.mu.upkeep = upkeep.Status{Unchecked: true}
		w.mu.Unlock()
		time.Sleep(time.Second)
		if h, err := w.services["a"].Health(t.Context(), nil); err != nil || h.Incomplete != "" {
			t.Errorf("got %v, %v", h, err)
		}
	})
}

func TestHealthMergesTheMembers(t *testing.T) {
	inWorld(t, func(w *world) {
		w.wantHealth("all is well")
		w.set(w.mu.away, "c", true, 2*time.Second)
		if u := w.wantHealth("no alarm so far, but no report from c").Unanswered[0]; !strings.Contains(u.Reason, "connection refused") {
			t.Errorf("reason: %q", u.Reason)
		}
		w.set(w.mu.diskFull, "b", true, time.Minute)
		h := w.wantHealth("2 alarms, 1 critical: disk_full (b), member_unreachable (c)")
		if lost := h.Alarms[1]; !slices.Equal(lost.SeenBy, []string{"a", "b"}) || lost.RaisedSeconds < 30 || lost.RaisedSeconds > 35 || lost.Clearing {
			t.Errorf("got %v", lost)
		}
		w.set(w.mu.away, "c", false, 0)
		w.set(w.mu.diskFull, "b", false, time.Minute)
		w.wantHealth("all is well")
		w.set(w.mu.old, "b", true, 0)
		w.wantHealth("no alarm so far, but no report from b")
	})
}

func TestOverviewMergesTheWarnings(t *testing.T) {
	inWorld(t, func(w *world) {
		for asked, want := range map[bool][]string{
			false: nil,
			true: {
				"no leader is known", "the clock of b is wrong",
				"a says: the clock of a is wrong", "c says: the clock of c is wrong",
			},
		} {
			got, err := w.services["b"].Overview(w.t.Context(), &ringdv1.OverviewRequest{WithWarnings: asked})
			if err != nil || !slices.Equal(got.Warnings, want) {
				w.t.Errorf("with_warnings=%v: got %q, %v; want %q", asked, got.GetWarnings(), err, want)
			}
		}
	})
}

func TestKeysInAlarmsAreTextAndNotForEveryUser(t *testing.T) {
	inWorld(t, func(w *world) {
		w.mu.Lock()
		w.mu.problems = []reading.ServiceProblems{{Service: "s", Kind: reading.HandlerStuck, Count: 2, Oldest: []reading.EntityProblem{
			{Key: "alice\n\x1b\xff`", Cause: "why"}, {Key: strings.Repeat("x", 1000), Cause: "why"},
		}}}
		w.mu.Unlock()
		time.Sleep(time.Minute)
		const summary, public = "1 alarm: handler_stuck (b)", "2 in service s (why)"
		want := public + `: s key "alice\n\x1b\xff\x60", s key "` + strings.Repeat("x", 100) + `"...`
		if got := w.wantHealth(summary).Alarms[0].Detail; got != want {
			t.Errorf("without users, the alarm says %s", got)
		}
		w.wantPosts("b: raised handler_stuck (b)")
		if _, all := w.events(new(ringdv1.EventsRequest)); !strings.Contains(all.String(), "alice") {
			t.Errorf("no event names the key: %v", all)
		}

		w.mu.Lock()
		w.agreed = agreedState(t)
		w.agreed.Accounts = &account.Set{Users: map[string]account.User{"ann": {}}}
		w.mu.Unlock()
		time.Sleep(2 * time.Second)
		if got := w.wantHealth(summary).Alarms[0].Detail; got != public {
			t.Errorf("with users, the alarm says %s", got)
		}
	})
}

func TestMemberWithoutReadingsIsNotWell(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set(w.mu.hangs, "a", true, time.Minute) // it still gets calls
		if h, err := w.services["a"].Health(t.Context(), nil); err != nil || !strings.Contains(h.Unanswered[0].Reason, "has not updated its metrics") {
			t.Errorf("got %v, %v", h, err)
		}
	})
}

func TestMemberThatHangsIsUnreachable(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set(w.mu.hangs, "c", true, time.Minute)
		if a := w.wantHealth("1 alarm: member_unreachable (c)").Alarms[0]; !strings.Contains(a.Detail, "does not answer") {
			t.Errorf("got %v", a)
		}
	})
}

func TestEventsGoOnAtTheirCursors(t *testing.T) {
	inWorld(t, func(w *world) {
		kinds, first := w.events(new(ringdv1.EventsRequest))
		if len(kinds) > 0 {
			t.Errorf("a healthy cluster has the events %q", kinds)
		}
		w.set(w.mu.away, "c", true, time.Hour)
		kinds, second := w.events(&ringdv1.EventsRequest{Cursors: first.Cursors})
		if want := []string{"a member_lost", "b member_lost", "a alarm_raised", "b alarm_raised"}; !slices.Equal(kinds, want) {
			t.Errorf("an hour without c: got %q, want %q", kinds, want)
		}
		if second.Cursors["c"] != first.Cursors["c"] || len(second.Unanswered) != 1 {
			t.Errorf("got %v", second)
		}
		w.set(w.mu.away, "c", false, time.Minute)
		if kinds, _ = w.events(&ringdv1.EventsRequest{Cursors: second.Cursors}); !slices.Equal(kinds, []string{"a member_back", "b member_back", "a alarm_cleared", "b alarm_cleared"}) {
			t.Errorf("after its return: %q", kinds)
		}
		if kinds, _ = w.events(&ringdv1.EventsRequest{Level: ringdv1.Level_LEVEL_WARNING, Limit: 1}); !slices.Equal(kinds, []string{"b alarm_raised"}) {
			t.Errorf("the last warning: %q", kinds)
		}
	})
}

func TestWebhookHearsOfEachAlarmOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set(w.mu.away, "a", true, 10*time.Minute)
		w.set(w.mu.away, "a", false, 10*time.Minute)
		w.wantPosts("b: raised member_unreachable (a)", "b: cleared member_unreachable (a)")
		w.set(w.mu.away, "c>b", true, time.Minute) // it is not c's turn, but nobody else sees the fault
		w.set(w.mu.away, "c>b", false, time.Minute)
		w.wantPosts("c: raised member_unreachable (b)", "c: cleared member_unreachable (b)")
	})
}

func TestWebhookIsTakenOver(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set(w.mu.away, "c", true, time.Minute)
		w.wantPosts("a: raised member_unreachable (c)")
		w.set(w.mu.away, "a", true, time.Minute)
		w.set(w.mu.away, "c", false, time.Minute)
		w.mu.Lock()
		defer w.mu.Unlock()
		if !slices.Contains(w.mu.posts, "b: cleared member_unreachable (c)") {
			t.Errorf("after the loss of the member that had posted the alarm: %q", w.mu.posts)
		}
	})
}

func TestWebhookIsTriedAgain(t *testing.T) {
	inWorld(t, func(w *world) {
		w.answerWith(0, 0)
		w.set(w.mu.diskFull, "b", true, time.Minute)
		w.answerWith(http.StatusFound, time.Minute)
		w.wantPosts()
		w.answerWith(http.StatusOK, time.Minute)
		w.answerWith(http.StatusInternalServerError, 0)
		w.set(w.mu.diskFull, "b", false, time.Minute)
		w.answerWith(http.StatusOK, time.Minute)
		w.wantPosts("b: raised disk_full (b)", "b: cleared disk_full (b)")
		if kinds, all := w.events(new(ringdv1.EventsRequest)); !slices.Contains(kinds, "b webhook_failed") || strings.Contains(all.String(), "secret") {
			t.Errorf("got %v", all)
		}
	})
}

func TestRefusedAlarmHoldsUpNoOther(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set(w.mu.refused, "disk_full", true, 0)
		w.set(w.mu.diskFull, "b", true, time.Minute)
		w.set(w.mu.away, "b>c", true, time.Minute)
		w.set(w.mu.away, "b>c", false, time.Minute)
		w.wantPosts("b: raised member_unreachable (c)", "b: cleared member_unreachable (c)")
		w.set(w.mu.refused, "disk_full", false, time.Minute)
		w.wantPosts("b: raised disk_full (b)")
	})
}

func TestHistory(t *testing.T) {
	inWorld(t, func(w *world) {
		time.Sleep(time.Hour)
		for seconds, want := range map[uint32][2]int{0: {0, 0}, 60: {12, 0}, 1 << 31: {180, 9}} {
			o, err := w.services["a"].Overview(t.Context(), &ringdv1.OverviewRequest{HistorySeconds: seconds})
			if err != nil || len(o.Members) != 3 {
				t.Fatal(o, err)
			}
			m, got, end := o.Members[1], [2]int{}, int64(0)
			for _, p := range m.History {
				got[int(p.Seconds)/300]++
				if p.ReadsPerSecond != 100 || p.UnixMs-int64(1000*p.Seconds) < end {
					t.Fatalf("after a point that ends at %d: %v", end, p)
				}
				end = p.UnixMs
			}
			if got != want || m.Present.Seconds != 10 || m.Present.ReadsPerSecond != 100 {
				t.Errorf("%d seconds: %v fine and coarse points, want %v; at present %v", seconds, got, want, m.Present)
			}
		}
	})
}

func TestHistoryIsBounded(t *testing.T) {
	var h history
	now := time.Now()
	for range 8 * 24 * 60 {
		now = now.Add(time.Minute)
		h.add(&reading.Reading{Time: now})
	}
	if len(h.window) > 2 || len(h.fine.points) != int(fineMax) || len(h.coarse.points) != int(coarseMax) {
		t.Errorf("%d readings, %d and %d points", len(h.window), len(h.fine.points), len(h.coarse.points))
	}
}
