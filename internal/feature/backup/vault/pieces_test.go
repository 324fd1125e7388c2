package vault

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/testing/s3test"
)

// owners are two members that own all partitions of a world. A position is the checksum of the partition's value.
type owners struct {
	*world
	// fails says whether a member fails after it has read a partition. It may be nil.
	fails func(member string, partition uint32) bool
	reads atomic.Int32
	// hasNoLog keeps the members from listing changes. isOld makes them act like release 0.5.
	hasNoLog, isOld bool
}

func newOwners(t *testing.T) *owners {
	o := &owners{world: newWorld(t)}
	o.passPause = time.Millisecond
	o.job.Members = func(context.Context, backupfile.Header, string) PieceWriters { return o }
	return o
}

func (o *owners) Owners(uint32) []string { return []string{"a", "b"} }

func (o *owners) TrimPosition(position json.RawMessage, _ []string) json.RawMessage { return position }

func (o *owners) Do(ctx context.Context, member string, t *Task) (TaskResult, error) {
	if o.isOld {
		t.Base = ""
	}
	return o.Vault.Do(ctx, t, func(_ context.Context, _ *Task, r PieceRequest, add func(*ringdv1.Record) error) (PieceInfo, error) {
		if o.hasNoLog && r.Since != nil {
			return PieceInfo{}, UnknownChangesError("the log is gone")
		}
		o.reads.Add(1)
		o.mu.Lock()
		value := o.mu.values[r.Partition]
		o.mu.Unlock()
		position, err := json.Marshal(new(Vault).checksum([]byte(value)))
		if value != "" && !bytes.Equal(position, r.Since) {
			err = add(recordOf(r.Partition, value))
		}
		if o.fails != nil && o.fails(member, r.Partition) {
			err = errors.New("the disk has failed")
		}
		return PieceInfo{IsFull: r.Since == nil || value == "", Position: position, Keys: 1}, err
	}, nil)
}

// afterPieces calls do when the next run has written its pieces, and reads the header a second time.
func (o *owners) afterPieces(do func() error) {
	header := o.job.Header
	calls := 0
	o.job.Header = func(ctx context.Context) (backupfile.Header, error) {
		calls++
		if calls == 2 {
			if err := do(); err != nil {
				return backupfile.Header{}, err
			}
		}
		return header(ctx)
	}
}

func recordOf(partition uint32, value string) *ringdv1.Record {
	return &ringdv1.Record{Key: &ringdv1.Key{BucketType: "default", Key: []byte("HUSH")}, Partition: partition, Siblings: []*ringdv1.Sibling{{Value: []byte(value)}}}
}

func TestPiecesShareParts(t *testing.T) {
	o := newOwners(t)
	o.partBytes = 1 << 20
	if full, idle := o.backUp("full"), o.backUp("changes"); len(full.Parts) != 3 || len(idle.Parts) != 1 || idle.Totals.Records != partitions {
		t.Errorf("the manifests are %+v and %+v", full, idle)
	}
	delete(o.mu.values, 2) // its full piece stores no deletion
	last := o.backUp("changes")
	o.expect("1 2 3")

	chain, err := o.ownBackups().Chain(t.Context(), last, nil)
	check(t, err)
	merged, err := chain.Only(func(s records.Section) bool { return s.Partition == 2 }).Merge()
	check(t, err)
	if r, err := merged.Next(); !r.GetDeleted() {
		t.Errorf("the emptied section has %v, %v", r, err)
	}
}

func TestAFailureRepeatsOnePiece(t *testing.T) {
	for failing, reads := range map[string]int32{"a": partitions + 2, "ab": partitions + 3} {
		o := newOwners(t)
		o.backUp("full")
		o.write(0, 1)
		o.reads.Store(0)
		o.fails = func(member string, p uint32) bool { return p == 0 && strings.Contains(failing, member) }
		if m := o.backUp("changes"); o.reads.Load() != reads || m.Totals.Changed != 2 {
			t.Errorf("%s: %d pieces were read for %+v", failing, o.reads.Load(), m.Totals)
		}
		o.expect("1 2")
	}
}

