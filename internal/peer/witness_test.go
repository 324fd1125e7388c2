package peer

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/ring"
)

// testDisk is a Disk that was found at position 0.
type testDisk struct{ position, missed atomic.Uint64 }

func (d *testDisk) Position() (uint64, string) { return d.position.Load(), "log" }

func (d *testDisk) CheckSeen(store uint64, _ string) error {
	if store == 0 {
		return nil
	}
	d.missed.Store(store)
	return errors.New("the disk has gone back")
}

func startWitnesses(t *testing.T, n *network) (a, b *member, diskOfB *testDisk) {
	diskOfB = new(testDisk)
	a = startMember(t, n, 1, echo{}, func(c *Config) { c.Disk = new(testDisk) })
	b = startMember(t, n, 2, echo{}, func(c *Config) { c.Disk = diskOfB })
	a.SetPeers([]ring.MemberID{id(2)})
	b.SetPeers([]ring.MemberID{id(1)})
	return a, b, diskOfB
}

func TestWitnessHasThePositionOfEachAnswer(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a, _, disk := startWitnesses(t, n)
		for position := uint64(1); position < 5; position++ {
			disk.position.Store(position)
			if o := get(t, a.ask(2, 0, store(1), time.Time{})); o.err != nil {
				t.Fatal(o.err)
			}
			if seen, log := a.Seen(id(2)); seen != position || log != "log" {
				t.Errorf("seen %d and %q, want %d", seen, log, position)
			}
		}
		disk.position.Store(9)
		time.Sleep(2 * announceEvery)
		if seen, _ := a.Seen(id(2)); seen != 9 {
			t.Errorf("without requests, the witness has seen %d, want 9", seen)
		}
	})
}

// A virtual machine that resumes with its memory has forgotten what it has told, and may write past that.
func TestWitnessFindsAResumedProcess(t *testing.T) {
	for _, isResumed := range []bool{false, true} {
		inMemory(t, func(t *testing.T, n *network) {
			a, b, disk := startWitnesses(t, n)
			disk.position.Store(20)
			time.Sleep(time.Second)
			a.SetPeers(nil)
			b.SetPeers(nil)
			time.Sleep(time.Second)
			if isResumed {
				b.witnesses.of(id(1)).toldStore.Store(10)
			}
			disk.position.Store(30)
			o := get(t, a.ask(2, 0, store(1), time.Now().Add(time.Second)))
			if (o.err != nil) != isResumed || (disk.missed.Load() == 20) != isResumed {
				t.Errorf("resumed: %v, missed position: %d, outcome: %v", isResumed, disk.missed.Load(), o.err)
			}
		})
	}
}
