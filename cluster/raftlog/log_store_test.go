package raftlog

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/internal/base/clock"
)

// damagedLog is a log on which some operations fail.
type damagedLog struct {
	raft.LogStore
	read, write error
}

func (damagedLog) LastIndex() (uint64, error) { return 9, nil }

func (damagedLog) DeleteRange(uint64, uint64) error { return nil }

func (l damagedLog) StoreLogs([]*raft.Log) error        { return l.write }
func (l damagedLog) GetLog(_ uint64, _ *raft.Log) error { return l.read }

// TestEndsWhereRaftCannotGoOn: if the disk fails in a way that raft can't handle, the member learns of it, and
// raft does not. Raft would panic, or assume that deleted entries are still there.
func TestEndsWhereRaftCannotGoOn(t *testing.T) {
	t.Parallel()
	broken := errors.New("input/output error")
	for name, c := range map[string]struct {
		log   damagedLog
		do    func(*logStore) error
		ended bool
	}{
		"an entry can't be read":   {damagedLog{read: broken}, func(e *logStore) error { return e.GetLog(5, nil) }, true},
		"an entry is not there":    {damagedLog{read: raft.ErrLogNotFound}, func(e *logStore) error { return e.GetLog(5, nil) }, false},
		"the end can't be written": {damagedLog{write: broken}, func(e *logStore) error { return e.StoreLogs(nil) }, false},
		"the end can't be written again": {damagedLog{write: broken}, func(e *logStore) error {
			if err := e.DeleteRange(8, 9); err != nil {
				return err
			}
			return e.StoreLogs(nil)
		}, true},
	} {
		var running atomic.Bool
		running.Store(true)
		var told, got error
		e := &logStore{LogStore: c.log, log: slog.New(slog.DiscardHandler), failed: func(err error) { told = err }, running: &running}
		var using sync.WaitGroup
		using.Go(func() { got = c.do(e) })
		using.Wait()
		if (told != nil) != c.ended || (got == nil) != c.ended {
			t.Errorf("%s: the member is told %v, raft %v", name, told, got)
		}
	}
}

// TestCompaction checks that the log keeps the last entry of the oldest snapshot, and everything after it.
func TestCompaction(t *testing.T) {
	for _, c := range []struct {
		snapshots []uint64
		to, first uint64
	}{{[]uint64{5}, 5, 1}, {[]uint64{3, 5}, 5, 3}, {[]uint64{3, 5}, 1, 2}, {nil, 6, 0}} {
		e := &logStore{LogStore: newLogStore(t, 1, 2, 3, 4, 5, 6), snapshots: newSnapshots(t, c.snapshots...)}
		check(t, e.DeleteRange(1, c.to))
		wantEqual(t, fmt.Sprint("first entry of ", c), must(e.FirstIndex()), c.first)
	}
}

// TestEarlierWritesLeaveNoTrace checks that a failed write is harmless once the log's deleted end was replaced,
// and that only a write in progress can count as hanging.
func TestEarlierWritesLeaveNoTrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &logStore{LogStore: damagedLog{}, log: slog.New(slog.DiscardHandler), failed: func(err error) { t.Fatal(err) }, running: new(atomic.Bool)}
		check(t, errors.Join(e.DeleteRange(8, 9), e.StoreLogs(nil)))
		e.LogStore = damagedLog{write: io.EOF, read: io.EOF}
		wantEqual(t, "write", e.StoreLogs(nil), io.EOF)
		wantEqual(t, "read while raft starts", e.GetLog(1, nil), io.EOF)
		clock.Sleep(t.Context(), time.Minute)
		wantEqual(t, "hangs", e.hangs(time.Second), false)
	})
}
