package member

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringd/ringd/api"
	"github.com/ringd/ringd/vnode"
)

// TestStartWaitsForRoom starts a member on a full disk. The member logs that once, and goes on by itself when
// there is room. It can also be told to end before that.
func TestStartWaitsForRoom(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root mounts a small file system")
	}
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"); err != nil {
		t.Skipf("no small file system: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	var log bytes.Buffer
	config := DefaultConfig()
	config.Name, config.DataDir, config.Bootstrap = "m", filepath.Join(dir, "data"), true
	config.Logger = slog.New(slog.NewTextHandler(&log, nil))

	ctx, cancel := context.WithTimeout(t.Context(), 3*roomTick)
	defer cancel()
	if _, err := Start(ctx, config); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a start that was told to end: %v", err)
	}
	if n := strings.Count(log.String(), "the disk is full"); n != 1 {
		t.Errorf("it was told %d times:\n%s", n, &log)
	}

	started := make(chan error, 1)
	go func() { started <- waitForRoom(t.Context(), config.DataDir, config.Logger) }()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, "size=8m"); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-started:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Error("there is room, and the start still waits")
	}
}

// Writes stop exactly at the thresholds, and resume an eighth of the reserve above them.
func TestRoomLevels(t *testing.T) {
	const enough, reserve, none = vnode.RoomEnough, vnode.RoomReserve, vnode.RoomNone
	d, before := newDisk(filepath.Join(t.TempDir(), "missing"), discard), enough
	for _, step := range []struct {
		free int64
		want vnode.RoomLevel
	}{{800, enough}, {799, reserve}, {899, reserve}, {400, reserve}, {399, none}, {499, none}, {500, reserve}, {900, enough}, {0, none}, {900, enough}, {0, none}} {
		level, changed := d.noteFree(step.free, 800)
		equal(t, fmt.Sprint("level at ", step.free), level, step.want)
		equal(t, "changed", changed, level != before)
		equal(t, "state", d.state(), api.Disk{FreeBytes: step.free, ReserveBytes: 800, Full: level != enough})
		before = level
	}
	d.watch(cancelled(), func() int64 { return 0 }, func(vnode.RoomLevel) { t.Error("the level changed although the free space is unknown") })
	must(t, waitForRoom(t.Context(), filepath.Join(d.path, "a", "b"), discard))
}

// Blocks that are reserved for root don't count as free. A file system that does not tell its size is never full.
func TestUsableBytes(t *testing.T) {
	equal(t, "with reserved blocks", usableBytes(syscall.Statfs_t{Blocks: 100, Bfree: 8, Bavail: 3, Bsize: 512}), 1536)
	equal(t, "full", usableBytes(syscall.Statfs_t{Blocks: 100, Bfree: 5, Bsize: 512}), 0)
	equal(t, "without a size", usableBytes(syscall.Statfs_t{Bsize: 512}), math.MaxInt64)
}
