package vnode_test

import (
	"encoding/hex"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode"
)

// releasedRecords has what the released version stores after writeRecords: a key and a value on each line. Data
// directories have such records, so this file never changes. A new version of a record gets a file of its own.
const releasedRecords = "testdata/records.txt"

// writeRecords has an executor store every kind of record.
func writeRecords(t *testing.T) *bench {
	b := &bench{t: t, disk: simstore.New(), now: time.Unix(1_000_000, 0), owners: []ring.MemberID{self, other}, leaves: 4}
	b.start(1, true)
	b.withDenseTrees()
	// Partition 3 is owned, and partition 5 is on its way here.
	const arriving = ring.PartitionID(5)
	slots := make([][]ring.MemberID, 8)
	for p := range slots {
		slots[p] = b.owners
	}
	slots[arriving] = []ring.MemberID{other, third}
	r, err := testRing(t, b.owners).WithSlots(ring.Epoch{Generation: 1, Number: 2}, slots)
	if err != nil {
		t.Fatal(err)
	}
	b.step(vnode.Installed{
		Ring: r, BucketTypes: map[string]replica.BucketType{"default": {N: 2}}, HintBytesMax: 1 << 20, OnceWindow: time.Hour,
		Moves: map[ring.PartitionID]replica.Move{arriving: {Number: 9, Partition: arriving, Slot: 1, From: third, To: self}},
	})
	ask := func(from ring.MemberID, p ring.PartitionID, isFallback bool, m replica.Message) replica.Message {
		t.Helper()
		e := request("r", m)
		e.Envelope.From, e.Envelope.Partition, e.Envelope.Fallback = from, p, isFallback
		e.Envelope.Epoch = ring.Epoch{Generation: 1, Number: 2}
		answers := b.step(e)["r"]
		for len(b.open) > 0 {
			answers = append(answers, b.sync()["r"]...)
		}
		if f, failed := answers[0].(replica.Failure); failed {
			t.Fatalf("%T: %v", m, f.Err)
		}
		return answers[0]
	}
	writes := byte(0)
	write := func(key, value string, change func(*replica.Coordinate)) {
		t.Helper()
		writes++
		m := replica.Coordinate{Write: replica.Write{Key: testKey(key), Value: []byte(value), Request: causal.RequestID{writes}}, Slots: 2}
		change(&m)
		ask(self, partition, m.Slots == 1, m)
	}
	owned := func(*replica.Coordinate) {}
	write("small", "v", owned)
	write("large", strings.Repeat("v", 100), owned)
	write("expiring", "v", func(m *replica.Coordinate) { m.Write.Expiry = 2_000_000_000 })
	write("deleted", "", func(m *replica.Coordinate) { m.Write.Delete = true })
	hinted := func(m *replica.Coordinate) { m.Slots = 1 }
	write("hint", "v", hinted)
	write("delivered hint", "v", hinted)
	hints := ask(self, partition, true, replica.Hints{Limit: 1}).(replica.HintsAnswer).Hints
	ask(self, partition, true, replica.DropHints{Incarnation: 1, Keys: []replica.Key{hints[0].Item.Key}, Versions: []uint64{hints[0].Version}})

	captured := ask(other, partition, false, replica.BeginSession{}).(replica.StatusAnswer)
	elsewhere := causal.Dot{Actor: replica.NewActor(77, 2), Counter: 4}
	ask(other, partition, false, replica.AddSeen{From: other, Incarnation: captured.Incarnation, Seen: causal.Vector{}.With(elsewhere)})

	ask(third, arriving, false, replica.BeginMove{Move: 9})
	moved := causal.Object{Context: causal.Vector{}.With(elsewhere), Siblings: []causal.Sibling{{Dot: elsewhere, Value: []byte("v"), ValueSize: 1}}}
	ask(third, arriving, false, replica.Transfer{Move: 9, Items: []replica.Item{{Key: testKey("moved"), Object: causal.AppendObject(nil, moved)}}})
	b.step(vnode.Stop{})

	lost := new(storage.Batch)
	r, err = r.WithArrivals(ring.Epoch{Generation: 1, Number: 3}, []ring.Arrived{{Slot: ring.Slot{Partition: partition + 1}, Owner: self, Number: 7}})
	if err != nil {
		t.Fatal(err)
	}
	clusterState := vnode.Installed{Ring: r, Moves: map[ring.PartitionID]replica.Move{partition + 1: {Number: 8, From: self, To: third}}}
	if err := vnode.Lose(lost, b.disk, partition+1, self, clusterState); err != nil {
		t.Fatal(err)
	}
	if _, err := b.disk.Apply(lost); err != nil {
		t.Fatal(err)
	}
	b.disk.Sync()
	return b
}

