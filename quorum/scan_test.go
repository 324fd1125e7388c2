package quorum_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// beginScan begins a scan of the partitions 5 and 6 at a. In the next ring, d has the slots of c.
func beginScan(t *testing.T) *driver {
	v := viewFrom(t, "a", peers{down: "cd"}, func(c *quorum.ViewConfig) {
		c.Latest = func() *state.State { return ownedBy(t, "a", "b", "d") }
	}, replica.Options{})
	ask := replica.MemberScan{Range: replica.Range{Type: testKey.Type, Limit: 9}, Partitions: []ring.PartitionID{5, 6}}
	return drive(t, quorum.NewScan(v, ask))
}

// pageOf returns a page with one key for each of the partitions.
func pageOf(partitions ...ring.PartitionID) (page replica.MemberPage) {
	for _, id := range partitions {
		page.Entries = append(page.Entries, replica.ScanEntry{Name: fmt.Sprint("k", id), Partition: id, Object: causal.AppendObject(nil, written(1, 1))})
	}
	return page
}

func refusingFive(kind replica.Kind) replica.MemberPage {
	page := pageOf(6)
	page.Refused = []replica.ScanRefusal{{Partition: 5, Err: replica.Errorf(kind, "refused")}}
	return page
}

func (d *driver) wantScan(of, want string) {
	d.t.Helper()
	m := d.sent(of).(replica.MemberScan)
	objects := len(m.Partitions) - m.VersionsOnly
	wantSame(d.t, "objects and versions", fmt.Sprint(m.Partitions[:objects], m.Partitions[objects:]), want)
}

func (d *driver) wantBothKeys() {
	d.t.Helper()
	d.wantKeys("k5", false, "k6", false)
}

// wantKeys checks the name of each listed key, and whether it is unconfirmed.
func (d *driver) wantKeys(want ...any) {
	d.t.Helper()
	d.wantSuccess()
	var got []any
	for _, part := range d.result.Parts.Parts {
		got = append(got, part.Name, part.Unconfirmed)
	}
	wantSame(d.t, "keys, and whether they are unconfirmed", got, want)
}

func TestScanAsksTheNextOwnerOnlyForARefusedPartition(t *testing.T) {
	d := beginScan(t)
	d.wantScan("a", "[5 6] []")
	d.wantScan("b", "[] [5 6]")
	d.answer("a", refusingFive(replica.KindCorrupt))
	d.answer("b", pageOf(5, 6))
	d.wantScan("c", "[5] []")
	d.answer("c", pageOf(5))
	d.wantBothKeys()
}

func TestScanReplacesASlowMemberAndStillTakesItsAnswer(t *testing.T) {
	d := beginScan(t)
	d.answer("a", refusingFive(replica.KindCorrupt))
	d.answer("c", pageOf(5))
	d.tick()
	d.wantScan("c", "[6] []")
	d.answer("c", pageOf(6))
	d.answer("b", pageOf(5, 6))
	d.wantBothKeys()
}

func TestScanFailsIfOnePartitionMissesItsQuorum(t *testing.T) {
	d := beginScan(t)
	d.answer("a", pageOf(5, 6))
	d.answer("b", refusingFive(replica.KindUnavailable))
	d.answer("c", nil)
	d.wantError(replica.KindUnavailable, false)
}

func TestScanReadsOnlyTheMovedPartitionAgain(t *testing.T) {
	d := beginScan(t)
	d.answer("a", pageOf(5, 6))
	d.answer("b", refusingFive(replica.KindStaleRing))
	d.answer("c", nil)
	wantSame(t, "epoch", d.last.Epoch, nextEpoch)
	d.wantScan("a", "[5] []")
	d.answer("a", pageOf(5))
	d.wantNoResult() // the first answer of a was given under the old ring
	d.answer("b", pageOf(5))
	d.wantBothKeys()
}

// The owner that lists the key may have missed its deletion.
func TestScanLeavesAKeyUnconfirmedThatOneOwnerLacks(t *testing.T) {
	d := beginScan(t)
	d.answer("a", pageOf(5, 6))
	d.answer("b", pageOf(6))
	d.wantKeys("k5", true, "k6", false)
}
