package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

func TestJoinOutlastsElections(t *testing.T) {
	electing := answers(callResponse{Err: &callError{Kind: errNoLeader.Kind, Field: errNoLeader.Field, Message: errNoLeader.Message}})
	virtually(t, "the cluster has no leader for long, and then falls silent", func(t *testing.T) {
		const elections = 5 * joinWithin
		h, began := newHost(t, newFakeNet(), "new"), time.Now()
		h.net.play("a:1", func(ctx context.Context, kind string, q callRequest) (callResponse, error) {
			if time.Since(began) < elections {
				return electing(ctx, kind, q)
			}
			return disconnects(ctx, kind, q)
		})
		check(t, h.prepare(func(c *Config) { c.Join = []string{"a:1"} }))
		err := h.node.bootstrapper.enterCluster(t.Context())
		wantEqual(t, "is not admitted", errors.Is(err, errNotAdmitted), true)
		wantEqual(t, "time until it gives up", time.Since(began).Round(time.Second), elections+joinWithin)
	})
}

func TestJoinWaitsForASlowLog(t *testing.T) {
	virtually(t, "each answer takes longer than a first attempt", func(t *testing.T) {
		h := newHost(t, newFakeNet(), "new")
		h.net.play("a:1", func(ctx context.Context, _ string, _ callRequest) (callResponse, error) {
			if !clock.Sleep(ctx, 3*callTimeout) {
				return callResponse{}, ctx.Err()
			}
			return callResponse{Err: &callError{Kind: replica.KindPrecondition, Message: "the log's verdict"}}, nil
		})
		check(t, h.prepare(joining("a:1")))
		err := h.node.bootstrapper.enterCluster(t.Context())
		wantEqual(t, "the outcome", fmt.Sprint(err), "joining at a:1: the log's verdict")
	})
}

func TestAddressOfARunningMemberIsRefused(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := newCluster(t, f, 4)
	admitter, original := hosts[0], hosts[3]
	admitter.await("the fourth member", func() bool { return len(admitter.node.State().Members) == 4 })
	h := newHost(t, f, "new")
	h.addr = original.addr
	check(t, h.prepare(joining(admitter.addr)))
	f.mu.Lock()
	f.mu.hosts[original.addr] = original.transport // the address still leads to the original
	f.mu.Unlock()
	wantEqual(t, "is refused", state.IsRefusal(h.node.Start(within(t))), true)
	wantEqual(t, "names the member", strings.Contains(admitter.node.AddressConflict(), "running member "+original.name), true)

	h.stop()
	original.stop()
	h.start(joining(admitter.addr))
	wantEqual(t, "the conflict after the join", admitter.node.AddressConflict(), "")
}
