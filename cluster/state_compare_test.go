package cluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
)

// asEarlierRelease rewrites the saved state and the log of a stopped member without checksums, and passes
// their contents through two functions.
func (h *host) asEarlierRelease(changeState, changeEntry func([]byte) []byte) {
	check(h.t, os.WriteFile(h.dir.Path(datadir.StateFile), changeState(must(must(h.dir.SavedState()).Encode())), 0o600))
	f := h.openLogFile()
	var entries []*raft.Log
	for i := must(f.FirstIndex()); i <= must(f.LastIndex()); i++ {
		e := new(raft.Log)
		check(h.t, f.GetLog(i, e))
		e.Extensions = nil
		e.Data = changeEntry(e.Data)
		entries = append(entries, e)
	}
	check(h.t, errors.Join(f.StoreLogs(entries), f.Close()))
}

// leadsFirst makes a member win the next election against members with waitsLong.
func leadsFirst(c *Config) { c.heartbeat = 500 * time.Millisecond }

func waitsLong(c *Config) { c.heartbeat = 2 * time.Second }

// TestWrongStateIsReplaced gives one member of three a wrong state that no checksum covers. It must discard
// that state, and no other member may take it.
func TestWrongStateIsReplaced(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ state, entry func([]byte) []byte }{
		"log":  {bytes.Clone, flipSeed},
		"file": {flipSeed, bytes.Clone},
		"both": {flipSeed, flipSeed},
	} {
		for _, role := range []string{"follower", "leader"} {
			t.Run(name+"-"+role, func(t *testing.T) {
				t.Parallel()
				hosts := newCluster(t, newFakeNet(), 3, func(c *Config) { c.HashSeed = 42 })
				converge(t, hosts, "first")
				h, others := hosts[2], hosts[:2]
				h.stop()
				h.asEarlierRelease(c.state, c.entry)
				if role == "leader" {
					for _, other := range others {
						other.stop()
					}
				}
				h.start(leadsFirst)
				for _, other := range others {
					if other.node == nil {
						other.start(waitsLong)
					}
				}
				wantEqual(t, "end of the wrong member", h.awaitFailure(), ErrStateDiscarded)
				h.stop()
				var log eventLog
				h.start(log.attach)
				wantEqual(t, "damage is reported", log.hasDamage(), true)
				converge(t, hosts, "second")
				for _, h := range hosts {
					check(t, h.failure())
					wantEqual(t, "the seed is right", bytes.Contains(must(h.node.State().Encode()), []byte(`"seed":42`)), true)
				}
			})
		}
	}
}

// TestVersionFromTheFuture checks that a member discards a saved state whose version is too high. No
// other member has that version to compare it with.
func TestVersionFromTheFuture(t *testing.T) {
	t.Parallel()
	h := follower(t, newCluster(t, newFakeNet(), 3))
	s := *h.node.State()
	h.stop()
	s.Version += 80
	check(t, os.WriteFile(h.dir.Path(datadir.StateFile), must(s.Encode()), 0o600))
	h.start()
	wantEqual(t, "end", h.awaitFailure(), ErrStateDiscarded)
	h.stop()
	h.start()
	h.started()
	wantEqual(t, "the version is lower", h.node.State().Version < s.Version, true)
}

// TestUpgradeAddsChecksums checks that the files of an earlier release raise no alarm, and are protected afterwards.
func TestUpgradeAddsChecksums(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 3)
	converge(t, hosts, "first")
	h := hosts[2]
	h.stop()
	h.asEarlierRelease(bytes.Clone, bytes.Clone)
	var log eventLog
	h.start(log.attach)
	converge(t, hosts, "second")
	wantEqual(t, "alarm", log.hasDamage() || log.has(event.StateDiffers.Text), false)
	h.stop()
	rewrite(t, filepath.Join(h.path, datadir.RaftDir, logFileName), flipSeed)
	h.start(log.attach)
	wantEqual(t, "a flipped bit is found", log.has("checksum is wrong"), true)
}

func withWrongSeed(s *state.State) *state.State {
	return must(state.Decode(flipSeed(must(s.Encode()))))
}

func votesFor(n byte, s *state.State) script {
	return answers(callResponse{From: memberID(n), Vote: stateVote{Hash: contentHash(s), IsLogged: true}})
}

