package cluster

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// survivor returns a member that runs raft without a leader, and switches logs after a recovery.
func survivor(t *testing.T) *host {
	h := idleHost(t, func(c *Config) { c.heartbeat = 0 })
	check(t, h.node.consensus.enterLog())
	h.node.running.Go(h.node.consensus.keepLog)
	synctest.Wait()
	return h
}

// TestRecoveryAsksTheOthers checks every reason for which a recovery must not create a log.
func TestRecoveryAsksTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := idleHost(t).node.Recover(within(t), true)
		mustSay(t, err, "is not running raft")
		h := survivor(t)
		s := h.node.State()
		refused := func(words string, peer script) {
			t.Helper()
			h.net.play("m2:1", peer)
			_, err := h.node.Recover(within(t), true)
			mustSay(t, err, words)
			if r := h.node.State().Recovery; r != nil && r.By == h.node.ID() {
				t.Fatal("the member has recovered")
			}
		}
		refused("have a leader, m1", leads(s))
		refused("scripted refusal", saysRemoved)
		refused("can't be read", answers(callResponse{State: []byte("{}")}))
		for _, file := range []string{datadir.IdentityFile, datadir.StateFile} {
			mend := h.breakFile(file)
			refused(file, disconnects)
			mend()
		}
		refused("m2 began recovery generation 2", answers(callResponse{State: must(recoveredBy(s, 2).Encode())}))
	})
}

// TestRecoveryOutcome checks that a recovery starts from the newest state, and returns when the new log works.
func TestRecoveryOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := survivor(t)
		front := addMember(9)
		front.AddMember.Member.Role = state.RoleGateway
		s := after(h.node.State(), front)
		h.adopt(s)
		newest := afterCommit(replaceM3(s), addMember(5), stageChange(5, state.Change{Join: true}))
		h.net.play("m1:1", answers(callResponse{State: must(s.Encode())}))
		h.net.play("m2:1", answers(callResponse{State: must(newest.Encode())}))
		h.net.play("m3:1", ofOtherCluster)
		h.net.play("m9:1", leads(s)) // A gateway may remember a leader that is gone.
		began := time.Now()
		got := must(h.node.Recover(within(t), true))
		wantEqual(t, "wait for a leader", got.State.Recovery.At.Sub(began), 6*time.Second)
		wantEqual(t, "reached", got.Reached, []ring.MemberID{memberID(1), memberID(2)})
		wantEqual(t, "cancelled", got.Cancelled, len(newest.Moves)-len(recoveredBy(newest, 1).Moves))
		wantEqual(t, "the log is still to begin", h.dir.MustBegin(got.State.Log()), false)
		check(t, h.node.consensus.propose(create("b")))
	})
}

// TestUnfinishedRecovery checks the result of a recovery that is saved, but has no leader yet.
func TestUnfinishedRecovery(t *testing.T) {
	virtually(t, "the caller gives up", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), recoverAfter+time.Second)
		defer cancel()
		_, err := survivor(t).node.Recover(ctx, true)
		wantKind(t, err, replica.KindUnknown)
	})
	virtually(t, "another recovery wins", func(t *testing.T) {
		h := survivor(t)
		winner := recoveredBy(recoveredBy(h.node.State(), 1), 1)
		time.AfterFunc(recoverAfter+time.Second, func() { h.adopt(winner) })
		_, err := h.node.Recover(within(t), true)
		wantKind(t, err, replica.KindAborted)
		clock.Sleep(t.Context(), time.Second)
		wantEqual(t, "log", h.node.consensus.raft.Load().Name(), winner.Log())
		wantEqual(t, "servers of the other member's log", len(h.node.Roles()), 0)
	})
}

// TestSwitchingLogs checks that a member leaves nothing of its old log behind after each recovery, and ends if a
// recovery does not know it.
func TestSwitchingLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := survivor(t)
		check(t, h.dir.SetStarts(state.StartRecord{Count: 1}))
		for range 2 {
			old, s := h.node.consensus.raft.Load(), recoveredBy(h.node.State(), 1)
			check(t, h.restore(h.node.State()))
			h.adopt(s)
			clock.Sleep(t.Context(), time.Second)
			wantEqual(t, "old log", old.Raft().State(), raft.Shutdown)
			wantEqual(t, "directories", must(filepath.Glob(h.dir.Path("raft*"))), []string{h.dir.Path("raft." + s.Log())})
			wantEqual(t, "the new log counts as lost", h.node.LogLost(), false)
			check(t, h.applyEntry(state.Command{Bootstrap: s}))
		}
		s := recoveredBy(h.node.State(), 1)
		delete(s.Members, h.node.ID())
		h.adopt(s)
		mustSay(t, h.awaitFailure(), "no surviving member knew")
	})
}

// TestLogThatCannotBeOpened checks that the member ends with advice, at its start or after a recovery.
func TestLogThatCannotBeOpened(t *testing.T) {
	spoil := func(h *host, log string) {
		check(h.t, os.MkdirAll(filepath.Join(h.dir.Path(datadir.LogDir(log)), logFileName), 0o700)) // reads of it fail
	}
	h := idleHost(t)
	spoil(h, "")
	mustSay(t, h.node.Start(within(t)), "remove", logFileName)
	synctest.Test(t, func(t *testing.T) {
		h := survivor(t)
		s := recoveredBy(h.node.State(), 1)
		spoil(h, s.Log())
		h.adopt(s)
		mustSay(t, h.awaitFailure(), "remove", logFileName)
	})
}
