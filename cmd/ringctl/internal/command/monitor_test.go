package command

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// steering would clear a terminal and forge a line.
const steering = "x\x1b[2J\ny"

var node2Silent = []*ringdv1.Unanswered{{Member: "node2", Reason: "it is dead"}}

// scriptedMonitor answers Health from a list, and repeats the last answer. Nil is a failure.
type scriptedMonitor struct {
	ringdv1.UnimplementedMonitorServer
	health []*ringdv1.HealthResponse
	asked  atomic.Int32
}

func startMonitored(t *testing.T, health ...*ringdv1.HealthResponse) *session {
	return &session{t: t, cluster: fakecluster.NewMonitored(t, 3, &scriptedMonitor{health: health})}
}

func (m *scriptedMonitor) Health(context.Context, *ringdv1.HealthRequest) (*ringdv1.HealthResponse, error) {
	if h := m.health[min(int(m.asked.Add(1)), len(m.health))-1]; h != nil {
		return h, nil
	}
	return nil, status.Error(codes.Unavailable, "stopping")
}

func (*scriptedMonitor) Runbook(context.Context, *ringdv1.RunbookRequest) (*ringdv1.RunbookResponse, error) {
	return &ringdv1.RunbookResponse{Entries: []*ringdv1.RunbookResponse_Entry{{Name: "disk_low", Action: "add space"}, {Name: "no_leader"}}}, nil
}

func (*scriptedMonitor) Overview(context.Context, *ringdv1.OverviewRequest) (*ringdv1.OverviewResponse, error) {
	p := &ringdv1.Point{Seconds: 300, DataBytes: 1e9, DiskFreeBytes: 99e9}
	return &ringdv1.OverviewResponse{Members: []*ringdv1.MemberReport{{Name: "node0", Cores: 2, Present: p, History: []*ringdv1.Point{p}}}}, nil
}

func (*scriptedMonitor) Top(_ context.Context, r *ringdv1.TopRequest) (*ringdv1.TopResponse, error) {
	row := &ringdv1.TopResponse_Row{Key: &ringdv1.Key{Bucket: []byte(r.GetBy().String()), Key: []byte(steering)}, Partition: 77}
	return &ringdv1.TopResponse{Keys: []*ringdv1.TopResponse_Row{row}, Unanswered: node2Silent}, nil
}

func (*scriptedMonitor) Events(_ context.Context, r *ringdv1.EventsRequest) (*ringdv1.EventsResponse, error) {
	all := []*ringdv1.Event{{Kind: "slow", Text: "old"}, {Kind: "slow", Fields: []*ringdv1.Event_Field{{Name: "key", Value: steering}}}, {Kind: "serving"}}
	if n := int(r.GetLimit()); n > 0 {
		all = all[max(0, len(all)-n):]
	}
	return &ringdv1.EventsResponse{Events: all, Cursors: map[string]uint64{"node0": 3}}, nil
}

// FollowEvents breaks each stream that comes without cursors.
func (m *scriptedMonitor) FollowEvents(r *ringdv1.EventsRequest, stream ringdv1.Monitor_FollowEventsServer) error {
	if r.GetCursors()["node0"] != 3 {
		past, _ := m.Events(stream.Context(), r)
		_ = stream.Send(past)
		return status.Error(codes.Unavailable, "stopping")
	}
	_ = stream.Send(&ringdv1.EventsResponse{Missed: []string{"node1"}, Events: []*ringdv1.Event{{Kind: "the_end"}}})
	<-stream.Context().Done()
	return nil
}

// runUntil runs a command until it has printed text, and then interrupts it.
func (s *session) runUntil(text string, args ...string) (out, errOut string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	printed := newAnnouncer(text)
	s.out = printed
	defer func() { s.out = nil }()
	go func() {
		select {
		case <-printed.seen:
			cancel()
		case <-ctx.Done():
		}
	}()
	code, _, errOut := s.runContext(ctx, args...)
	if code != exit.OK || !strings.Contains(printed.String(), text) {
		s.t.Fatalf("ringctl %q: exit code %d\n%s%s", args, code, printed, errOut)
	}
	return printed.String(), errOut
}

func hasAll(t *testing.T, out string, all ...string) {
	t.Helper()
	for _, text := range all {
		if !strings.Contains(out, text) || strings.Contains(out, "\x1b") {
			t.Errorf("want %q and no escape character in\n%s", text, out)
		}
	}
}

func alarmed(name string) *ringdv1.HealthResponse {
	return &ringdv1.HealthResponse{Summary: "1 alarm", Alarms: []*ringdv1.Alarm{{
		Name: name, Member: "node2", Severity: ringdv1.Severity_SEVERITY_WARNING, SeenBy: []string{"node2"},
		Detail: steering, Action: "add space", RaisedSeconds: 300,
	}}}
}

