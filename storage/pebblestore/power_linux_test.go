package pebblestore

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage"
)

// The tests of this file run the asynchronous syncs on a real file system, on a loop device. They need root.

var (
	powerCuts = flag.Int("power-cuts", 4, "how often TestPowerCut cuts the power")
	writerDir = flag.String("writer-dir", "", "makes TestWriterProcess write to the store in this directory")
	ownMounts = flag.Bool("own-mounts", false, "says that the process has a mount namespace to itself")
)

// The requests of ioctl from linux/fs.h, as most processors encode them.
const (
	ioctlFreeze   = 0xc0045877
	ioctlThaw     = 0xc0045878
	ioctlShutdown = 0x8004587d
	// withoutFlush makes ioctlShutdown drop the page cache and the uncommitted part of the journal.
	withoutFlush = 2
)

// loopDisk is an ext4 file system in a file.
type loopDisk struct {
	t          *testing.T
	image, dir string
}

// onLoopDisk runs test in a process with a mount namespace of its own. Otherwise a namespace that another test makes
// meanwhile would keep a copy of the mount, and remount would get the same file system back, still shut down.
func onLoopDisk(t *testing.T, test func(*testing.T, *loopDisk)) {
	if os.Getuid() != 0 || runtime.GOARCH != "amd64" && runtime.GOARCH != "arm64" {
		t.Skip("needs root, on amd64 or arm64")
	}
	if *ownMounts {
		test(t, newLoopDisk(t))
		return
	}
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$", "-own-mounts", "-power-cuts", strconv.Itoa(*powerCuts))
	if deadline, ok := t.Deadline(); ok {
		// The child gives up first, so that its stacks are shown.
		cmd.Args = append(cmd.Args, "-test.timeout", (time.Until(deadline) * 9 / 10).String())
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	switch out, err := cmd.CombinedOutput(); {
	case errors.Is(err, unix.EPERM):
		t.Skipf("needs a mount namespace: %v", err)
	case err != nil:
		t.Fatalf("%v\n%s", err, out)
	case strings.Contains(string(out), "--- SKIP"):
		t.Skipf("%s", out)
	case !strings.Contains(string(out), "--- PASS: "+t.Name()):
		t.Fatalf("the test did not run:\n%s", out)
	}
}

func newLoopDisk(t *testing.T) *loopDisk {
	d := &loopDisk{t, filepath.Join(t.TempDir(), "image"), t.TempDir()}
	for _, args := range [][]string{{"mkfs.ext4", "-q", "-b", "4096", d.image, "64M"}, {"mount", "-o", "loop", d.image, d.dir}} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Skipf("%s: %v: %s", args[0], err, out)
		}
	}
	t.Cleanup(func() { d.check(unix.Unmount(d.dir, unix.MNT_DETACH)) })
	return d
}

func (d *loopDisk) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *loopDisk) ioctl(request uint, argument int) {
	fd, err := unix.Open(d.dir, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	d.check(err)
	defer func() { d.check(unix.Close(fd)) }()
	var own, parent unix.Stat_t
	d.check(errors.Join(unix.Fstat(fd, &own), unix.Stat(filepath.Dir(d.dir), &parent)))
	if own.Dev == parent.Dev {
		d.t.Fatal("the loop device is not mounted: the request would hit the host's disk")
	}
	d.check(unix.IoctlSetPointerInt(fd, request, argument))
}

// remount mounts what has reached the device, as a start of the machine does.
func (d *loopDisk) remount() {
	d.check(unix.Unmount(d.dir, 0))
	d.check(exec.Command("mount", "-o", "loop", d.image, d.dir).Run())
}

// flushes returns how often the device was told to empty its cache.
func (d *loopDisk) flushes() int {
	var dir unix.Stat_t
	d.check(unix.Stat(d.dir, &dir))
	stat, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(uint64(dir.Dev)), unix.Minor(uint64(dir.Dev))))
	d.check(err)
	fields := strings.Fields(string(stat))
	if len(fields) < 16 {
		d.t.Skip("Linux counts flushes since version 5.5")
	}
	n, err := strconv.Atoi(fields[15])
	d.check(err)
	return n
}

func (d *loopDisk) store() string { return filepath.Join(d.dir, "store") }

// realOptions have memtables of such a size that logs are zeroed, replaced and recycled within a few hundred batches.
func realOptions(t *testing.T) Options {
	o := testOptions(t, vfs.Default)
	o.MemtableBytes = 512 << 10
	return o
}

// workloadAfter returns the source of the batches after number n, and the contents of the store at that point.
func workloadAfter(n int) (*rand.Rand, map[string]string) {
	rng, model := rand.New(rand.NewPCG(1, 2)), make(map[string]string)
	for i := 1; i <= n; i++ {
		randomBatch(rng, i, model)
	}
	return rng, model
}

