package event_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"log/slog"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/base/event"
)

func busTo(w io.Writer, level slog.Level) *event.Bus {
	return event.NewBus(slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level})))
}

func TestEventReachesLogStreamAndTally(t *testing.T) {
	var log bytes.Buffer
	bus := busTo(&log, slog.LevelWarn)
	addresses := []string{"a", "b"}
	event.MemberLost.Report(bus.Logger().With("from", "x"), "peer", "b\n\xff", "error", errors.New("gone"), "at", addresses,
		slog.Group("tls", "days", 3))
	addresses[0] = "changed"
	event.MemberBack.Report(bus.Logger(), "peer", "b") // below the log's level
	bus.Close()

	want := `msg="a member can't be reached" from=x peer="b\n\xff" error=gone at="[a b]" tls.days=3 event=member_lost` + "\n"
	if _, got, _ := strings.Cut(log.String(), "level=WARN "); got != want {
		t.Errorf("the log has %q, want %q", got, want)
	}
	events, last, missed := bus.Since(0)
	if len(events) != 2 || events[1].Kind != event.MemberBack || events[1].Number != last || missed {
		t.Fatalf("got %+v up to %d, missed %v", events, last, missed)
	}
	fields := []event.Field{
		{Name: "from", Value: "x"},
		{Name: "peer", Value: "b\n\uFFFD"},
		{Name: "error", Value: "gone"},
		{Name: "at", Value: "[a b]"},
		{Name: "tls.days", Value: "3"},
	}
	if !slices.Equal(events[0].Fields, fields) {
		t.Errorf("got %q, want %q", events[0].Fields, fields)
	}
	if all, _ := bus.Counts(); len(all) != 2 || all[event.MemberBack] != 1 || all[event.MemberLost] != 1 {
		t.Errorf("tallies: %+v", all)
	}
}

func TestLogHasNoKeyNames(t *testing.T) {
	var log bytes.Buffer
	bus := busTo(&log, slog.LevelDebug)
	const name = "s3cret \"id\" \xff"
	inText := fmt.Errorf("key %q in bucket %q is locked", name, "b")
	event.SlowRequest.Report(bus.Logger(), slog.Group("", "key", name), "to_key", name, "error", inText)
	event.MemberLost.Report(bus.Logger().With("key", name), "detail", `cut off at key "s3cr`, "to_key", "other")
	bus.Close()
	bus.Logger().Debug(inText.Error(), "error", inText)

	if strings.Contains(log.String(), "s3cr") || strings.Count(log.String(), "is locked") != 3 {
		t.Errorf("the log has %s", &log)
	}
	hashes := regexp.MustCompile(`#[0-9a-f]{12}\b`).FindAllString(log.String(), -1)
	if len(hashes) != 8 || strings.Count(log.String(), hashes[0]) != 6 {
		t.Errorf("one name should have one hash, and other names another: %s", &log)
	}
	events, _, _ := bus.Since(0)
	if got := events[0].Field("error"); got != inText.Error() || !strings.HasPrefix(events[0].Field("key"), "s3cret") {
		t.Errorf("the event has %q", events[0].Fields)
	}
}

// hanging is a log handler that blocks until the channel is closed.
type hanging chan struct{}

func (h hanging) Enabled(context.Context, slog.Level) bool  { return true }
func (h hanging) Handle(context.Context, slog.Record) error { <-h; return nil }
func (h hanging) WithAttrs([]slog.Attr) slog.Handler        { return h }
func (h hanging) WithGroup(string) slog.Handler             { return h }

func TestReportingDoesNotWaitForTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := make(hanging)
		defer close(log)
		bus, began := event.NewBus(slog.New(log)), time.Now()
		const n = 10_000
		for i := range n {
			event.MemberLost.Report(bus.Logger(), "i", i)
		}
		all, dropped := bus.Counts()
		if time.Since(began) > 0 || all[event.MemberLost] != n || dropped < n/2 || dropped >= n {
			t.Errorf("after %v: counted %d, dropped %d", time.Since(began), all[event.MemberLost], dropped)
		}
		if events, _, _ := bus.Since(0); len(events) != event.KeptMax || events[len(events)-1].Field("i") != "9999" {
			t.Errorf("%d events are kept", len(events))
		}
		if bus.Close(); time.Since(began) > 5*time.Second {
			t.Errorf("Close took %v", time.Since(began))
		}
	})
}

