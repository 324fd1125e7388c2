package directlog

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func randomBytes(rng *rand.Rand, n int) []byte {
	return bytes.Repeat([]byte{byte(1 + rng.IntN(255)), 1, byte(1 + rng.IntN(255))}, n/3+1)[:n]
}

// slowZeros is a blockFile in memory for a synctest bubble. Its zeros arrive only when the log waits for them, which is as
// late as they can.
type slowZeros struct {
	t        *testing.T
	block    int
	disk     []byte
	writeErr error
	zeroErr  error
	// zeroed counts bytes, and grown the writes of the log that made the file longer.
	zeroed, grown int
	// mu guards disk until the log is closed.
	mu *sync.Mutex
}

func (s *slowZeros) blockBytes() int { return s.block }
func (s *slowZeros) buffer() []byte  { return make([]byte, bufferBytes) }
func (s *slowZeros) Close() error    { return nil }

func (s *slowZeros) put(p []byte, offset int64) {
	if len(p)%s.block != 0 || int(offset)%s.block != 0 {
		s.t.Errorf("%d bytes at offset %d are no whole blocks of %d", len(p), offset, s.block)
	}
	s.disk = append(s.disk, make([]byte, max(0, int(offset)+len(p)-len(s.disk)))...)
	copy(s.disk[offset:], p)
}

func (s *slowZeros) write(p []byte, offset int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if int(offset)+len(p) > len(s.disk) {
		s.grown++
	}
	s.put(p, offset)
	return s.writeErr
}

func (s *slowZeros) zero(offset, length int64) error {
	time.Sleep(time.Second)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.zeroed += int(length)
	s.put(make([]byte, length), offset)
	return s.zeroErr
}

func (s *slowZeros) has(p []byte, offset int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return bytes.HasPrefix(s.disk[offset:], p)
}

// newLog returns a log on the blocks, to which allocated bytes were allocated.
func newLog(t *testing.T, blocks *slowZeros, allocated int64) *file {
	ordinary, err := vfs.NewMem().Create("log", vfs.WriteCategoryUnspecified)
	must(t, err)
	blocks.t, blocks.mu = t, new(sync.Mutex)
	f := newFile(ordinary, int64(len(blocks.disk)), blocks)
	must(t, f.Preallocate(0, allocated))
	return f
}

// writeRecords writes and syncs records of up to most bytes until the log has total bytes, closes it, and checks the disk.
func writeRecords(t *testing.T, f *file, blocks *slowZeros, most, total int) {
	rng := rand.New(rand.NewPCG(1, uint64(most)))
	var want []byte
	for len(want) < total {
		p := randomBytes(rng, rng.IntN(most))
		if n, err := f.Write(p); n != len(p) || err != nil {
			t.Fatalf("Write of %d bytes: %d, %v", len(p), n, err)
		}
		must(t, f.SyncData())
		if !blocks.has(p, len(want)) {
			t.Fatalf("the record at offset %d is not on the disk after its sync", len(want))
		}
		want = append(want, p...)
	}
	must(t, f.Close())
	if !bytes.HasPrefix(blocks.disk, want) {
		t.Fatal("records were destroyed after their sync")
	}
	if rest := blocks.disk[len(want):roundUp(int64(len(want)), blocks)]; len(bytes.Trim(rest, "\x00")) > 0 {
		t.Error("the last block has more than zeros behind the records")
	}
}

func TestSyncedRecordsStay(t *testing.T) {
	for _, block := range []int{4 << 10, blockBytesMax} {
		for _, most := range []int{20_000, 300_000, 2 * bufferBytes} {
			for _, recycled := range []int{0, 100_001} {
				synctest.Test(t, func(t *testing.T) {
					blocks := &slowZeros{block: block, disk: bytes.Repeat([]byte{0xff}, recycled)}
					writeRecords(t, newLog(t, blocks, 1<<30), blocks, most, max(1<<20, most))
				})
			}
		}
	}
}

func TestZeros(t *testing.T) {
	const total = 1 << 20
	for name, c := range map[string]struct {
		blocks    slowZeros
		allocated int64
		holds     func(s *slowZeros) bool
	}{
		"spare all syncs but the first a longer file": {slowZeros{}, 1 << 30, func(s *slowZeros) bool { return s.grown == 1 }},
		"stay inside the allocated space":             {slowZeros{}, 100_000, func(s *slowZeros) bool { return s.zeroed > 0 && s.zeroed <= 100_000 }},
		"are left out of a recycled log":              {slowZeros{disk: make([]byte, 3*total)}, 1 << 30, func(s *slowZeros) bool { return s.zeroed == 0 }},
		"are given up after a failure":                {slowZeros{zeroErr: errors.New("full")}, 1 << 30, func(s *slowZeros) bool { return s.zeroed == blockBytesMax }},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.blocks.block = 4 << 10
			writeRecords(t, newLog(t, &c.blocks, c.allocated), &c.blocks, 10_000, total)
			if !c.holds(&c.blocks) {
				t.Errorf("zeros should %s: %d bytes of them, and %d syncs made the file longer", name, c.blocks.zeroed, c.blocks.grown)
			}
		})
	}
}

func TestFailedWriteIsFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := errors.New("broken")
		blocks := &slowZeros{block: 4 << 10, writeErr: broken}
		f := newLog(t, blocks, 0)
		_, err := f.Write([]byte("record"))
		must(t, err)
		first := f.SyncData()
		blocks.writeErr = nil
		_, write := f.Write([]byte("record"))
		for i, err := range []error{first, write, f.SyncData(), f.Close()} {
			if !errors.Is(err, broken) {
				t.Errorf("call %d after the failure: %v", i, err)
			}
		}
	})
}
