package directlog

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// createLog begins a log in dir.
func createLog(t *testing.T, dir string) (fs *FS, f vfs.File, name string) {
	fs, name = New(dir), filepath.Join(dir, "000002.log")
	f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
	must(t, err)
	t.Cleanup(func() {
		_ = f.Close() // repeats a failure that the test has caused
		must(t, fs.Close())
	})
	return fs, f, name
}

// createDirectLog is createLog for tests that need a log that is written directly.
func createDirectLog(t *testing.T) (fs *FS, f vfs.File, name string) {
	fs, f, name = createLog(t, t.TempDir())
	if err := fs.Obstacle(); err != nil {
		t.Skip(err)
	}
	return fs, f, name
}

func writeSynced(t *testing.T, f vfs.File, record string) {
	t.Helper()
	_, err := f.Write([]byte(record))
	must(t, errors.Join(err, f.SyncData()))
}

func mustHold(t *testing.T, name, want string) {
	t.Helper()
	got, err := os.ReadFile(name)
	must(t, err)
	if got := strings.TrimRight(string(got), "\x00"); got != want {
		t.Errorf("the log holds %q, not %q", got, want)
	}
}

// refuse makes a system call fail for the rest of the test's goroutine, as a sandbox does.
func refuse(t *testing.T, call uint32, errno unix.Errno) {
	runtime.LockOSThread() // the filter belongs to the thread, which now ends with the goroutine
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: call, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	must(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(program))); errno != 0 {
		t.Skip("no seccomp:", errno)
	}
}

func mustFallBack(t *testing.T, dir, reason string) {
	fs, f, name := createLog(t, dir)
	if err := fs.Obstacle(); err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("the obstacle should name %q: %v", reason, err)
	}
	writeSynced(t, f, "record")
	mustHold(t, name, "record")

	queue := fs.device.queue
	next, err := fs.Create(filepath.Join(dir, "000003.log"), vfs.WriteCategoryUnspecified)
	must(t, err)
	must(t, next.Close())
	if fs.Obstacle() == nil || fs.device.queue != queue {
		t.Errorf("the next log should fall back too, without a new queue: %v", fs.Obstacle())
	}
}

func TestFallsBackInASandbox(t *testing.T) {
	createDirectLog(t)
	for reason, c := range map[string]struct {
		call  uint32
		errno unix.Errno
	}{
		"refuses io_setup": {unix.SYS_IO_SETUP, unix.EPERM},
		"fs.aio-max-nr":    {unix.SYS_IO_SETUP, unix.EAGAIN},
		"io_submit":        {unix.SYS_IO_SUBMIT, unix.ENOSYS},
		"io_getevents":     {unix.SYS_IO_GETEVENTS, unix.EPERM},
		"eventfd":          {unix.SYS_EVENTFD2, unix.EPERM},
	} {
		t.Run(reason, func(t *testing.T) {
			refuse(t, c.call, c.errno)
			mustFallBack(t, t.TempDir(), reason)
		})
	}
}

func TestFallsBackOnTmpfs(t *testing.T) {
	dir, err := os.MkdirTemp("/dev/shm", "directlog")
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	mustFallBack(t, dir, "neither ext4 nor XFS")
}

func TestRefusedRequestIsWrittenAnyway(t *testing.T) {
	_, f, name := createDirectLog(t)
	writeSynced(t, f, "first ")
	refuse(t, unix.SYS_IO_SUBMIT, unix.EAGAIN)
	writeSynced(t, f, "second")
	mustHold(t, name, "first second")
}

// The kernel shortens a write that crosses the limit of a file's size.
func TestShortWriteFailsTheSync(t *testing.T) {
	_, f, _ := createDirectLog(t)
	var before unix.Rlimit
	must(t, unix.Getrlimit(unix.RLIMIT_FSIZE, &before))
	must(t, unix.Setrlimit(unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: bufferBytes + bufferBytes/2, Max: before.Max}))
	defer func() { must(t, unix.Setrlimit(unix.RLIMIT_FSIZE, &before)) }()
	_, err := f.Write(make([]byte, 2*bufferBytes))
	must(t, err)
	if err := f.SyncData(); !errors.Is(err, unix.EFBIG) {
		t.Errorf("the sync of a log that is too large: %v", err)
	}
}

func TestCopyOfGrowingLogHasNoGap(t *testing.T) {
	fs, f, name := createDirectLog(t)
	writeSynced(t, f, "first")
	reader, err := fs.Open(name)
	must(t, err)
	defer func() { must(t, reader.Close()) }()
	begin, err := io.ReadAll(reader)
	must(t, err)
	writeSynced(t, f, strings.Repeat("second", 2000))
	rest, err := io.ReadAll(reader)
	must(t, err)
	if got := string(begin) + string(rest); got != "first" {
		t.Errorf("the copy has %d bytes, and begins with %.10q", len(got), got)
	}
}

func TestSyncAllocatesNothing(t *testing.T) {
	_, f, _ := createDirectLog(t)
	record := []byte("record")
	if n := testing.AllocsPerRun(10, func() {
		if _, err := f.Write(record); err != nil || f.SyncData() != nil {
			t.Fail()
		}
	}); n > 0 {
		t.Errorf("%v allocations for a sync", n)
	}
}
