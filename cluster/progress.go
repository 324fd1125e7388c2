package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"sync"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/ring"
)

// progress says how far a storage member has written its raft log and its cluster state. It exposes
// a file that has gone back to an earlier content, whose own checksums are all right.
//
// Progress is noted after the write that it describes is durable. So it is a lower bound, which
// stays true if a note is lost, or if an earlier release runs in between.
type progress struct {
	Member ring.MemberID    `json:"member"`
	Log    logSummary       `json:"log"`
	State  stateFingerprint `json:"state"`
	// Missed is a position that a witness has seen, and that the disk was found to lack; see rollback.go.
	Missed diskPosition `json:"missed,omitzero"`
}

// progressBytes is the size of datadir.ProgressFile. It is fixed, so that the file can be overwritten in place.
const progressBytes = 1024

func (p progress) encode() []byte {
	object, _ := json.Marshal(p) // never fails for these types
	return fmt.Appendf(nil, "%-*s", progressBytes, datadir.WithChecksumField(object))
}

// progressFile keeps a member's progress in datadir.ProgressFile.
type progressFile struct {
	path string
	// mu also orders the writes of the file.
	mu struct {
		sync.Mutex
		progress
	}
}

// loadProgress reads the progress of a member. A file that is missing, unreadable or corrupt counts
// as no progress, because a power loss may tear it.
func loadProgress(d *Dir) *progressFile {
	f := &progressFile{path: d.Path(datadir.ProgressFile)}
	raw, err := d.readBytes(datadir.ProgressFile)
	isIntact := err == nil && datadir.HasChecksum(raw) && json.Unmarshal(raw, &f.mu.progress) == nil
	if !isIntact || f.mu.Member != d.ID() {
		f.mu.progress = progress{Member: d.ID()}
	}
	return f
}

func (f *progressFile) get() progress {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.progress
}

// advance notes further progress. It does not sync, and ignores errors: the earlier note stays true.
func (f *progressFile) advance(change func(*progress)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.mu.progress)
	if out, err := os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE, 0o600); err == nil {
		_, _ = out.Write(f.mu.encode())
		_ = out.Close()
	}
}

// takeBack durably lowers the progress, for a file that the member discards.
func (f *progressFile) takeBack(change func(*progress)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.mu.progress)
	return replaceFile(f.path, f.mu.encode())
}
