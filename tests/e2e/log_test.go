package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// warningsOf returns the lines of a member's log above the level info. It leaves out the warning that the disk is nine tenths
// full, because that depends on the machine.
func warningsOf(p *proctest.Process) (lines []string) {
	for l := range strings.Lines(p.Log()) {
		if strings.Contains(l, " level=WARN ") && !strings.Contains(l, " event=disk_space_low") || strings.Contains(l, " level=ERROR ") {
			lines = append(lines, l)
		}
	}
	return lines
}

// The test is not parallel: if other clusters took the cores, members would be right to warn of slow answers.
func TestHealthyStartLogsNoWarningAndALostMemberOne(t *testing.T) {
	// Comparisons and raft fail again and again while the member is away. The alarm would come much later.
	c := proctest.StartPartitioned(t, 3, 256, proctest.Args("--alarm-patience", "100"))
	for _, m := range c.Members {
		defer m.Kill()
	}
	for _, m := range c.Members {
		if lines := warningsOf(m); len(lines) > 0 {
			t.Fatalf("the start of %s: %q", m.Name, lines)
		}
	}
	c.Members[2].Kill()
	for _, m := range c.Members[:2] {
		wait.For(t, m.Name+" and its gossip to notice the loss", func(ctx context.Context) error {
			alive, err := process.Metric(ctx, m.At.HTTP, `ringd_peer_gossip_alive{peer="m2"}`)
			if err == nil && (alive > 0 || !strings.Contains(m.Log(), "event=member_lost")) {
				err = fmt.Errorf("gossip sees it: %v; the log has %s", alive, m.Log())
			}
			return err
		})
		if lines := warningsOf(m); len(lines) != 1 || !strings.Contains(lines[0], "peer=m2") {
			t.Errorf("%s after the loss of a member: %q", m.Name, lines)
		}
	}
}
