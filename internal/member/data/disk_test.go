package data

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/vnode"
)

// Writes stop exactly at the thresholds, and resume an eighth of the reserve above them.
func TestRoomLevels(t *testing.T) {
	const enough, reserve, none = vnode.RoomEnough, vnode.RoomReserve, vnode.RoomNone
	d, before := newDiskMonitor(filepath.Join(t.TempDir(), "missing"), discard), enough
	for _, step := range []struct {
		free int64
		want vnode.RoomLevel
	}{{800, enough}, {799, reserve}, {899, reserve}, {400, reserve}, {399, none}, {499, none}, {500, reserve}, {900, enough}, {0, none}, {900, enough}, {0, none}} {
		level, changed := d.recordFree(step.free, 800)
		equal(t, fmt.Sprint("level at ", step.free), level, step.want)
		equal(t, "changed", changed, level != before)
		equal(t, "state", d.state(), reports.Disk{FreeBytes: step.free, ReserveBytes: 800, Full: level != enough})
		before = level
	}
	d.watch(cancelled(), func() int64 { return 0 }, func(vnode.RoomLevel) { t.Error("the level changed although the free space is unknown") })
	must(t, WaitForSpace(t.Context(), filepath.Join(d.path, "a", "b"), discard))
}

// A vnode counts as failed until it tries the disk again, and the member gets every notice.
func TestFailedVnodesAreCounted(t *testing.T) {
	for kind := range vnode.NoticeIncomplete + 1 {
		var last vnode.Notice
		d := &Store{disk: newDiskMonitor("", discard), config: Config{Notice: func(n vnode.Notice) { last = n }}}
		d.notice(vnode.Notice{Kind: vnode.NoticeVnodeFailed, Partition: 1})
		d.notice(vnode.Notice{Kind: vnode.NoticeVnodeFailed, Partition: 3})
		n, failed := vnode.Notice{Kind: kind, Partition: 3, Detail: "the last"}, 2
		d.notice(n)
		d.notice(n)
		if kind == vnode.NoticeVnodeServes {
			failed = 1
		}
		equal(t, fmt.Sprint("failed vnodes after notice ", kind), d.disk.state().FailedVnodes, failed)
		equal(t, "the notice that the member got last", last, n)
	}
}
