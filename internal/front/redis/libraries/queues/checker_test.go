package queues

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/format/resp"
)

// TestOnlyCutPopsExplainLosses plays what one connection sends (>) and gets (<) before it is closed.
func TestOnlyCutPopsExplainLosses(t *testing.T) {
	const claimed = ">BRPOP q,<job-1,>HSET claims job-1,<QUEUED,>EXEC"
	for _, c := range []struct {
		name, claim, dead, traffic string
		lost, want                 []job
	}{
		{"a pop without a reply", "", "own", ">BRPOP q", []job{1}, nil},
		{"two jobs for one pop", "", "own", ">BRPOP q", []job{1, 2}, []job{2}},
		{"another server has died", "", "other", ">BRPOP q", []job{1}, []job{1}},
		{"the pop has failed", "", "own", ">BRPOP q,<UNKNOWN", []job{1}, []job{1}},
		{"the job has arrived", "", "own", ">BRPOP q,<job-1,>BRPOP q", []job{1}, []job{1}},
		{"the job was skipped", "", "own", ">BRPOP q,<job-" + strconv.Itoa(1+lanes) + ",>BRPOP q", []job{1}, []job{1}},
		{"a claim without a reply", "claims", "own", claimed, []job{1, 2}, []job{2}},
		{"the job was put back", "claims", "own", claimed + ",<1,>RPUSH q job-1,<1,>BRPOP q", []job{1}, nil},
		{"an answered claim", "claims", "own", claimed + ",<1,>BRPOP q", []job{1}, []job{1}},
	} {
		p := newPops("BRPOP", c.claim)
		conn := p.watch("own")
		for message := range strings.SplitSeq(c.traffic, ",") {
			if words := resp.Bulks(strings.Fields(message[1:])); message[0] == '>' {
				conn.sent(words)
			} else {
				conn.answered(words)
			}
		}
		p.setDead(c.dead)
		conn.closed()
		if got := p.unexplained(c.lost); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v are unexplained, want %v", c.name, got, c.want)
		}
	}
}
