package alarms

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/faultfs"
	"github.com/ringd/ringd/internal/testing/proctest"
)

const (
	mib = 1 << 20
	// diskBytes is the size of a disk that gets filled. The default reserve is 512 MiB.
	diskBytes = 4096 * mib
)

// inject adds a fault to a disk. The fault ends when heal is called, or with the test.
func (t *trial) inject(disk *faultfs.FS, fault faultfs.Fault) (heal func()) {
	heal, err := disk.Inject(fault)
	check(t.T, err)
	t.Cleanup(heal)
	return heal
}

// fill adds a file to the disk of m that leaves only so many bytes free. The file is sparse, but faultfs counts its size.
func (t *trial) fill(disk *faultfs.FS, m *proctest.Process, freeBytes int64) (remove func()) {
	disk.SetLimit(diskBytes)
	ballast := filepath.Join(m.Dir, "ballast")
	check(t.T, errors.Join(os.WriteFile(ballast, nil, 0o600), os.Truncate(ballast, diskBytes-disk.Used()-freeBytes)))
	return func() { check(t.T, os.Remove(ballast)) }
}

func fillingDisk(t *trial) {
	disk := t.startOnFaultyDisk(1)
	var remove func()
	t.show(problem{
		what:   "another file leaves 800 MiB of the disk free",
		cause:  func() { remove = t.fill(disk, t.Members[0], 800*mib) },
		mend:   func() { remove() },
		raises: []alarm{{"disk_low", "m0", `\d MiB are free, and writes are refused below 512 MiB`}},
	})
	t.show(problem{
		what:   "another file leaves 300 MiB of the disk free",
		cause:  func() { remove = t.fill(disk, t.Members[0], 300*mib) },
		mend:   func() { remove() },
		raises: []alarm{{"disk_full", "m0", `\d MiB are free, and the reserve is 512 MiB`}},
	})
}

func slowDisk(t *trial) {
	// For each core, 64 batches may wait for the disk before messages queue up. One core needs the least load.
	disk := t.startOnFaultyDisk(1, proctest.Wrap("env", "GOMAXPROCS=1"))
	kv := proctest.KV(t.T, t.Members[0])
	startLoad(t.T, 80, 400, func(ctx context.Context, i int) error {
		_, err := kv.Put(ctx, &ringdv1.PutRequest{Key: keyOf(i), Value: noise(10)})
		return err
	})
	var heal func()
	t.show(problem{
		what:  "each fsync takes 1.5 s, with 80 writes a second",
		cause: func() { heal = t.inject(disk, faultfs.Fault{Ops: faultfs.Sync, Delay: 1500 * time.Millisecond}) },
		mend:  func() { heal() },
		raises: []alarm{
			{"disk_slow", "m0", "for the disk"},
			{"requests_slow", "m0", "took more than 500 ms"},
			{"queue_saturated", "m0", "for its vnodes on average"},
		},
		mayRaise: []string{"requests_refused", "requests_failing"},
	})
}

func unreadableDisk(t *trial) {
	const keys = 50
	disk := t.startOnFaultyDisk(1)
	for i := range keys {
		t.put(string(keyOf(i).Key), noise(10_000))
	}
	// After a restart, the values are in the store's tables, and in no cache.
	m := t.Members[0]
	m.Stop()
	m.Start()
	t.WaitServing()
	kv := proctest.KV(t.T, m)
	var heal func()
	t.show(problem{
		what: "reads of the store's tables return EIO",
		cause: func() {
			heal = t.inject(disk, faultfs.Fault{Ops: faultfs.Read, Path: "store/*", Errno: syscall.EIO})
			startLoad(t.T, 5, 5, func(ctx context.Context, i int) error {
				_, err := kv.Get(ctx, &ringdv1.GetRequest{Key: keyOf(i % keys)})
				return err
			})
		},
		mend:     func() { heal() },
		raises:   []alarm{{"disk_failing", "m0", "disk errors: [1-9]"}},
		mayRaise: []string{"requests_failing"},
	})
}