func TestLastWordsAreWritten(t *testing.T) {
	var log bytes.Buffer
	bus := busTo(&log, slog.LevelInfo)
	event.DiskReadFailed.Report(bus.Logger())
	event.StoreFailed.Report(bus.Logger()) // the process would exit now
	if got := log.String(); !strings.Contains(got, "disk_read_failed") || !strings.Contains(got, "store_failed") {
		t.Errorf("the log has %q", got)
	}
	bus.Close()
	if event.MemberLost.Report(bus.Logger()); !strings.Contains(log.String(), "member_lost") {
		t.Error("an event after Close is not in the log")
	}
}

func TestRepeatsAreOnlyCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bus := busTo(io.Discard, slog.LevelInfo)
		defer bus.Close()
		for range 90 {
			event.GossipKeyRefused.Report(bus.Logger())
			time.Sleep(time.Second)
		}
		events, _, _ := bus.Since(0)
		all, _ := bus.Counts()
		if len(events) != 2 || events[1].Field("omitted_before") != "59" || all[event.GossipKeyRefused] != 90 {
			t.Errorf("got %+v, and counted %d", events, all[event.GossipKeyRefused])
		}
	})
}

func TestSince(t *testing.T) {
	bus := busTo(io.Discard, slog.LevelError)
	defer bus.Close()
	_, first, _ := bus.Since(0)
	const n = 2*event.KeptMax + 500
	for range n {
		event.MemberLost.Report(bus.Logger())
	}
	for name, c := range map[string]struct {
		cursor uint64
		events int
		missed bool
	}{
		"no cursor":                {0, event.KeptMax, false},
		"up to date":               {first + n, 0, false},
		"a few behind":             {first + n - 3, 3, false},
		"just within":              {first + n - event.KeptMax, event.KeptMax, false},
		"too far behind":           {first + n - event.KeptMax - 1, event.KeptMax, true},
		"of a start in the future": {first + n + 1, event.KeptMax, true},
	} {
		events, last, missed := bus.Since(c.cursor)
		if len(events) != c.events || missed != c.missed || last != first+n || len(events) > 0 && events[len(events)-1].Number != last {
			t.Errorf("%s: %d events up to %d, missed %v", name, len(events), last-first, missed)
		}
	}
}

func TestNamesAreDistinct(t *testing.T) {
	name, before := regexp.MustCompile(`^[a-z]+(_[a-z]+)*$`), ""
	for _, k := range event.Kinds() {
		if k.Name == before || !name.MatchString(k.Name) || k.Text == "" {
			t.Errorf("kind %q with the text %q", k.Name, k.Text)
		}
		before = k.Name
	}
}

// The parts of a member report events, and never log directly above the debug level. A direct line would be missing
// from metrics and from the event stream.
func TestPartsReportOnlyEvents(t *testing.T) {
	isLogger := regexp.MustCompile(`^[lL]og(ger)?$`)
	for _, dir := range []string{
		"internal/admin", "internal/front/grpc", "cluster", "storage/pebblestore", "internal/access/audit", "internal/access/certs", "internal/member", "internal/monitor", "internal/peer",
		"internal/access/tlsport", "internal/member/coordinator", "internal/member/data", "internal/member/maintenance", "internal/member/ports",
	} {
		files, _ := filepath.Glob(filepath.Join("../../..", dir, "*.go"))
		if len(files) == 0 {
			t.Errorf("%s has no files", dir)
		}
		for _, path := range slices.DeleteFunc(files, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for n := range ast.Preorder(file) {
				call, ok := n.(*ast.SelectorExpr)
				if !ok || !slices.Contains([]string{"Info", "Warn", "Error"}, call.Sel.Name) {
					continue
				}
				receiver, _ := call.X.(*ast.Ident)
				if field, ok := call.X.(*ast.SelectorExpr); ok {
					receiver = field.Sel
				}
				if receiver != nil && isLogger.MatchString(receiver.Name) {
					t.Errorf("%s calls %s.%s: declare a kind of event, and report that", path, receiver.Name, call.Sel.Name)
				}
			}
		}
	}
}
