package cluster

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/ring"
)

// copyOf returns a host at another address, with a copy of the directory of h. It stops h for the copy, and
// then undoes the count of its next start, so that the copy is like a snapshot of the running member.
func copyOf(t *testing.T, h *host, options ...func(*Config)) *host {
	t.Helper()
	copied := newHost(t, h.net, h.name)
	copied.addr = "copy-of-" + h.addr
	h.stop()
	copyDir(t, h.path, copied.path)
	h.start(options...)
	h.started()
	dir := must(datadir.Open(copied.path, h.name))
	check(t, dir.SetStarts(h.dir.Starts()))
	check(t, dir.Close())
	return copied
}

// recoveredFrom returns a state that follows s after a first plan and a recovery.
func recoveredFrom(s *state.State, by ring.MemberID) *state.State {
	s = after(s, addMember(7), addMember(8))
	joins := make(map[ring.MemberID]state.Change)
	for id, m := range s.Members {
		if m.Role == state.RoleStorage && !m.Placed {
			joins[id] = state.Change{Join: true}
		}
	}
	s = afterCommit(s, state.Command{Stage: &state.Stage{Changes: joins}})
	return must(s.Recover(by, time.Time{}))
}

// logLines collects a member's log.
type logLines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logLines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logLines) has(words string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), words)
}

func (l *logLines) collect(c *Config) { c.Logger = slog.New(slog.NewTextHandler(l, nil)) }

// wantInPlace checks that all hosts reach the original at its address, and that it takes a change.
func wantInPlace(t *testing.T, original *host, hosts []*host) {
	t.Helper()
	mustAgree(t, original, create("after"))
	for _, h := range hosts {
		addr, _ := h.node.Resolve(original.node.ID())
		wantEqual(t, "the address at "+h.name, addr, original.addr)
	}
}

func TestCopyOfARunningMemberIsRefused(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 3)
	original := hosts[1]
	var log logLines
	copied := copyOf(t, original, log.collect)
	mustSay(t, copied.try(), "already runs at "+original.addr, "copy")
	wantEqual(t, "the original's log names the copy", log.has(copied.addr), true)
	wantInPlace(t, original, hosts)

	// A service manager starts the copy again, just when the original is down.
	original.stop()
	mustSay(t, copied.try(), "already runs at", datadir.DuplicateFile)
	check(t, os.Remove(filepath.Join(copied.path, datadir.DuplicateFile)))
	copied.start()
	copied.started()
}

// TestCopyWithTheOriginalsAddressIsRefused: a cloned host advertises an address that leads to its original.
func TestCopyWithTheOriginalsAddressIsRefused(t *testing.T) {
	t.Parallel()
	original := newCluster(t, newFakeNet(), 1)[0]
	dir := must(datadir.Open(copyOf(t, original).path, original.name))
	defer dir.Close()
	config := original.node.config
	config.Dir = dir
	copied := must(New(config, &fakeTransport{net: original.net, addr: "clone:1"}))
	defer copied.Close()
	mustSay(t, copied.Start(within(t)), "already runs at "+original.addr)
}

// TestOthersRefuseACopyThatCantReachItsOriginal makes the calls of such a copy.
func TestOthersRefuseACopyThatCantReachItsOriginal(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 2)
	other, original := hosts[0], hosts[1]
	copied := copyOf(t, original)
	check(t, copied.prepare())
	mustSay(t, copied.node.starts.learn(copied.node.starts.askAt(within(t), []string{other.addr}, nil)), "already runs at")

	before := other.node.State().Log()
	copied.adopt(recoveredFrom(original.node.State(), original.node.ID()))
	copied.node.exchangeStates(other.addr)
	wantEqual(t, "the log after the copy has sent a recovery", other.node.State().Log(), before)
	wantInPlace(t, original, hosts)
}

func TestCopyThatWasCutOffEndsWhenItFindsItsOriginal(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := newCluster(t, f, 3)
	copied := copyOf(t, hosts[2])
	f.setCut(copied.addr, true)
	copied.start()
	f.setCut(copied.addr, false)
	mustSay(t, copied.awaitFailure(), "already runs at")
	wantInPlace(t, hosts[2], hosts)
}

// TestBothSidesReportATakeover starts a copy while its original is down, which looks like a move.
func TestBothSidesReportATakeover(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 3)
	original := hosts[2]
	copied := copyOf(t, original)
	id := original.node.ID()
	original.stop()
	var log logLines
	copied.start(log.collect)
	copied.started()
	wantEqual(t, "the copy reports its new address", log.has(event.AddressChanged.Text), true)
	for _, h := range hosts[:2] {
		h.await("it knows the new address", func() bool { return h.node.State().Members[id].GRPC == copied.addr })
	}

	mustSay(t, original.try(), "already runs at "+copied.addr, "keep it")
	wantEqual(t, "the copy reports the original", log.has(event.MemberDuplicated.Text), true)
	copied.stop()
	check(t, os.Remove(filepath.Join(original.path, datadir.DuplicateFile)))
	mustSay(t, original.try(), "older than this member's last start", "keep it")
}