func TestAnOutageOfTheStoreCausesNoFullPieces(t *testing.T) {
	o := newOwners(t)
	o.partBytes = 1 << 20
	o.backUp("full")
	o.write(0)
	// The outage begins with the first part, and outlasts the attempts of its owner.
	var refusals atomic.Int32
	o.s3.Intercept(func(out http.ResponseWriter, r *http.Request) bool {
		hasBegun := storesAPart(r) || refusals.Load() > 0
		if !hasBegun || refusals.Add(1) > attemptsMax+1 {
			return false
		}
		s3test.Refuse(out, http.StatusConflict, "OperationAborted")
		return true
	})
	m, err := o.try()
	if err != nil {
		o.s3.Intercept(nil)
		m = o.backUp("changes")
	}
	if m.Totals.Changed != 1 {
		t.Errorf("the backup has %+v", m.Totals)
	}
}

func TestTheNextRunKeepsThePieces(t *testing.T) {
	o := newOwners(t)
	o.partBytes = 300 // each piece is a task
	o.job.ResumeWithin = time.Hour
	o.afterPieces(func() error { return errors.New("the runner has died") })
	if _, err := o.try(); err == nil {
		t.Fatal("the run has succeeded")
	}
	o.pass(time.Minute)
	o.backUp("full")
	if n := o.reads.Load(); n != partitions {
		t.Errorf("%d pieces were read", n)
	}
	o.pass(2 * day)
	o.prune(o.backUp("changes"), day)
	o.expect("2 3")
}

func TestBothFormatsShareAChain(t *testing.T) {
	o := newOwners(t)
	members := o.job.Members
	for i, kind := range []string{"full", "full", "changes", "changes", "changes"} {
		o.job.Members = nil
		if i%2 == 1 {
			o.job.Members = members
		}
		o.write(uint32(i % partitions))
		o.backUp(kind)
	}
	o.expect("1 2 3 4 5")
}

func TestRunsVerifyTheirChainWithinADay(t *testing.T) {
	o := newOwners(t)
	full := o.backUp("full")
	o.s3.Change(o.s3.Keys(full.Parts[len(full.Parts)-2].Name)[0], func(b []byte) []byte { b[len(b)-3] ^= 1; return b })
	var damage error
	o.job.FoundDamage = func(err error) { damage = err }
	o.backUp("changes")
	o.pass(day)
	o.backUp("full")
	if !IsCorruption(damage) {
		t.Errorf("the damage is %v", damage)
	}
	o.expect("1! 2! 4")
}

func TestNoManifestNamesAPieceThatTheRunnerLacks(t *testing.T) {
	o := newOwners(t)
	o.afterPieces(func() error {
		o.s3.Change(o.s3.Keys(".age")[0], func([]byte) []byte { return nil })
		return nil
	})
	wasWritten := o.refuseFrom(1, func(r *http.Request) bool {
		return r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/backups/0")
	})
	if _, err := o.try(); err == nil || wasWritten() {
		t.Errorf("got %v", err)
	}
}

func TestPiecesNeedTheirBucketTypesUnchanged(t *testing.T) {
	o := newOwners(t)
	types := []*ringdv1.BucketType{{Name: "default"}}
	header := o.job.Header
	o.job.Header = func(ctx context.Context) (backupfile.Header, error) {
		h, err := header(ctx)
		h.BucketTypes = slices.Clone(types)
		return h, err
	}
	o.backUp("full")
	o.afterPieces(func() error {
		types[0] = &ringdv1.BucketType{Name: "default", LastWriteWins: new(true)}
		return nil
	})
	if _, err := o.try(); !strings.Contains(fmt.Sprint(err), "during the backup") {
		t.Errorf("got %v", err)
	}
	o.backUp("full")
}

func TestFailedPiecesLeaveNoParts(t *testing.T) {
	o := newOwners(t)
	o.partBytes = 300 // each piece is a task
	o.fails = func(string, uint32) bool { return true }
	m := o.backUp("full")
	if got, want := o.reads.Load(), int32(2*attemptsMax*partitions); got != want {
		t.Errorf("the owners have read %d pieces, want %d", got, want)
	}
	o.expect("1")

	healthy := newOwners(t)
	healthy.partBytes = o.partBytes
	limit := len(healthy.backUp("full").Parts) * 3 / 2
	if stored := len(o.s3.Keys(".age")); len(m.Parts) > limit || stored > limit {
		t.Errorf("%d parts are named and %d are stored, want at most %d", len(m.Parts), stored, limit)
	}
}