func dump(t *testing.T, store storage.Reader) string {
	t.Helper()
	var out strings.Builder
	all := storage.AllRange()
	if err := store.Scan(all.Lower, all.Upper, func(key, value []byte) bool {
		fmt.Fprintf(&out, "%x %x\n", key, value)
		return true
	}); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestRecordsKeepTheirFormat(t *testing.T) {
	want, err := os.ReadFile(releasedRecords)
	if err != nil {
		t.Fatal(err)
	}
	b := writeRecords(t)
	b.tamper(func(changes *storage.Batch) { changes.Delete(metaKey("hints.crc")) }) // the released version ignores it
	if got := dump(t, b.disk); got != string(want) {
		t.Errorf("the records differ from those in %s:\n%s", releasedRecords, got)
	}
}

// TestReleasedRecordsAreRead starts an executor on the records of the released version. It has all objects and hints, and
// goes on with its actor and with the move.
func TestReleasedRecordsAreRead(t *testing.T) {
	want, err := os.ReadFile(releasedRecords)
	if err != nil {
		t.Fatal(err)
	}
	records := new(storage.Batch)
	for line := range strings.Lines(string(want)) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		records.Set(unhex(t, key), unhex(t, value))
	}
	b := &bench{t: t, disk: simstore.New(), now: time.Unix(1_000_000, 0), owners: []ring.MemberID{self, other}, leaves: 4}
	if _, err := b.disk.Apply(records); err != nil {
		t.Fatal(err)
	}
	b.start(2, true)
	for _, key := range []string{"small", "large", "expiring"} {
		if got := values(object(t, b.step(read("r", key))["r"][0])); !strings.HasPrefix(got, "[v") {
			t.Errorf("%s has the values %s", key, got)
		}
	}
	if o := object(t, b.step(read("r", "deleted"))["r"][0]); !o.IsTombstone() {
		t.Errorf("the deleted key has the values %s", values(o))
	}
	hinted := read("r", "hint")
	hinted.Envelope.Fallback = true
	if got := values(object(t, b.step(hinted)["r"][0])); got != "[v]" {
		t.Errorf("the hint has the values %s", got)
	}
	next := object(t, b.step(put("w", "next", "v", nil))["w"][0]).Siblings[0].Dot
	if before := object(t, b.step(read("r", "small"))["r"][0]).Siblings[0].Dot; next.Actor != before.Actor || next.Counter != 5 {
		t.Errorf("the dot after the clean stop is %v, and one before it %v", next, before)
	}
	incomplete := read("r", "any")
	incomplete.Envelope.Partition = partition + 1
	if f, ok := b.step(incomplete)["r"][0].(replica.Failure); !ok || f.Err.Kind != replica.KindUnavailable {
		t.Errorf("a partition that lost its data answers a read with %v", f.Err)
	}
	if got := b.notices; hasNotice(got, vnode.NoticeReadFailed) || hasNotice(got, vnode.NoticeDamaged) {
		t.Errorf("some records can't be read: %+v", got)
	}
}

func unhex(t *testing.T, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(s)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