func TestOriginalThatWasIsolatedDuringATakeoverEnds(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := newCluster(t, f, 3)
	original := hosts[2]
	copied := copyOf(t, original)
	f.setCut(original.addr, true)
	f.sever(original.addr)
	id := original.node.ID()
	copied.start()
	copied.started()
	f.setCut(original.addr, false)
	mustSay(t, original.awaitFailure(), "has taken this member's place, at "+copied.addr, "keep it")
	mustAgree(t, copied, create("after"))
	wantEqual(t, "the recorded address", copied.node.State().Members[id].GRPC, copied.addr)
}

// TestOthersRefuseACloneWhoseNameLeadsToItself: the clone finds only itself at the original's address.
func TestOthersRefuseACloneWhoseNameLeadsToItself(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 2)
	other, original := hosts[0], hosts[1].node
	other.await("it sees the original", func() bool { return other.node.Alive()[original.ID()] })
	q := callRequest{From: original.ID(), GRPC: hosts[1].addr, Process: original.process, Starts: original.Starts()}
	wantEqual(t, "the answer to the original", other.handle(callReturn, q).Err, nil)
	q.Process++
	wantEqual(t, "the refusal of the clone", other.handle(callReturn, q).Err.Field, fieldRunsElsewhere)
}

// TestGatewayDoesNotJoinCopiesToTheirOriginals starts copies of all members while only a gateway runs, and
// then the originals, one of them late.
func TestGatewayDoesNotJoinCopiesToTheirOriginals(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	originals := newCluster(t, f, 2)
	front := newHost(t, f, "front")
	front.start(gateway, joining(originals[0].addr))
	front.started()
	var copies []*host
	for _, h := range originals {
		h.await("it sees the gateway", func() bool { return h.node.Alive()[front.node.ID()] })
	}
	for _, h := range originals {
		h.stop()
		copied := newHost(t, f, h.name)
		copied.addr = "copy-of-" + h.addr
		copyDir(t, h.path, copied.path)
		copies = append(copies, copied)
	}
	copies[0].start(joining(copies[1].addr))
	copies[1].start(joining(copies[0].addr))
	late := copies[1].node.ID()
	front.await("it follows the copies", func() bool {
		return front.node.State().Members[late].GRPC == copies[1].addr && front.node.peers.gossip.Load().SawStart(late, 2)
	})

	first := originals[0]
	first.start()
	check(t, first.node.peers.gossip.Load().Join(front.node.GossipAddress()))
	addr, _ := first.node.Resolve(late)
	wantEqual(t, "the address of the member that is late", addr, originals[1].addr)
	originals[1].start()
	originals[1].started()
}

// TestOwnProcessAtTheFormerAddressIsNoOriginal: a member is given another name for the same listener.
func TestOwnProcessAtTheFormerAddressIsNoOriginal(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 2)
	h := hosts[1]
	h.stop()
	former := h.addr
	h.addr = "alias:1"
	check(t, h.prepare())
	node := h.node
	h.net.play(former, func(ctx context.Context, kind string, q callRequest) (callResponse, error) {
		return node.answer(ctx, kind, must(json.Marshal(q)))
	})
	check(t, h.node.Start(within(t)))
	h.started()
}

// TestOnlyARunningWitnessRulesOutARestore restarts one member, and then all.
func TestOnlyARunningWitnessRulesOutARestore(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 2)
	a, b := hosts[0], hosts[1]
	wantEqual(t, "a new member may be restored", b.node.MayBeRestored(), false)
	id := b.node.ID()
	wait.Until(t, "the start is seen", func() bool { return a.node.peers.gossip.Load().SawStart(id, 1) })
	b.stop()
	b.start()
	wantEqual(t, "may be restored after a restart of one", b.node.MayBeRestored(), false)
	b.started()

	a.stop()
	b.stop()
	a.start()
	wantEqual(t, "the first may be restored", a.node.MayBeRestored(), true)
	// This process gossips the count in its directory, and can't record its start.
	b.net.setCut(b.addr, true)
	b.start()
	check(t, a.node.peers.gossip.Load().Join(b.node.GossipAddress()))
	a.await("it sees the other", func() bool { return a.node.Alive()[id] })
	b.stop()
	b.net.setCut(b.addr, false)
	b.start()
	wantEqual(t, "the second may be restored", b.node.MayBeRestored(), true)
}