// TestWriterProcess is the process that startWriter starts. It prints the number of each batch that is acknowledged.
func TestWriterProcess(t *testing.T) {
	if *writerDir == "" {
		t.Skip("other tests run it")
	}
	o := realOptions(t)
	o.Fatal = func(string) { os.Exit(1) }
	o.Event = func(e Event) {
		if e.Kind == event.DiskHangs {
			runtime.GC() // never ends if a goroutine hangs in a call that the scheduler does not know of
			fmt.Println("hangs:", e.Detail)
		}
	}
	s, err := Open(*writerDir, o)
	if err != nil {
		t.Fatal(err)
	}
	if why, block := s.SyncsBlock(); block {
		t.Fatal("syncs block:", why)
	}
	last, _ := found(t, s)
	rng, model := workloadAfter(last)
	for n := last + 1; ; n++ {
		applyAndWait(t, s, randomBatch(rng, n, model))
		fmt.Println(n) // ends the process if the test is gone
	}
}

func applyAndWait(t *testing.T, s *Store, b *storage.Batch) {
	commit, err := s.Apply(b)
	if err == nil {
		err = commit.Wait()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// writer is a process that writes to the store on a loopDisk.
type writer struct {
	t     *testing.T
	cmd   *exec.Cmd
	lines *bufio.Scanner
}

func startWriter(d *loopDisk) *writer {
	out, in, err := os.Pipe()
	d.check(err)
	d.check(out.SetReadDeadline(time.Now().Add(2 * time.Minute)))
	w := &writer{d.t, exec.Command(os.Args[0], "-test.run=^TestWriterProcess$", "-writer-dir", d.store()), bufio.NewScanner(out)}
	w.cmd.Stdout = in
	d.check(w.cmd.Start())
	d.t.Cleanup(func() { w.kill(); d.check(out.Close()) })
	d.check(in.Close())
	return w
}

func (w *writer) kill() {
	_ = w.cmd.Process.Kill() // it may have ended
	_ = w.cmd.Wait()
}

func (w *writer) line() string {
	if !w.lines.Scan() {
		w.t.Fatalf("the writer says no more: %v", w.lines.Err())
	}
	return w.lines.Text()
}

// await waits for n more acknowledgements, and returns the number of the last batch.
func (w *writer) await(n int) (acked int) {
	for n > 0 {
		line := w.line()
		if _, err := fmt.Sscan(line, &acked); err == nil {
			n--
		} else if !strings.HasPrefix(line, "hangs:") {
			w.t.Fatalf("the writer says: %s %s", line, w.line())
		}
	}
	return acked
}

func TestPowerCut(t *testing.T) { onLoopDisk(t, testPowerCut) }

// The file system is shut down in the middle of the writes, and loses all that has not reached the device. A loop device
// has no cache of its own to lose, so the test counts that each sync would have emptied one.
func testPowerCut(t *testing.T, d *loopDisk) {
	for cut := range *powerCuts {
		before, batches := d.flushes(), 1+cut*97%300
		w := startWriter(d)
		acked := w.await(batches)
		flushes := d.flushes() - before
		d.ioctl(ioctlShutdown, withoutFlush)
		w.kill()
		d.remount()
		if flushes < batches {
			t.Errorf("cut %d: the device's cache was emptied %d times for %d syncs", cut, flushes, batches)
		}

		// This store replays the logs as ordinary files, as earlier releases do. It leaves them to the next writer.
		o := realOptions(t)
		o.ReadOnly = true
		s, err := Open(d.store(), o)
		d.check(err)
		last, sum := found(t, s)
		d.check(s.Close())
		if _, model := workloadAfter(last); last < acked || sum != digestOf(model) {
			t.Fatalf("cut %d: batch %d was acknowledged; the store has batch %d, whole: %v", cut, acked, last, sum == digestOf(model))
		}
	}
}

func TestFrozenDiskIsReported(t *testing.T) {
	t.Parallel()
	onLoopDisk(t, testFrozenDiskIsReported)
}

func testFrozenDiskIsReported(_ *testing.T, d *loopDisk) {
	w := startWriter(d)
	w.await(1)
	func() {
		d.ioctl(ioctlFreeze, 0)
		defer d.ioctl(ioctlThaw, 0)
		for !strings.HasPrefix(w.line(), "hangs:") {
			continue
		}
	}()
	w.await(1)
}

// Pebble accepts zeros behind the last record only in the newest log. So a start has to retire the log that a crash has
// left, even if that has nothing to replay.
func TestStartsAfterCrashWithEmptyLog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for range 3 {
		s, err := Open(dir, realOptions(t))
		if err != nil {
			t.Fatal(err)
		}
		applyAndWait(t, s, new(storage.Batch))
		crashed := t.TempDir()
		s.db.TestOnlyWaitForCleaning()
		if err := errors.Join(os.CopyFS(crashed, os.DirFS(dir)), s.Close()); err != nil {
			t.Fatal(err)
		}
		dir = crashed
	}
}

func TestBlockingSyncsOnRequest(t *testing.T) {
	t.Parallel()
	o := realOptions(t)
	o.BlockingSyncs = true
	s, err := Open(t.TempDir(), o)
	if err != nil {
		t.Fatal(err)
	}
	if why, block := s.SyncsBlock(); !block || !strings.Contains(why, "configuration") {
		t.Errorf("SyncsBlock returns %q, %v", why, block)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
