package differential

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/testing/redistest"
)

var (
	seed     = flag.Uint64("seed", 1, "the seed of the commands; 0 draws one")
	commands = flag.Int("commands", 0, "how many commands to compare in each protocol, in place of a short run")
)

const (
	// pipelineLength is the number of commands that are sent at once.
	pipelineLength = 200
	// progressEvery is the number of commands between two lines of a long run's log.
	progressEvery = 50_000
)

// A server answers commands.
type server interface {
	Pipeline(commands [][]string) []resp.Reply
}

// A reference is a connection to Redis itself.
type reference struct {
	*redistest.Conn
	is70    bool
	version resp.Version
}

// A pair is ringd and Redis with the same data.
type pair struct {
	t      *testing.T
	ringd  server
	redis  reference
	stalls *int
}

// inBothProtocols runs a test for each protocol, with an empty Redis.
func inBothProtocols(t *testing.T, connect func(*testing.T, resp.Version) server, test func(pair, *rand.Rand)) {
	t.Helper()
	for _, version := range []resp.Version{resp.Version2, resp.Version3} {
		t.Run(fmt.Sprint("RESP", version), func(t *testing.T) {
			// Redis keeps the order of a hash only while it has few and short values. It trims a stream by whole nodes.
			settings := "--databases 32 --hash-max-listpack-value 100000 --hash-max-listpack-entries 100000 --stream-node-max-entries 1"
			conn := redistest.Dial(t, redistest.StartRedis(t, strings.Fields(settings)...))
			release := conn.Call("HELLO", fmt.Sprint(version)).Elements[3].Text
			redis := reference{conn, strings.HasPrefix(release, "7.0."), version}
			if !redis.is70 && !strings.HasPrefix(release, "7.2.") {
				t.Skipf("it needs Redis 7.0 or 7.2, not %s", release)
			}
			drawn := cmp.Or(*seed, rand.Uint64())
			t.Logf("Redis %s, seed %d", release, drawn)
			test(pair{t, connect(t, version), redis, new(int)}, rand.New(rand.NewPCG(drawn, uint64(version))))
		})
	}
}

// compare sends requests to both servers, and reports the first difference. It returns how many were refused.
func (p pair) compare(requests ...request) (refused int) {
	p.t.Helper()
	lines := linesOf(requests)
	got, want := p.send(lines)
	var queued []request
	for i, r := range requests {
		agrees := p.redis.agrees(r, got[i], want[i])
		switch {
		case want[i].IsError():
			refused++
		case r.subject == "multi":
			queued = nil
		case want[i].Text == "QUEUED":
			queued = append(queued, r)
		case r.subject == "exec" && want[i].Kind == resp.KindArray:
			agrees = got[i].Kind == resp.KindArray && len(got[i].Elements) == len(queued)
			for j, inner := range queued {
				agrees = agrees && p.redis.agrees(inner, got[i].Elements[j], want[i].Elements[j])
			}
		}
		if !agrees {
			for j := max(0, i-20); j < i; j++ {
				p.t.Logf("%.500s: %.500v", fmt.Sprintf("%.60q", lines[j]), want[j])
			}
			p.t.Errorf("the replies differ: %.2000s\nringd: %.2000v\nRedis: %.2000v", fmt.Sprintf("%.1000q", r.args), got[i], want[i])
			break
		}
	}
	return refused
}

func linesOf(requests []request) [][]string {
	lines := make([][]string, len(requests))
	for i, r := range requests {
		lines[i] = r.args
	}
	return lines
}

// compareRandom compares at least count requests of a generator.
func (p pair) compareRandom(g generator, count int) {
	p.t.Helper()
	sent, refused := 0, 0
	for sent < count {
		var requests []request
		for len(requests) < pipelineLength {
			requests = append(requests, g.next()...)
		}
		sent += len(requests)
		if refused += p.compare(requests...); p.t.Failed() {
			p.t.Fatalf("after %d commands", sent)
		}
		if sent%progressEvery < len(requests) && sent >= progressEvery {
			p.t.Logf("%d commands so far", sent)
		}
	}
	p.t.Logf("%d commands got equal replies; %d of those were errors", sent, refused)
	if refused > sent/2 {
		p.t.Error("most commands were refused, so the run shows little")
	}
}
