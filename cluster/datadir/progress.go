package datadir

import (
	"encoding/json"
	"fmt"
	"os"
	"sync"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// Progress says how far a storage member has written its raft log and its cluster state. It exposes
// a file that has gone back to an earlier content, whose own checksums are all right.
//
// Progress is noted after the write that it describes is durable. So it is a lower bound, which
// stays true if a note is lost, or if an earlier release runs in between.
type Progress struct {
	Member ring.MemberID     `json:"member"`
	Log    LogSummary        `json:"log"`
	State  state.Fingerprint `json:"state"`
	// Missed is a position that a witness has seen, and that the disk was found to lack; see cluster/rollback.go.
	Missed DiskPosition `json:"missed,omitzero"`
}

// DiskPosition says how far a member's store and raft log were synced.
type DiskPosition struct {
	Store uint64     `json:"store,omitempty"`
	Log   LogSummary `json:"log,omitzero"`
}

// LogSummary holds all that the file of a raft log had after one transaction, and that no entry's checksum covers.
type LogSummary struct {
	Name string `json:"name"` // see state.State.Log
	// Discards counts the files of this log that the member has discarded. Each file numbers its transactions anew.
	Discards    uint64 `json:"discards"`
	Transaction uint64 `json:"transaction"`
	LastIndex   uint64 `json:"last_index"`
	Term        uint64 `json:"term"`
	// Vote is a checksum of the last vote, and of whether the member abstains.
	Vote uint32 `json:"vote"`
}

// IsBefore reports whether s describes an earlier moment than other, which has to be of the same log.
func (s LogSummary) IsBefore(other LogSummary) bool {
	return s.Discards < other.Discards || (s.Discards == other.Discards && s.Transaction < other.Transaction)
}

// progressBytes is the size of ProgressFile. It is fixed, so that the file can be overwritten in place.
const progressBytes = 1024

func (p Progress) encode() []byte {
	object, _ := json.Marshal(p) // never fails for these types
	return fmt.Appendf(nil, "%-*s", progressBytes, WithChecksumField(object))
}

// ProgressTracker keeps a member's progress in ProgressFile.
type ProgressTracker struct {
	path string
	// mu also orders the writes of the file.
	mu struct {
		sync.Mutex
		Progress
	}
}

// LoadProgress reads the progress of a member. A file that is missing, unreadable or corrupt counts
// as no progress, because a power loss may tear it.
func LoadProgress(d *Dir) *ProgressTracker {
	f := &ProgressTracker{path: d.Path(ProgressFile)}
	raw, err := d.ReadBytes(ProgressFile)
	isIntact := err == nil && HasChecksum(raw) && json.Unmarshal(raw, &f.mu.Progress) == nil
	if !isIntact || f.mu.Member != d.ID() {
		f.mu.Progress = Progress{Member: d.ID()}
	}
	return f
}

// Get returns the progress that was noted last.
func (f *ProgressTracker) Get() Progress {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.Progress
}

// Advance notes further progress. It does not sync, and ignores errors: the earlier note stays true.
func (f *ProgressTracker) Advance(change func(*Progress)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.mu.Progress)
	if out, err := os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE, 0o600); err == nil {
		_, _ = out.Write(f.mu.encode())
		_ = out.Close()
	}
}

// TakeBack durably lowers the progress, for a file that the member discards.
func (f *ProgressTracker) TakeBack(change func(*Progress)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.mu.Progress)
	return ReplaceFile(f.path, f.mu.encode())
}
