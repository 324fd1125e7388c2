package cluster

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
)

func TestAnotherNonceOrAnEarlierRingProvesAFork(t *testing.T) {
	first := idleHost(t).node.State()
	start, otherStart := startMember(memberID(1), 0, "m1:1"), startMember(memberID(1), 0, "m1:1")
	otherStart.StartMember.Nonce = "another"
	wantEqual(t, "a fork by the nonce", haveForked(after(first, start), after(first, otherStart)), true)

	later := *first
	later.Version++
	later.Ring = firstState(t).Ring
	wantEqual(t, "a fork by the ring", haveForked(first, &later), true)
}

func TestNoStateFromTheOtherSideOfAForkIsAdopted(t *testing.T) {
	h := idleHost(t)
	first := h.node.State()
	h.adopt(after(first, create("b")))
	mustSay(t, h.node.Adopt(must(after(first, create("c"), create("d")).Encode())), "different histories")
	wantEqual(t, "the type is kept", hasType(h, "b")(), true)
}

func TestOwnFileWithoutChecksumProvesNoFork(t *testing.T) {
	h := idleHost(t)
	first := h.node.State()
	h.stop()
	check(t, os.WriteFile(h.dir.Path(datadir.StateFile), must(after(first, create("intacu")).Encode()), 0o600))
	check(t, h.prepare())
	h.adopt(after(first, create("intact"), create("b")))
	wantEqual(t, "a fork", h.node.hasForked(first), false)
}

func TestLogThatContradictsTheServedStateIsNotServed(t *testing.T) {
	for name, goOn := range map[string]func(h *host, wrong *state.State){
		"an entry":   func(h *host, _ *state.State) { mustSay(t, h.applyEntry(create("b")), errStateInDoubt.Message) },
		"a snapshot": func(h *host, wrong *state.State) { check(t, h.restore(after(wrong, create("b")))) },
	} {
		h := idleHost(t)
		served := h.node.State()
		wrong := withWrongSeed(served)
		check(t, h.restore(wrong))
		goOn(h, wrong)
		wantEqual(t, "the state is kept after "+name, h.node.State() == served, true)
	}
}

func TestMemberInDoubtBeginsNoRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := survivor(t)
		h.node.doubt()
		_, err := h.node.Recover(within(t), true)
		mustSay(t, err, errStateInDoubt.Message)
	})
}

// The member's log may have a higher term, and would replace that of the members that have gone on.
func TestStartingMemberStaysOutOfAForkedLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := idleHost(t)
		h.node.noteFork(h.node.State())
		began := time.Now()
		check(t, h.node.starts.returnToCluster(t.Context()))
		wantEqual(t, "it has waited for the fork to end", time.Since(began) >= forkEndsWithin, true)
	})
}

// The fork becomes known after the leader has checked its doubts.
func TestNoCommandIsAcknowledgedInAForkedLog(t *testing.T) {
	h := newCluster(t, newFakeNet(), 1)[0]
	createType(t, h, "first")
	h.node.forkedLog.Store(new(h.node.State().Log()))
	mustSay(t, h.node.consensus.propose(create("b")), errStateInDoubt.Message)
}
