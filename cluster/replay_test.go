package cluster

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
)

// TestReplayGivesTheStatesOfEachRelease replays raft logs, as a member does at its first start after
// an upgrade. A different result would contradict the member's saved state.
//
// Each file was written by the state package of its release, and must never change. A line has a
// command. Before it stands the word "refused", or the start of the contentHash of the next state.
// The first paragraph creates a cluster, and each later paragraph continues the first. Most of them try
// a feature beside a member that lacks it, use it after that member's upgrade, and try a downgrade.
func TestReplayGivesTheStatesOfEachRelease(t *testing.T) {
	for minor := 1; minor <= 8; minor++ {
		release := fmt.Sprint("0.", minor)
		t.Run(release, func(t *testing.T) {
			log, err := os.ReadFile("testdata/replay/" + release + ".log")
			check(t, err)
			paragraphs := strings.Split(string(log), "\n\n")
			created := replay(t, nil, paragraphs[0])
			for _, paragraph := range paragraphs[1:] {
				replay(t, created, paragraph)
			}
		})
	}
}

// replay applies the commands of a paragraph to s, up to the first one that has another outcome.
func replay(t *testing.T, s *state.State, paragraph string) *state.State {
	t.Helper()
	title, lines, _ := strings.Cut(paragraph, "\n")
	for line := range strings.Lines(lines) {
		want, encoded, _ := strings.Cut(line, " ")
		c, err := state.DecodeCommand([]byte(encoded))
		check(t, err)
		s, err = s.Apply(c)
		got := "refused"
		if err == nil {
			got = contentHash(s)
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: the outcome is %s (error: %v), want %s for %s", title, got, err, want, encoded)
			break
		}
	}
	return s
}
