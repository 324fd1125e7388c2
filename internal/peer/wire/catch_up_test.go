package wire

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica"
)

func genCatchUp(t *rapid.T) replica.Message {
	entries := genList(t, func(t *rapid.T) replica.Entry {
		return replica.Entry{Leaf: genLeaf(t), Key: genKey(t), Version: genNumber(t)}
	})
	known := replica.LogRange{From: genNumber(t), To: genNumber(t)}
	flag := rapid.Bool().Draw(t, "flag")
	cursor := replica.ScanCursor{Class: genClass(t), After: genKey(t)}
	var objects [][]byte
	for range entries {
		objects = append(objects, genItem(t).Object)
	}
	return rapid.SampledFrom([]replica.Message{
		replica.ChangedKeys{Class: genClass(t), Known: known},
		replica.ChangedKeysAnswer{Entries: entries, Known: known, Done: flag},
		replica.ScanVersions{Class: genClass(t), After: genKey(t), UpTo: genKey(t), SavesCursor: flag},
		replica.ScanVersions{Class: genClass(t), WithObjects: flag},
		replica.ScanVersionsAnswer{Entries: entries, Objects: objects},
		replica.ScanVersionsAnswer{Entries: entries, UpTo: genKey(t), Bytes: genLimit(t)},
		replica.Entries{Quick: true, Keys: genList(t, genKey)},
		replica.StatusAnswer{HasKeyLog: flag, Keys: genList(t, genNumber), Changes: genNumber(t), Cursor: cursor},
	}).Draw(t, "catch-up")
}

func TestGoldenFrameOfCatchingUp(t *testing.T) {
	k := replica.Key{Type: "t", Bucket: "b", Key: "k"}
	entries := []replica.Entry{{Leaf: 1, Key: k, Version: 2}}
	checkGolden(t, frameOf(t, []replica.Message{
		replica.ChangedKeys{Class: 3, Known: replica.LogRange{From: 4, To: 5}},
		replica.ChangedKeysAnswer{Entries: entries, Known: replica.LogRange{From: 6, To: 7}, Done: true},
		replica.ScanVersions{Class: 3, After: k, SavesCursor: true},
		replica.ScanVersionsAnswer{Entries: entries, UpTo: k, Bytes: 8},
		replica.Entries{Class: 3, Leaves: []uint32{1}, Quick: true, Keys: []replica.Key{k}},
		replica.StatusAnswer{HasKeyLog: true, Keys: []uint64{0, 9}, Changes: 10, Cursor: replica.ScanCursor{Class: 3, After: k}},
	}, false), "testdata/frame.v9-catch-up.hex")
}

func TestGoldenFrameOfBulkTransfers(t *testing.T) {
	k := replica.Key{Type: "t", Bucket: "b", Key: "k"}
	checkGolden(t, frameOf(t, []replica.Message{
		replica.ScanVersions{Class: 3, WithObjects: true},
		replica.ScanVersionsAnswer{Entries: []replica.Entry{{Leaf: 1, Key: k, Version: 2}}, Objects: [][]byte{[]byte("object")}},
		replica.Transfer{Items: []replica.Item{{Key: k, Object: []byte("object")}}, Run: 4, More: true},
		replica.Transfer{Run: 4},
	}, false), "testdata/frame.v11-bulk.hex")
}
