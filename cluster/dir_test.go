package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// TestDirectoryFormat pins the files of a data directory, and checks that they are read back.
func TestDirectoryFormat(t *testing.T) {
	d := must(OpenDir(t.TempDir(), "m"))
	wantEqual(t, "store of a new directory", must(d.Store()), "")
	record := state.StartRecord{Count: 3, Nonce: "n"}
	peers := map[ring.MemberID]Peer{d.ID(): {ID: d.ID(), GRPC: "a:1", Gossip: "a:2", Starts: 4}}
	check(t, os.WriteFile(d.Path("starts.json.new"), make([]byte, 1000), 0o600)) // left by a crash
	check(t, errors.Join(d.setCluster("c", true), d.setMustBegin("2.x"), d.setStarts(record), d.setPeers(peers), d.SetStore("s"), d.Close()))
	for name, want := range map[string]string{
		"identity.json": `{"format":1,"id":"ID","name":"m","cluster_id":"c","begins":true,"founds":"2.x"}`,
		"starts.json":   `{"format":1,"count":3,"nonce":"n"}`,
		"peers.json":    `{"format":1,"peers":{"ID":{"id":"ID","grpc":"a:1","gossip":"a:2","starts":4}}}`,
		"store.json":    `{"store":"s"}`,
	} {
		got := strings.NewReplacer(" ", "", "\n", "", d.ID().String(), "ID").Replace(string(must(os.ReadFile(d.Path(name)))))
		fields, _, hasChecksum := strings.Cut(got, `,"checksum":`)
		wantEqual(t, name, fields+"}", want)
		wantEqual(t, name+" has a checksum", hasChecksum, true)
		wantEqual(t, "mode of "+name, must(os.Stat(d.Path(name))).Mode().Perm(), 0o600)
	}
	d = must(OpenDir(d.path, ""))
	defer d.Close()
	wantEqual(t, "contents", []any{d.ClusterID(), d.starts(), must(d.peers()), must(d.Store())}, []any{"c", record, peers, "s"})
	logs := []string{"3.y", "", "2.x"}
	for i, begun := range logs {
		check(t, d.setBegun(begun))
		for j, log := range logs {
			wantEqual(t, fmt.Sprintf("must begin %q after %q", log, begun), d.mustBegin(log), j > i)
		}
	}
	check(t, os.WriteFile(d.Path(datadir.StoreFile), nil, 0o600))
	_, err := d.Store()
	mustSay(t, err, datadir.StoreFile)
}

// TestDamagedDirectory checks that a member does not start with a damaged file that it can't replace, or with
// a file of a later release, and unlocks the directory again.
func TestDamagedDirectory(t *testing.T) {
	h := idleHost(t, gateway)
	check(t, h.dir.setStarts(state.StartRecord{}))
	h.stop()
	for _, name := range []string{datadir.IdentityFile, datadir.StateFile, datadir.StartsFile} {
		path := h.dir.Path(name)
		good := string(must(os.ReadFile(path)))
		contents := []string{string(datadir.WithChecksumField([]byte(`{"format":4}`)))}
		if name != datadir.StartsFile {
			contents = append(contents, "", good[:len(good)/2], strings.Replace(good, "c0ffee", "decade", 1), strings.Replace(good, `"id"`, `"x"`, 1))
		}
		for _, bad := range contents {
			check(t, os.WriteFile(path, []byte(bad), 0o600))
			mustSay(t, h.try(gateway), path)
		}
		check(t, errors.Join(os.Remove(path), os.Mkdir(path, 0o700)))
		mustSay(t, h.try(gateway), path)
		check(t, errors.Join(os.Remove(path), os.WriteFile(path, []byte(good), 0o600)))
	}
	mustSay(t, h.try(gateway, func(c *Config) { c.Weight = 0 }), "weight")
	check(t, os.Remove(h.dir.Path(datadir.StateFile)))
	mustSay(t, h.try(gateway), "has no state", "--join")
	for _, leftover := range []string{datadir.StartsFile, datadir.StateFile, datadir.StoreFile, datadir.RaftDir} {
		path := t.TempDir()
		check(t, os.WriteFile(filepath.Join(path, leftover), nil, 0o600))
		_, err := OpenDir(path, "m")
		mustSay(t, err, "but no "+datadir.IdentityFile)
	}
}

// TestSalvageDir checks that only the directory of a stopped, removed member of the same cluster is salvaged.
func TestSalvageDir(t *testing.T) {
	h := idleHost(t)
	s, id := h.node.State(), h.node.ID()
	refused := func(path string, kind replica.Kind, words string) {
		t.Helper()
		_, err := OpenSalvageDir(path)
		wantKind(t, err, kind)
		mustSay(t, err, words)
	}
	refused("relative", replica.KindInvalid, "absolute")
	refused(t.TempDir(), replica.KindInvalid, datadir.IdentityFile)
	refused(h.path, replica.KindPrecondition, fmt.Sprint("process ", os.Getpid()))
	h.stop()

	d := must(OpenSalvageDir(h.path))
	wantEqual(t, "identity", []any{d.ID(), d.Name(), d.Path("x")}, []any{id, h.name, h.dir.Path("x")})
	mustSay(t, h.prepare(), "in use")
	refused(h.path, replica.KindPrecondition, "in use")
	wantKind(t, d.Check(s), replica.KindPrecondition)
	check(t, d.Check(after(s, removeMember(id))))
	check(t, d.Check(firstState(t))) // as after a recovery that did not know the member
	s.Members[id] = state.Member{Leaving: true}
	wantKind(t, d.Check(s), replica.KindPrecondition)
	s.Members[id] = state.Member{Gone: true}
	check(t, d.Check(s))
	s.ClusterID = "other"
	wantKind(t, d.Check(s), replica.KindPrecondition)
	check(t, d.Close())
	check(t, must(OpenDir(h.path, "")).Close())

	check(t, os.Remove(d.Path(datadir.LockFile)))
	check(t, must(OpenSalvageDir(h.path)).Close())
	for _, bad := range []string{"{", `{"format":4}`} {
		check(t, os.WriteFile(d.Path(datadir.IdentityFile), []byte(bad), 0o600))
		refused(h.path, replica.KindPrecondition, datadir.IdentityFile)
	}
}

// TestIdentityWithoutID checks that OpenDir refuses an identity that names no member.
func TestIdentityWithoutID(t *testing.T) {
	path := t.TempDir()
	check(t, os.WriteFile(filepath.Join(path, datadir.IdentityFile), []byte(`{"format":1,"name":"m"}`), 0o600))
	_, err := OpenDir(path, "m")
	mustSay(t, err, "has no member id")
}

// Release 0.6 refuses an identity of format 3.
func TestRedoMark(t *testing.T) {
	path := t.TempDir()
	d, err := OpenDir(path, "m")
	check(t, err)
	check(t, d.MarkSparseTrees())
	check(t, d.SetRedoMark(true))
	check(t, d.MarkSparseTrees())
	check(t, d.Close())

	d, err = OpenDir(path, "m")
	check(t, err)
	defer d.Close()
	if format := d.identity().Format; format != 3 || !d.HasRedoMark() {
		t.Errorf("with the mark, the format is %d", format)
	}
	check(t, d.SetRedoMark(false))
	if format := d.identity().Format; format != 2 || d.HasRedoMark() {
		t.Errorf("without the mark, the format is %d", format)
	}
}
