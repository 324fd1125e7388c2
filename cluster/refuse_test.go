package cluster

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"uuid"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// mustSay fails the test unless err contains all words.
func mustSay(t *testing.T, err error, words ...string) {
	t.Helper()
	for _, w := range words {
		if complaint := says(err, w); complaint != nil {
			t.Error(complaint)
		}
	}
}

// says returns a complaint unless err has the words.
func says(err error, words string) error {
	if err == nil || !strings.Contains(err.Error(), words) {
		return fmt.Errorf("it does not say %q: %v", words, err)
	}
	return nil
}

func TestRefusesSecondProcess(t *testing.T) {
	path := t.TempDir()
	d, err := datadir.Open(path, "m")
	if err != nil {
		t.Fatal(err)
	}
	_, err = datadir.Open(path, "m")
	mustSay(t, err, path, "in use by another ringd")
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	again, err := datadir.Open(path, "m")
	if err != nil {
		t.Fatal(err)
	}
	if again.ID() != d.ID() {
		t.Error("the directory has another member now")
	}
	check(t, again.SetCluster("joined", false))
	if err := again.Close(); err != nil {
		t.Fatal(err)
	}
	_, err = datadir.Open(path, "other")
	mustSay(t, err, `belongs to member "m"`, "keeps its name")
}

// TestNameOfDirectory: a member that was given no name keeps the one that it got from its host, even if the
// host is renamed.
func TestNameOfDirectory(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Skip(err)
	}
	old, fresh := t.TempDir(), t.TempDir()
	for _, c := range []struct{ path, name, want string }{{old, "before", "before"}, {old, "", "before"}, {fresh, "", host}} {
		d, err := datadir.Open(c.path, c.name)
		if err != nil {
			t.Fatal(err)
		}
		if got := d.Name(); got != c.want {
			t.Errorf("with name %q it is %q, not %q", c.name, got, c.want)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRefusesLostIdentity(t *testing.T) {
	path := t.TempDir()
	d, err := datadir.Open(path, "m")
	if err != nil {
		t.Fatal(err)
	}
	if err := d.SetStarts(state.StartRecord{Count: 3}); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(d.Path(datadir.IdentityFile)); err != nil {
		t.Fatal(err)
	}
	_, err = datadir.Open(path, "m")
	mustSay(t, err, datadir.IdentityFile, "ringctl replace-disk")
}

func TestRefusesStrangers(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := newCluster(t, f, 3)
	lone := newHost(t, f, "lone")
	mustSay(t, lone.try(), "--bootstrap", "--join")

	wiped := hosts[2]
	wiped.stop()
	if err := os.RemoveAll(wiped.path); err != nil {
		t.Fatal(err)
	}
	mustSay(t, wiped.try(joining(hosts[0].addr)), wiped.name, "belongs to member", "ringctl replace-disk")

	other := newHost(t, f, "other")
	other.start(begin)
	other.started()
	hosts[1].stop()
	// A seed of another cluster stops no member that has peers.
	hosts[1].start(joining(other.addr))
	hosts[1].started()
	hosts[1].stop()
	// Nor does a member of another cluster that has the address of a peer by now.
	wiped.addr, other.addr = other.addr, wiped.addr
	hosts[1].start()
	hosts[1].started()
	if b := hosts[1].dir.ClusterID(); b != hosts[0].dir.ClusterID() {
		t.Errorf("it is in cluster %s now", b)
	}
	// --bootstrap has no effect on a directory that belongs to a cluster.
	hosts[1].stop()
	hosts[1].start(begin)
	hosts[1].started()
	if hosts[1].dir.ClusterID() != hosts[0].dir.ClusterID() {
		t.Error("--bootstrap began another cluster")
	}
}

// TestRefusesOlderCopy: a member whose data directory is an old copy ends as soon as it can ask another member,
// at its start or later.
func TestRefusesOlderCopy(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := newCluster(t, f, 3)
	m := hosts[2]
	m.stop()
	older := m.path + "-copy"
	copyDir(t, m.path, older)
	m.start()
	m.started()
	m.stop()
	copyDir(t, older, m.path)
	mustSay(t, m.try(), "older than this member's last start", "ringctl replace-disk")

	copyDir(t, older, m.path)
	f.setCut(m.addr, true)
	m.start()
	f.setCut(m.addr, false)
	select {
	case err := <-m.node.Failed():
		mustSay(t, err, "older than this member's last start")
	case <-m.node.starts.committed:
		t.Error("the older copy was taken for the member")
	case <-within(t).Done():
		t.Error("the older copy was not found out")
	}
}

// TestRefusesOlderCopyThatPeersHeardOf: the members that are up don't know that the last start was counted, but
// one of them has received messages from it.
func TestRefusesOlderCopyThatPeersHeardOf(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 3)
	m := hosts[2]
	heard := map[ring.MemberID]uint64{m.node.ID(): m.node.Starts() + 1}
	m.stop()
	hosts[0].transport.mu.Lock()
	hosts[0].transport.mu.heard = heard
	hosts[0].transport.mu.Unlock()
	mustSay(t, m.try(), "older than this member's last start", "ringctl replace-disk")
}

// TestStartCountedBeforeCrash: a member crashes after its start was counted, and before its directory has the
// new count. At the next start, it finds that out.
func TestStartCountedBeforeCrash(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 3)
	m := hosts[1]
	nonce := m.node.State().Members[m.node.ID()].Nonce
	m.stop()
	d, err := datadir.Open(m.path, m.name)
	if err != nil {
		t.Fatal(err)
	}
	if err := d.SetStarts(state.StartRecord{Count: 0, Nonce: nonce}); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	m.start()
	if got := m.node.Starts(); got < 1 {
		t.Errorf("it speaks from start %d, and peers saw 1", got)
	}
	m.started()
	if got := m.node.Starts(); got != 2 {
		t.Errorf("start %d, want 2", got)
	}
	// The next crash comes before the start is counted.
	m.stop()
	if d, err = datadir.Open(m.path, m.name); err != nil {
		t.Fatal(err)
	}
	if err := d.SetStarts(state.StartRecord{Count: 2, Nonce: uuid.New().String()}); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	m.start()
	m.started()
	if got := m.node.Starts(); got != 4 {
		t.Errorf("start %d, want 4", got)
	}
}

