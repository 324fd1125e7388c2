package slowdisk

import (
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/ringd/ringd/internal/testing/wait"
)

var testDelay = flag.Duration("slowdisk.delay", time.Second, "delay of each read; the default is far above the pauses of a busy machine")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReadsOfOneFileWaitInParallel(t *testing.T) {
	const reads, apart = 64, 64 << 10
	source := t.TempDir()
	dir := filepath.Join(t.TempDir(), "mounted")
	must(t, os.WriteFile(filepath.Join(source, "slow"), make([]byte, reads*apart), 0o600))
	disk, err := Mount(dir, source, func(name string) bool { return name == "slow" })
	if err != nil {
		t.Skip(err)
	}
	defer disk.Close()
	file, err := os.Open(filepath.Join(dir, "slow"))
	must(t, err)
	defer file.Close()
	must(t, unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_RANDOM))
	disk.SetDelay(*testDelay)
	// Reads are only delayed again after their pages were evicted.
	wait.Until(t, "three rounds of reads were delayed", func() bool {
		before := disk.Reads()
		began := time.Now()
		var reading errgroup.Group
		for i := range int64(reads) {
			reading.Go(func() error {
				_, err := file.ReadAt(make([]byte, 100), i*apart)
				return err
			})
		}
		must(t, reading.Wait())
		took := time.Since(began)
		delayed := disk.Reads() - before
		t.Logf("%d delayed reads took %v", delayed, took)
		if delayed > 0 && (took < *testDelay || took > *testDelay*4) {
			t.Errorf("want about %v", *testDelay)
		}
		return disk.Reads() >= 3*reads
	})
}
