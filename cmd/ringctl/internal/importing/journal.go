package importing

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/spotcheck"
	"github.com/ringd/ringd/cmd/ringctl/internal/statefile"
	"github.com/ringd/ringd/cmd/ringctl/internal/table"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// Target identifies the destination and options of an import, so that only the same import is
// resumed.
type Target struct {
	Cluster    string `json:"cluster"`
	BucketType string `json:"bucket_type"`
	Bucket     []byte `json:"bucket"`
	Overwrite  bool   `json:"overwrite"`
	// Rows holds the options for reading a CSV or TSV table. They are part of the target because
	// different options produce different keys and values from the same source.
	Rows table.Options `json:"rows,omitzero"`
}

// encode returns t as a journal has it, and as a journal of release 0.8 has it. The two differ for keys
// of several parts, because 0.8 has no --sort-keys, and its keys may differ from today's default.
func (t Target) encode() (target, unmarked []byte, err error) {
	if len(t.Rows.Keys) > 1 {
		t.Rows.SortKeys = cmp.Or(t.Rows.SortKeys, "default")
	}
	if target, err = json.Marshal(t); err != nil {
		return nil, nil, err
	}
	t.Rows.SortKeys = ""
	unmarked, err = json.Marshal(t)
	return target, unmarked, err
}

// Journal records the progress of an import in a file. It belongs to one source and one target. Any other
// import starts a new journal, or is refused if it would overwrite keys again.
type Journal struct {
	path  string
	state journalState
	// isTrusted is true if the user wants to resume without a check of the cluster.
	isTrusted bool
}

// journalState is the content of the journal's file.
type journalState struct {
	Version int             `json:"version"`
	Source  string          `json:"source"`
	Target  json.RawMessage `json:"target"`
	// Through is the number up to which all items are stored, except those in Failed.
	Through int64   `json:"through"`
	Failed  []int64 `json:"failed,omitempty"`
	// Sum is the sum of the checksums of the stored items up to Through.
	Sum uint64 `json:"sum,omitempty"`
	// Evidence shows whether the cluster may have gone back in time. Releases before 0.8 omit it.
	Evidence *spotcheck.Evidence `json:"evidence,omitempty"`
}

// journalVersion is the version of the journal's file format. Version 1 always counted progress in
// lines. Version 2 counts JSON objects if the input does not have exactly one per line.
const journalVersion = 2

// OpenJournal reads the journal at path, if it exists and belongs to this source and target. If
// fresh is set, it starts a new one. The returned note tells the user what was found, and may be
// empty.
func OpenJournal(path string, s *Source, t Target, fresh bool) (j *Journal, note string, err error) {
	target, unmarked, err := t.encode()
	if err != nil {
		return nil, "", err
	}
	j = &Journal{path: path, state: journalState{Version: journalVersion, Source: s.Identity, Target: target}}
	if fresh {
		return j, "", nil
	}
	src, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return j, "", nil
	} else if err != nil {
		return nil, "", err
	}
	var found journalState
	switch {
	case json.Unmarshal(src, &found) != nil || found.Version != journalVersion:
		return j.startOver(path+" is no journal that this ringctl can read", t.Overwrite)
	case found.Source != s.Identity || (!bytes.Equal(found.Target, target) && !bytes.Equal(found.Target, unmarked)):
		return j.startOver(path+" is of another import, or the source has changed", t.overwritesAgain(found))
	case !bytes.Equal(found.Target, target) && t.Rows.SortKeys != table.SortKeysPlain:
		return nil, "", fmt.Errorf("%s is of release 0.8, which wrote numbers in keys as plain digits: give --sort-keys plain to resume, or delete the imported keys and give --from-start", path)
	}
	j.state = found
	return j, "", nil
}

// overwritesAgain reports whether t replaces values in the buckets in which an earlier run has replaced some.
func (t Target) overwritesAgain(earlier journalState) bool {
	var e Target
	if json.Unmarshal(earlier.Target, &e) != nil {
		return t.Overwrite
	}
	isSamePlace := t.Cluster == e.Cluster && t.BucketType == e.BucketType && bytes.Equal(t.Bucket, e.Bucket)
	return t.Overwrite && e.Overwrite && isSamePlace && earlier.Through > int64(len(earlier.Failed))
}

// startOver returns the results of OpenJournal for progress that can't be used. If starting over would replace
// what clients have written since the earlier run, the user has to ask for it.
func (j *Journal) startOver(reason string, overwritesAgain bool) (*Journal, string, error) {
	if overwritesAgain {
		const advice = "give --from-start to store all lines again, even if clients have changed their keys since, " +
			"or import only the remaining lines, from another file"
		return nil, "", exit.New(exit.Failed, advice, "the import can't resume: %s", reason)
	}
	return j, reason + ": starting over", nil
}

// Check returns ErrUnsafeResume if the cluster may have undone writes of an earlier run. Call it before Run,
// which checks that the keys of that run exist. If the user trusts the progress, neither checks anything.
func (j *Journal) Check(ctx context.Context, cluster records.BulkClient, isTrusted bool) (err error) {
	j.isTrusted = isTrusted
	if j.state.Through == 0 {
		// If this run is killed before its first checkpoint, the next must not resume an earlier one.
		_ = j.remove() // the checkpoints report a file that can't be changed
	} else if !isTrusted {
		doubts, err := j.state.Evidence.ClusterDoubts(ctx, cluster)
		if err != nil || len(doubts) == 0 {
			return err
		}
		return fmt.Errorf("%w: %s", ErrUnsafeResume, doubts[0].Reason)
	}
	j.state.Evidence, err = spotcheck.New(ctx, cluster)
	return err
}

// Path returns the name of the journal's file.
func (j *Journal) Path() string { return j.path }

// Through returns the item number up to which an earlier run processed the source.
func (j *Journal) Through() int64 { return j.state.Through }

// save records how far the import has come.
func (j *Journal) save(s progressSnapshot) error {
	j.state.Through = s.through
	j.state.Failed = s.failed
	j.state.Sum = s.sum
	out, err := json.Marshal(j.state)
	if err != nil {
		return err
	}
	return statefile.Write(j.path, append(out, '\n'))
}

// remove deletes the journal once there is nothing left to resume.
func (j *Journal) remove() error {
	if err := os.Remove(j.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