// TestCrashWhileBeginning: if a member crashes while it begins a cluster, the next start either goes on with
// that cluster or begins another. In both cases, the state fits the cluster's id.
func TestCrashWhileBeginning(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	saved := newHost(t, f, "saved")
	if err := saved.prepare(begin); err != nil {
		t.Fatal(err)
	}
	if err := saved.node.bootstrapper.bootstrap(); err != nil {
		t.Fatal(err)
	}
	saved.stop()
	// The directory names the cluster, so the member goes on without --bootstrap.
	saved.start()
	saved.started()
	saved.stop()
	saved.start()
	saved.started()

	half := newHost(t, f, "half")
	if err := half.prepare(begin); err != nil {
		t.Fatal(err)
	}
	if err := half.node.bootstrapper.bootstrap(); err != nil {
		t.Fatal(err)
	}
	lost := half.dir.ClusterID()
	if err := half.dir.SetCluster("", false); err != nil {
		t.Fatal(err)
	}
	half.stop()
	half.start(begin)
	half.started()
	if got := half.node.State().ClusterID; got != half.dir.ClusterID() || got == lost {
		t.Errorf("the directory is of cluster %s, its state of %s", half.dir.ClusterID(), got)
	}
	if _, ok := half.node.State().Members[half.node.ID()]; !ok {
		t.Error("the member is not in its own cluster")
	}
}

func TestRefusesRemoved(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	h := newCluster(t, f, 1)[0]
	other := newHost(t, f, "gone")
	other.start(joining(h.addr))
	other.started()
	mustAgree(t, h, state.Command{RemoveMember: &state.RemoveMember{ID: other.node.ID()}})
	other.stop()
	mustSay(t, other.try(), "was removed", "another name")
}
