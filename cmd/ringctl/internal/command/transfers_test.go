package command

import (
	"context"
	"io"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

var moving = &ringdv1.TransfersResponse{
	Transfers: []*ringdv1.Transfer{
		{Kind: "hints", Partition: 3, Slot: 1, From: "node0", To: "node1", ItemsDone: 500, ItemsTotal: 2000, BytesDone: 512_000, BytesPerSecond: 256_000, Seconds: 2, Limit: "transfer_rate"},
		{Kind: "anti-entropy", Partition: 5, From: "node0", To: "node2", ItemsDone: 4, BytesDone: 4096, BytesPerSecond: 40_960, Seconds: 0.1},
		{Kind: "verify", Partition: 6, ItemsDone: 17, Seconds: 1},
	},
	Hints:       &ringdv1.TransfersResponse_Hints{Kept: 1500, KeptBytes: 1_500_000, Stored: 2000, Delivered: 500, Refused: 3},
	AntiEntropy: &ringdv1.TransfersResponse_AntiEntropy{Sessions: 100, SessionsFailed: 1, ObjectsSent: 7, BytesSent: 7000, BytesRead: 12_000, KeysDiffered: 8, OldestSeconds: 42},
	Reaping:     &ringdv1.TransfersResponse_Reaping{Reaped: 10, Kept: 2, Stuck: 1},
}

func TestTransfers(t *testing.T) {
	s := start(t)
	if out := s.ok("transfers"); !strings.HasPrefix(out, "no transfer is in progress\n") {
		t.Errorf("it printed\n%s", out)
	}
	s.cluster.SetRepairs(fakecluster.Repairs{Transfers: moving})
	golden(t, "transfers.txt", s.ok("transfers"))
	doc := parse(t, s.ok("transfers", "-o", "json"))
	last := doc["members"].([]any)[2].(map[string]any)
	if last["name"] != "node2" || last["transfers"].(map[string]any)["hints"].(map[string]any)["kept"] != "1500" {
		t.Errorf("as JSON: %v", doc)
	}
	if code, _, errOut := s.run("transfers", "--watch", "-o", "json"); code != exit.Usage || !strings.Contains(errOut, "--watch can't print JSON") {
		t.Errorf("exit code %d\n%s", code, errOut)
	}
	s.fails(exit.Usage, "above 0", "transfers", "--watch", "--every", "0s")
	s.cluster.Stop(0)
	s.fails(exit.Unavailable, "1 of 3 members could not be asked", "transfers")
	_, out, errOut := s.run("transfers", "-o", "json")
	if first := parse(t, out)["members"].([]any)[0].(map[string]any); first["error"] == nil || !strings.Contains(errOut, "node0: ") {
		t.Errorf("with a member gone:\n%s%s", out, errOut)
	}
}

func TestTransfersWatch(t *testing.T) {
	for terminal, want := range map[bool]string{
		true:  "500 of 2000, 512.0 kB, 256.0 kB/s",
		false: "9 transfers, 890.9 kB/s; 4500 hints kept (4.5 MB); oldest comparison 42 s\n",
	} {
		s := start(t)
		s.cluster.SetRepairs(fakecluster.Repairs{Transfers: moving})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		shown := newAnnouncer(want)
		s.outTerminal, s.out = terminal, shown
		go func() {
			<-shown.seen
			cancel()
		}()
		if code, _, errOut := s.runContext(ctx, "transfers", "--watch", "--every", "10ms"); code != exit.OK {
			t.Errorf("exit code %d\n%s", code, errOut)
		}
		if terminal && !strings.Contains(shown.String(), "hints 3 node0 > node1 (slot 1)") {
			t.Errorf("it showed\n%s", shown.String())
		}
	}
}

// TestTransfersWatchOutlastsMembers: it goes on until it is ended, also while no member answers.
func TestTransfersWatchOutlastsMembers(t *testing.T) {
	s := start(t)
	s.cluster.SetRepairs(fakecluster.Repairs{Transfers: moving})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	shown, alone := newAnnouncer("9 transfers"), newAnnouncer("asking again")
	s.out = io.MultiWriter(shown, alone)
	go func() {
		<-shown.seen
		for i := range 3 {
			s.cluster.Stop(i)
		}
		<-alone.seen
		cancel()
	}()
	if code, _, errOut := s.runContext(ctx, "transfers", "--watch", "--every", "10ms", "--timeout", patient.String()); code != exit.OK {
		t.Errorf("exit code %d\n%s", code, errOut)
	}
}

func TestNoAnswerIsNotNothing(t *testing.T) {
	s := start(t)
	for refusal, want := range map[codes.Code]exit.Code{codes.PermissionDenied: exit.Denied, codes.Internal: exit.Unavailable} {
		s.cluster.SetRepairs(fakecluster.Repairs{TransfersError: status.Error(refusal, "refused")})
		if code, out, errOut := s.run("transfers"); code != want || out != "" {
			t.Errorf("%v: exit code %d\n%s%s", refusal, code, out, errOut)
		}
	}
	s.cluster.SetRepairs(fakecluster.Repairs{TransfersError: status.Error(codes.PermissionDenied, "no grant")})
	ctx, cancel := context.WithTimeout(t.Context(), patient)
	defer cancel()
	if code, out, _ := s.runContext(ctx, "transfers", "--watch"); code != exit.Denied || out != "" {
		t.Errorf("--watch: exit code %d\n%s", code, out)
	}
	s.cluster.SetRepairs(fakecluster.Repairs{})
	s.cluster.Stop(0)
	if _, out, _ := s.run("transfers"); !strings.HasPrefix(out, "no transfer is in progress at the members that answered\n") || !strings.Contains(out, "2 of 3") {
		t.Errorf("with a member gone:\n%s", out)
	}
	if _, out, _ := startMonitored(t).run("top"); !strings.Contains(out, "requests/s at the members that answered") {
		t.Errorf("top with a member gone:\n%s", out)
	}
}
