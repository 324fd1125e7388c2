package data

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage/pebblestore"
	"github.com/ringd/ringd/vnode"
)

// diskMonitor watches the free space of the data directory. Writes are refused before the disk is
// full, because a full disk would end the process in the middle of a write.
type diskMonitor struct {
	path string
	log  *slog.Logger

	mu struct {
		sync.Mutex
		free    int64
		reserve int64
		level   vnode.RoomLevel
		// endReclaim stops the current attempt to free disk space, by cancelling the context that whileFull
		// last returned. It is nil before the first attempt.
		endReclaim context.CancelFunc
		// failed has the partitions whose vnodes recently got an error from the disk.
		failed map[ring.PartitionID]bool
	}
}

// spaceCheckEvery is the interval between checks of the free space. By default, 256 MiB lie between
// refusing puts and refusing all writes (see spaceLevel). Even a fast disk can't fill that much in
// one interval.
const spaceCheckEvery = 250 * time.Millisecond

func newDiskMonitor(path string, log *slog.Logger) *diskMonitor {
	d := &diskMonitor{path: path, log: log}
	d.mu.failed = make(map[ring.PartitionID]bool)
	return d
}

// watch checks the free space until ctx ends. It calls notify whenever the RoomLevel (which writes
// are allowed) changes.
func (d *diskMonitor) watch(ctx context.Context, reserve func() int64, notify func(vnode.RoomLevel)) {
	check := func() {
		if level, changed := d.check(reserve()); changed {
			notify(level)
		}
	}
	check()
	clock.Every(ctx, spaceCheckEvery, check)
}

// check reads the free space. It returns which writes are now allowed, and whether that has changed.
func (d *diskMonitor) check(reserve int64) (vnode.RoomLevel, bool) {
	free, err := pebblestore.FreeBytes(d.path)
	if err != nil {
		event.DiskSpaceUnknown.Report(d.log, "path", d.path, "error", err)
		return 0, false
	}
	level, changed := d.recordFree(free, reserve)
	if changed {
		event.DiskRoomChanged.Report(d.log, "free_bytes", free, "reserve_bytes", reserve, "room", levelNames[level])
	}
	return level, changed
}

// recordFree records the free space. It returns which writes are now allowed, and whether that has changed.
func (d *diskMonitor) recordFree(free, reserve int64) (vnode.RoomLevel, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.mu.level
	d.mu.free = free
	d.mu.reserve = reserve
	d.mu.level = spaceLevel(free, reserve, before)
	if d.mu.endReclaim != nil && free >= plentyFactor*reserve {
		d.mu.endReclaim()
	}
	return d.mu.level, d.mu.level != before
}

// The member stops reclaiming disk space once plentyFactor times disk_reserve_bytes is free. If it
// stopped earlier, writes might soon be refused again.
const plentyFactor = 2

// whileFull returns a context that is cancelled once the disk has plenty of free space again (see
// plentyFactor), and its cancel function. It returns nil if the disk is not so full that writes are
// refused.
func (d *diskMonitor) whileFull(ctx context.Context) (context.Context, context.CancelFunc) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.level == vnode.RoomEnough {
		return nil, nil
	}
	full, end := context.WithCancel(ctx)
	d.mu.endReclaim = end
	return full, end
}

// space returns the free space and the reserve, in bytes.
func (d *diskMonitor) space() (free, reserve int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.free, d.mu.reserve
}

var levelNames = [...]string{"enough", "reserve: writes are refused, deletes are not", "none: deletes are refused, too"}

// hysteresisDivisor sets the hysteresis of spaceLevel to reserve/hysteresisDivisor. Without
// hysteresis, the level would flap while the free space is near a threshold.
const hysteresisDivisor = 8

// spaceLevel returns which writes the free space allows. Below the reserve, only deletions are
// allowed. Below half of the reserve, nothing is. To return to a more permissive level, the free
// space has to exceed the threshold by reserve/hysteresisDivisor.
func spaceLevel(free, reserve int64, before vnode.RoomLevel) vnode.RoomLevel {
	level := vnode.RoomEnough
	switch {
	case free < reserve/2:
		level = vnode.RoomNone
	case free < reserve:
		level = vnode.RoomReserve
	}
	if level < before && spaceLevel(free-reserve/hysteresisDivisor, reserve, 0) >= before {
		return before
	}
	return level
}

const (
	// startBytes is how many bytes a member with little data writes while it starts. With less free
	// space, the start would fail halfway, and so would the next one.
	startBytes = 1 << 20
	// fullWarnEvery is how often a starting member logs that it is waiting for free space.
	fullWarnEvery = time.Minute
)

// WaitForSpace waits until the disk of the data directory has enough free space for a start, or ctx ends.
func WaitForSpace(ctx context.Context, path string, log *slog.Logger) error {
	for _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist); _, err = os.Stat(path) {
		path = filepath.Dir(path) // the directory does not exist yet
	}
	ticker := time.NewTicker(spaceCheckEvery)
	defer ticker.Stop()
	var told time.Time
	for {
		free, err := pebblestore.FreeBytes(path)
		if err != nil {
			return fmt.Errorf("reading the free space of %s: %w", path, err)
		}
		if free >= startBytes {
			return nil
		}
		if now := clock.Now(); now.Sub(told) >= fullWarnEvery {
			event.DiskFullAtStart.Report(log, "path", path, "free_bytes", free, "needed_bytes", startBytes)
			told = now
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
	}
}

// setFailed records whether the vnode of partition p is out of service because of a disk error. It
// is called with false when the vnode retries.
func (d *diskMonitor) setFailed(p ring.PartitionID, hasFailed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if hasFailed {
		d.mu.failed[p] = true
	} else {
		delete(d.mu.failed, p)
	}
}

// state returns the current state of the disk.
func (d *diskMonitor) state() reports.Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	return reports.Disk{
		FreeBytes:    d.mu.free,
		ReserveBytes: d.mu.reserve,
		Full:         d.mu.level != vnode.RoomEnough,
		FailedVnodes: len(d.mu.failed),
	}
}
