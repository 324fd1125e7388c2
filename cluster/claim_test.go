package cluster

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/ring"
)

// TestAgreementToAClaim checks that a member agrees to one claim at a time, across restarts, until the claimant
// withdraws it.
func TestAgreementToAClaim(t *testing.T) {
	h := newHost(t, newFakeNet(), "empty")
	for _, step := range []struct {
		what           string
		from           byte
		number         uint64
		claims, yields bool
	}{
		{"a poll, which binds nobody", 2, 0, false, true},
		{"a claim", 1, 2, true, true},
		{"a rival's claim", 2, 9, true, false},
		{"a delayed poll from before the claim", 1, 1, false, false},
		{"the rival's second claim", 2, 10, true, false},
		{"the withdrawal", 1, 2, false, true},
		{"the rival's third claim", 2, 11, true, true},
	} {
		check(t, h.prepare(joining("other:1")))
		a := h.handle(callClaim, callRequest{From: memberID(step.from), Founder: &datadir.FounderClaim{Number: step.number}, Claims: step.claims})
		wantEqual(t, step.what, a, callResponse{From: h.node.ID(), Yields: step.yields})
		h.stop()
	}
}

// TestCandidateYields checks that a candidate yields only to a lower id with the same shape of cluster.
func TestCandidateYields(t *testing.T) {
	h := newHost(t, newFakeNet(), "empty")
	ask := func(from ring.MemberID, partitions, replicas int) callResponse {
		return h.handle(callClaim, callRequest{From: from, Claims: true, Founder: &datadir.FounderClaim{Partitions: partitions, Replicas: replicas}})
	}
	check(t, h.prepare(begin))
	wantEqual(t, "yields without --join", ask(memberID(1), 16, 3).Yields, false)
	h.stop()
	check(t, h.prepare(begin, joining("other:1")))
	wantEqual(t, "yields to a higher id", ask(ring.MemberID(bytes.Repeat([]byte{0xff}, 16)), 16, 3).Yields, false)
	wantEqual(t, "refuses other partitions", ask(memberID(1), 8, 3).Err != nil, true)
	wantEqual(t, "refuses other replicas", ask(memberID(1), 16, 2).Err != nil, true)
	mend := h.breakFile(datadir.IdentityFile)
	wantEqual(t, "yields without saving the claim", ask(memberID(1), 16, 3).Yields, false)
	mend()
	wantEqual(t, "yields to a lower id", ask(memberID(1), 16, 3).Yields, true)
}

// TestWhenACandidateFounds checks whether and when a candidate becomes the founder. Member a always yields, and
// the script plays member b.
func TestWhenACandidateFounds(t *testing.T) {
	const wait, never = 10 * time.Second, -1
	var h *host
	yields, objects := answers(callResponse{From: memberID(2), Yields: true}), answers(callResponse{From: memberID(2)})
	// meanwhile yields after another call has reached the candidate.
	meanwhile := func(kind string, q callRequest) script {
		return func(ctx context.Context, _ string, _ callRequest) (callResponse, error) {
			h.handle(kind, q)
			return yields(ctx, kind, q)
		}
	}
	claimOfB := callRequest{From: memberID(2), Claims: true, Founder: &datadir.FounderClaim{GRPC: "b:1", Partitions: 16, Replicas: 3}}
	for name, c := range map[string]struct {
		b      []script
		after  time.Duration
		claims uint64
	}{
		"all yield":                      {[]script{yields}, 0, 1},
		"one is silent":                  {[]script{disconnects}, wait, 1},
		"an objection restarts the wait": {[]script{neverAnswers, neverAnswers, objects, disconnects}, wait + 2*callTimeout, 1},
		"one objects":                    {[]script{objects}, never, 0},
		"one objects to the claim":       {[]script{yields, objects}, never, 1},
		"the second claim succeeds":      {[]script{yields, objects, yields}, 0, 2},
		"one misses the claim":           {append(slices.Repeat([]script{neverAnswers}, 5), yields, disconnects, objects), never, 1},
		"a late objection":               {append(slices.Repeat([]script{neverAnswers}, 5), disconnects, objects), never, 1},
		"a cluster appears":              {[]script{yields, ofOtherCluster}, never, 1},
		"a cluster is announced":         {[]script{yields, meanwhile(callState, callRequest{Founder: &datadir.FounderClaim{GRPC: "c:1"}}), yields}, never, 1},
		"it agreed to another claim":     {[]script{meanwhile(callClaim, claimOfB), yields, disconnects}, never, 0},
		"that claimant lost its disk":    {[]script{meanwhile(callClaim, claimOfB), answers(callResponse{From: memberID(3), Yields: true})}, 0, 1},
	} {
		virtually(t, name, func(t *testing.T) {
			h = newHost(t, newFakeNet(), "candidate")
			check(t, h.prepare(begin, joining("a:1", "alias:1", "b:1"), func(c *Config) { c.BootstrapWait = wait }))
			must(h.dir.Claim(h.addr)) // left by a process that crashed
			h.net.mu.hosts["alias:1"] = h.transport
			var lastClaim uint64 = 1
			h.net.play("a:1", func(_ context.Context, _ string, q callRequest) (callResponse, error) {
				if q.Claims {
					lastClaim = q.Founder.Number
				}
				return callResponse{From: memberID(1), Yields: true}, nil
			})
			h.net.play("b:1", c.b...)
			began := time.Now()
			founds, err := h.node.bootstrapper.becomeFounder(t.Context())
			if took := time.Since(began); founds != (c.after != never) || founds && (took < c.after || took > c.after+time.Second) {
				t.Errorf("founds: %v after %v, %v", founds, took, err)
			}
			wantEqual(t, "claims", lastClaim-1, c.claims)
			wantEqual(t, "its own claim stands", h.dir.Founder().ID == h.node.ID(), founds)
		})
	}
}

// TestLoneCandidateWaits checks that a candidate waits for others even if --join leads only to itself so far.
func TestLoneCandidateWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost(t, newFakeNet(), "candidate")
		check(t, h.prepare(begin, joining(h.addr, "alias:1"), func(c *Config) { c.BootstrapWait = 10 * time.Second }))
		h.net.mu.hosts["alias:1"] = h.transport
		began := time.Now()
		check(t, h.node.bootstrapper.enterCluster(t.Context()))
		wantEqual(t, "wait", time.Since(began).Truncate(time.Second), 10*time.Second)
	})
}
