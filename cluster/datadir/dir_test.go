package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// TestDirectoryFormat pins the files of a data directory, and checks that they are read back.
func TestDirectoryFormat(t *testing.T) {
	d := must(Open(t.TempDir(), "m"))
	wantEqual(t, "store of a new directory", must(d.Store()), "")
	record := state.StartRecord{Count: 3, Nonce: "n"}
	peers := map[ring.MemberID]Peer{d.ID(): {ID: d.ID(), GRPC: "a:1", Gossip: "a:2", Starts: 4}}
	check(t, os.WriteFile(d.Path("starts.json.new"), make([]byte, 1000), 0o600)) // left by a crash
	check(t, errors.Join(d.SetCluster("c", true), d.SetMustBegin("2.x"), d.SetStarts(record), d.SetPeers(peers), d.SetStore("s"), d.Close()))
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
	d = must(Open(d.path, ""))
	defer d.Close()
	wantEqual(t, "contents", []any{d.ClusterID(), d.Starts(), must(d.Peers()), must(d.Store())}, []any{"c", record, peers, "s"})
	logs := []string{"3.y", "", "2.x"}
	for i, begun := range logs {
		check(t, d.SetBegun(begun))
		for j, log := range logs {
			wantEqual(t, fmt.Sprintf("must begin %q after %q", log, begun), d.MustBegin(log), j > i)
		}
	}
	check(t, os.WriteFile(d.Path(StoreFile), nil, 0o600))
	_, err := d.Store()
	mustSay(t, err, StoreFile)
}

// TestIdentityWithoutID checks that Open refuses an identity that names no member.
func TestIdentityWithoutID(t *testing.T) {
	path := t.TempDir()
	check(t, os.WriteFile(filepath.Join(path, IdentityFile), []byte(`{"format":1,"name":"m"}`), 0o600))
	_, err := Open(path, "m")
	mustSay(t, err, "has no member id")
}

// Release 0.6 refuses an identity of format 3.
func TestRedoMark(t *testing.T) {
	path := t.TempDir()
	d, err := Open(path, "m")
	check(t, err)
	check(t, d.MarkSparseTrees())
	check(t, d.SetRedoMark(true))
	check(t, d.MarkSparseTrees())
	check(t, d.Close())

	d, err = Open(path, "m")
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

// TestFlippedBitsInJSONFiles checks that each flipped bit is found or changes nothing, in both forms of checksum.
func TestFlippedBitsInJSONFiles(t *testing.T) {
	object := []byte(`{"store":"1234"}`)
	for _, good := range [][]byte{WithChecksumField(object), WithChecksumLine(object)} {
		check(t, Verify(good))
		for bit := range 8 * len(good) {
			bad := bytes.Clone(good)
			bad[bit/8] ^= 1 << (bit % 8)
			var got storeID
			if Verify(bad) == nil && json.NewDecoder(bytes.NewReader(bad)).Decode(&got) == nil {
				wantEqual(t, string(bad), got.Store, "1234")
			}
		}
	}
}

// Wrong progress would make the member discard an intact log.
func TestOnlyIntactProgressOfTheMemberCounts(t *testing.T) {
	d := must(Open(t.TempDir(), "m"))
	defer d.Close()
	own := Progress{Member: d.ID(), State: state.Fingerprint{ID: state.ID{Version: 3}, Hash: "h"}}
	foreign := own
	foreign.Member = ring.MemberID{1}
	for name, c := range map[string]struct {
		content []byte
		counts  bool
	}{
		"its own":            {own.encode(), true},
		"another member's":   {foreign.encode(), false},
		"without a checksum": {must(json.Marshal(own)), false},
	} {
		check(t, os.WriteFile(d.Path(ProgressFile), c.content, 0o600))
		wantEqual(t, name, LoadProgress(d).Get().State == own.State, c.counts)
	}
}