// TestDisputedState checks that a member neither discards nor passes on its state while no majority decides.
func TestDisputedState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log eventLog
		h := idleHost(t, log.attach)
		s := h.node.State()
		check(t, h.restore(s))
		h.net.play("m1:1", votesFor(1, withWrongSeed(s)))
		h.node.comparer.start()
		clock.Sleep(t.Context(), time.Minute)
		wantEqual(t, "the dispute is reported", log.has(event.StateDiffers.Text), true)
		for _, kind := range []string{callJoin, callReturn, callState, callApply, callRecovered} {
			wantEqual(t, kind, h.handle(kind, callRequest{}).Err, &callError{Kind: replica.KindUnavailable, Message: errStateInDoubt.Message})
		}
		_, snapshotErr := (*fsm)(h.node.consensus).Snapshot()
		for _, err := range []error{
			snapshotErr,
			h.node.consensus.propose(create("b")),
			h.node.consensus.logConfig("").CheckState(),
		} {
			mustSay(t, err, errStateInDoubt.Message)
		}
		pushes := h.net.play("other:1", leads(s))
		h.node.exchangeStates("other:1")
		wantEqual(t, "states sent", pushes.Load(), 0)

		h.net.play("m2:1", votesFor(2, s))
		h.net.play("m3:1", votesFor(3, s))
		h.node.AwaitTrustedState(within(t))
		wrongCaller := callRequest{Served: &state.Fingerprint{ID: state.IDOf(s), Hash: "wrong"}}
		wantEqual(t, "refusal of a wrong caller", h.handle(callState, wrongCaller).Err.Field, fieldStateHash)
		wantEqual(t, "doubt after a majority has agreed", h.node.DoubtsState(), false)
		check(t, h.failure())
	})
}

// TestOutvotedStateIsReplacedByThatOfTheLog checks which state a member keeps for its next start.
func TestOutvotedStateIsReplacedByThatOfTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := idleHost(t)
		theirs := withWrongSeed(h.node.State())
		for i, addr := range []string{"m1:1", "m2:1", "m3:1"} {
			h.net.play(addr, votesFor(byte(i+1), theirs))
		}
		h.node.comparer.start()
		clock.Sleep(t.Context(), time.Second)
		wantEqual(t, "doubt", h.node.DoubtsState(), true)
		check(t, h.failure())
		check(t, h.restore(theirs))
		wantEqual(t, "end", h.awaitFailure(), ErrStateDiscarded)
		h.adopt(after(theirs, create("late")))
		wantEqual(t, "the state for the next start", contentHash(must(h.dir.SavedState())), contentHash(theirs))
		wantEqual(t, "the wrong state is lost", datadir.IsMissing(h.dir.Path(discardedStateFile)), false)
	})
}

// TestWrongStateStaysUntilThereIsABetterOne outvotes a member, but sends it no state.
func TestWrongStateStaysUntilThereIsABetterOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := idleHost(t)
		own := h.node.State()
		for i, addr := range []string{"m1:1", "m2:1", "m3:1"} {
			h.net.play(addr, votesFor(byte(i+1), withWrongSeed(own)))
		}
		h.node.comparer.start()
		clock.Sleep(t.Context(), time.Minute)
		check(t, h.failure())
		wantEqual(t, "doubt", h.node.DoubtsState(), true)
		wantEqual(t, "the saved state", contentHash(must(h.dir.SavedState())), contentHash(own))
	})
}

// TestContentHash pins the hash, which all releases must agree on, and checks that empty fields don't count.
func TestContentHash(t *testing.T) {
	s := must(state.Decode(must(os.ReadFile("state/testdata/state-moving.v3.json"))))
	wantEqual(t, "hash", contentHash(s), "674d8192d3e02127a7b960ba575d9b59")
	s.Accounts = new(account.Set)
	wantEqual(t, "hash with an empty field", contentHash(s), "674d8192d3e02127a7b960ba575d9b59")
}

// Versions of Go escape some strings differently, such as those that are not UTF-8. The pinned hash is
// the one that Go 1.26, which builds release 0.8, computes.
func TestContentHashOfEscapedText(t *testing.T) {
	s := must(state.Decode(must(os.ReadFile("state/testdata/state-moving.v3.json"))))
	s.ClusterID = "\xff\ufffd<&>\u2028\b\f\x7f😀"
	wantEqual(t, "hash", contentHash(s), "d50f356d88bc51e3be8b38ad165c35b4")
}