func TestAlarms(t *testing.T) {
	s := startMonitored(t, &ringdv1.HealthResponse{Well: true, Summary: "all is well"}, &ringdv1.HealthResponse{Unanswered: node2Silent}, alarmed("disk_low"))
	hasAll(t, s.ok("alarms"), "all is well")
	s.fails(exit.Unavailable, "node2 (it is dead)", "alarms")
	s.fails(exit.Failed, "1 alarm raised", "alarms")
	_, out, _ := s.run("alarms")
	hasAll(t, out, "warning disk_low (node2)", "5 min ago", "seen by   node2", `x\x1b[2J\ny`, "add space")
	hasAll(t, s.ok("alarms", "disk_low"), "add space")
	s.fails(exit.NotFound, "disk_low, no_leader", "alarms", "disk")
}

func TestAlarmsWatch(t *testing.T) {
	silent := &ringdv1.HealthResponse{Unanswered: node2Silent}
	script := []*ringdv1.HealthResponse{alarmed("disk_low"), nil, nil, nil, nil, silent, silent, {}, alarmed("the_end")}
	out, errOut := startMonitored(t, script...).runUntil("the_end", "alarms", "--watch", "--every", "1ms", "-o", "json")
	var changes []string
	for line := range strings.Lines(out) {
		changes = append(changes, parse(t, line)["change"].(string))
	}
	if got := strings.Join(changes, " "); got != "present unknown cleared raised" {
		t.Errorf("the changes are %s", got)
	}
	hasAll(t, errOut, "asking again", "node2 did not answer")
	out, _ = startMonitored(t, script...).runUntil("the_end", "alarms", "--watch", "--every", "1ms")
	hasAll(t, out, "1 alarm\n", "cleared warning disk_low (node2)")
}

func TestEvents(t *testing.T) {
	s := startMonitored(t)
	if out := s.ok("events", "--kind", "slow", "--limit", "1"); strings.Count(out, "\n") != 1 || !strings.Contains(out, `key="x\x1b[2J\ny"`) {
		t.Errorf("the last slow event: %s", out)
	}
	out, errOut := s.runUntil("the_end", "events", "--follow", "-o", "json")
	if strings.Count(out, "\n") != 4 || parse(t, lastLine(out))["kind"] != "the_end" {
		t.Errorf("want each event once:\n%s", out)
	}
	hasAll(t, errOut, "events of node1 were missed")
}

func TestTop(t *testing.T) {
	s := startMonitored(t)
	s.fails(exit.Unavailable, "node2 (it is dead)", "top")
	out, _ := s.runUntil("partition", "top", "--by", "siblings", "--watch")
	hasAll(t, out, "estimates", "SIBLINGS", `"x\x1b[2J\ny"`, " 77 ")
}

func TestCapacity(t *testing.T) {
	s := startMonitored(t)
	hasAll(t, s.ok("capacity", "--data", "1TB"), "no steady growth", "5 min", "ringctl bench", "44 members")
	hasAll(t, s.ok("capacity", "-o", "json"), `"unknown_because": "too_few_requests"`)
	s.fails(exit.Failed, "too few requests", "capacity", "--requests", "1000")
}

func TestStatusHealth(t *testing.T) {
	s := startMonitored(t, &ringdv1.HealthResponse{Well: true, Summary: "all is well"}, alarmed("disk_low"), alarmed("disk_low"), nil)
	s.ok("leave", "node1")
	hasAll(t, "^"+s.ok("status"), "^health      no alarm, but 1 warning\ncluster ", "staged: leave node1")
	hasAll(t, s.ok("status"), "alarm       warning disk_low (node2) for 5 min")
	if doc := parse(t, s.ok("status", "-o", "json")); doc["leader"] != "node0" || doc["health"].(map[string]any)["summary"] != "1 alarm" {
		t.Errorf("as JSON: %v", doc)
	}
	hasAll(t, s.ok("status"), "health      alarms are unknown: ", "leader      node0")
}

func TestMonitorTypedWrong(t *testing.T) {
	s := start(t)
	for typed, says := range map[string]string{
		"alarms x --watch": "only one", "alarms --every 0s": "above 0", "events --level loud": "info, warning or error",
		"events --limit -1": "0 for all", "top --by size": "requests, bytes or siblings", "top --limit 101": "1 to 100",
		"capacity --requests NaN": "above 0", "capacity --data much": "500GB",
	} {
		s.fails(exit.Usage, says, strings.Fields(typed)...)
	}
}
