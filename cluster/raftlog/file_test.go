package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/raftlog/internal/boltfile"
)

// A loss of power while the log's file is being created leaves a torn file under another name.
func TestHalfCreatedLogFileIsReplaced(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "log.db")
	check(t, os.WriteFile(path+".new", make([]byte, 1<<14), 0o600))
	check(t, createLogFile(path, nil))
	check(t, must(openLogFile(path, false)).Close())
	files, err := os.ReadDir(dir)
	check(t, err)
	if len(files) != 1 || files[0].Name() != "log.db" {
		t.Errorf("the directory has %v", files)
	}
}

func newLogFile(t *testing.T) *logFile {
	path := filepath.Join(t.TempDir(), logFileName)
	check(t, createLogFile(path, nil))
	return must(openLogFile(path, false))
}

// contentOf returns all that raft reads from a file.
func contentOf(t *testing.T, path string) (all []string) {
	f := must(openLogFile(path, true))
	defer f.Close()
	check(t, f.eachEntry(0, func(e *raft.Log) error {
		all = append(all, fmt.Sprint(e.Index, e.Term, e.Type, string(e.Data)))
		return nil
	}))
	return append(all, fmt.Sprint(must(f.GetUint64(keyTerm)), must(f.GetUint64(keyVoteTerm)), must(f.Get(keyVoteCandidate))))
}

// TestFlippedBitsInTheLogFile flips a bit in each byte of the file, except within long runs of one value.
// The flip must be found, or change nothing.
func TestFlippedBitsInTheLogFile(t *testing.T) {
	t.Parallel()
	s := must(newLogStorage(idleHost(t).Disk, ""))
	f := must(s.open())
	var entries []*raft.Log
	for i := range uint64(6) { // enough for a branch page
		entries = append(entries, &raft.Log{Index: i + 1, Term: 2, Data: bytes.Repeat([]byte("x"), 900)})
	}
	check(t, errors.Join(f.StoreLogs(entries), f.SetUint64(keyTerm, 3), f.Set(keyVoteCandidate, []byte("m1")), f.SetUint64(keyVoteTerm, 3), f.Close()))
	check(t, must(s.findDamage()))
	good, want := must(os.ReadFile(f.path)), contentOf(t, f.path)
	out := must(os.OpenFile(f.path, os.O_WRONLY, 0))
	defer out.Close()
	for at, b := range good {
		if around := good[max(0, at-16):min(len(good), at+16)]; bytes.Count(around, []byte{b}) == len(around) {
			continue
		}
		for bit := range 8 {
			if testing.Short() && bit != at%8 {
				continue
			}
			must(out.WriteAt([]byte{b ^ 1<<bit}, int64(at)))
			if must(s.findDamage()) == nil && !slices.Equal(contentOf(t, f.path), want) {
				t.Fatalf("bit %d of byte %d changes the log unnoticed", bit, at)
			}
		}
		must(out.WriteAt([]byte{b}, int64(at)))
	}
}

// TestIntactLogFilesPass appends and deletes at random. The check must accept the file after each
// transaction, and also if a power loss has torn that transaction's meta page.
func TestIntactLogFilesPass(t *testing.T) {
	t.Parallel()
	f, random := newLogFile(t), rand.New(rand.NewPCG(1, 2))
	defer f.Close()
	for range 100 {
		first, last := must(f.FirstIndex()), must(f.LastIndex())
		switch within := first + random.Uint64N(last-first+1); random.IntN(8) {
		case 0:
			check(t, f.DeleteRange(first, within))
		case 1:
			check(t, f.DeleteRange(within, last))
		default:
			var entries []*raft.Log
			for i := range random.Uint64N(128) {
				entries = append(entries, &raft.Log{Index: last + 1 + i, Data: make([]byte, 1<<random.IntN(14))})
			}
			check(t, f.StoreLogs(entries))
		}
		content := must(os.ReadFile(f.path))
		wantEqual(t, "transaction", must(boltfile.Check(content)), f.transaction)
		clear(content[int(f.transaction%2)*os.Getpagesize():][:40])
		wantEqual(t, "transaction after a torn write", must(boltfile.Check(content)), f.transaction-1)
	}
}

// TestLogFileTruncatedWhileOpen checks that SIGBUS ends the member with an error that names the file.
func TestLogFileTruncatedWhileOpen(t *testing.T) {
	h := idleHost(t)
	f := must(must(newLogStorage(h.Disk, "")).open())
	defer f.Close()
	check(t, os.Truncate(f.path, 2*int64(os.Getpagesize())))
	mustSay(t, f.GetLog(1, new(raft.Log)), f.path)
	mustSay(t, h.failure(), f.path, "start the member again")
}

// If only the sync of its meta page fails, bbolt returns an error for a transaction that has taken effect.
func TestFailedWriteThatTookEffectEndsTheMember(t *testing.T) {
	h := idleHost(t)
	f := must(must(newLogStorage(h.Disk, "")).open())
	defer f.Close()
	wantEqual(t, "a write without effect", f.write(func() error { return syscall.ENOSPC }), error(syscall.ENOSPC))
	check(t, f.StoreLog(&raft.Log{Index: 1, Term: 1}))
	check(t, h.failure())

	err := f.write(func() error {
		check(t, f.bolt.StoreLogs([]*raft.Log{{Index: 2, Term: 1}, {Index: 3, Term: 1}}))
		return syscall.EIO
	})
	mustSay(t, err, syscall.EIO.Error())
	mustSay(t, h.failure(), f.path, "start the member again")
	mustSay(t, f.StoreLog(&raft.Log{Index: 2, Term: 2}), syscall.EIO.Error())
}

// TestEntryChecksum pins the checksum, and checks that a follower refuses an entry with a wrong one.
func TestEntryChecksum(t *testing.T) {
	f := newLogFile(t)
	defer f.Close()
	e := &raft.Log{Index: 1, Term: 2, Data: []byte("a")}
	check(t, errors.Join(f.StoreLog(e), f.bolt.GetLog(1, e)))
	wantEqual(t, "what an earlier release reads", fmt.Sprintf("%s %x", e.Data, e.Extensions), "a 82967889")
	e.Data = []byte("b")
	mustSay(t, f.StoreLog(e), "wrong checksum")
}
