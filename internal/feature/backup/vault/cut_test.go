package vault

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/cut"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// newStrictOwners returns owners of a strict type. Their first rounds of watches are "lost" or report a "key", and later ones are
// empty. Partition 0 changes during a lost watch. The key is in partition 1. The rounds begin when all partitions are read.
func newStrictOwners(t *testing.T, rounds ...string) *owners {
	o := newOwners(t)
	header := o.job.Header
	o.job.Header = func(ctx context.Context) (backupfile.Header, error) {
		h, err := header(ctx)
		h.BucketTypes[0].Strict = true
		return h, err
	}
	script := make(chan string, len(rounds))
	for _, r := range rounds {
		script <- r
	}
	close(script)
	reread := recordOf(1, "overlay")
	o.job.Cluster.Client = fakecluster.DialScripted(t, func(ctx context.Context, request any) (any, error) {
		switch r := request.(type) {
		case *ringdv1.ScanRequest:
			return &ringdv1.ScanResponse{Records: []*ringdv1.Record{reread}}, nil
		case *ringdv1.ListBucketTypesRequest:
			h, err := o.job.Header(ctx)
			return &ringdv1.ListBucketTypesResponse{BucketTypes: h.BucketTypes}, err
		case *ringdv1.WatchTransactionsRequest:
			out := &ringdv1.WatchTransactionsResponse{Cursor: []byte("cursor")}
			if len(r.Cursor) == 0 || r.End || r.AddsOwners {
				return out, nil
			}
			switch <-script {
			case "lost":
				o.write(0)
				return nil, fakecluster.Failure(codes.FailedPrecondition, "the watch is lost")
			case "key":
				out.Keys = []*ringdv1.Key{reread.Key}
			}
			return out, nil
		}
		return nil, nil
	})
	return o
}

func TestAnOverlayCountsOnlyInItsBackup(t *testing.T) {
	o := newStrictOwners(t, "lost", "key")
	m := o.backUp("full")
	if !m.Cut.IsWhole {
		t.Errorf("the second watch gives %+v", m.Cut)
	}
	o.had[m.Name][1] = "overlay"
	o.backUp("changes")
	o.expect("1 2")
}

func TestALostWatchOutdatesTheOverlay(t *testing.T) {
	o := newStrictOwners(t, "lost", "key", "lost")
	if m := o.backUp("full"); !m.Cut.IsWhole {
		t.Errorf("got %+v", m.Cut)
	}
	o.expect("1")
}

func TestABackupThatKeepsLosingItsWatchFailsAndIsResumed(t *testing.T) {
	o := newStrictOwners(t, slices.Repeat([]string{"lost"}, 9)...)
	o.job.ResumeWithin = time.Hour
	if _, err := o.try(); !errors.Is(err, cut.ErrNotWhole) || !strings.Contains(err.Error(), "the watch is lost") {
		t.Fatalf("got %v", err)
	}
	if m := o.backUp("full"); !m.Cut.IsWhole || !strings.Contains(o.notes, "after 4 partitions") {
		t.Errorf("got %+v after %q", m.Cut, o.notes)
	}
	o.expect("2")
}

func TestAResumedRunAddsWhatNobodyHasWatched(t *testing.T) {
	o := newStrictOwners(t)
	o.partBytes = 300 // each piece is a task
	o.job.ResumeWithin = time.Hour
	o.afterPieces(func() error { return errors.New("the runner has died") })
	if _, err := o.try(); err == nil {
		t.Fatal("the run has succeeded")
	}
	o.write(2)
	if m := o.backUp("full"); !m.Cut.IsWhole || !strings.Contains(o.notes, "resuming") {
		t.Errorf("got %+v after %q", m.Cut, o.notes)
	}
	o.expect("2")
}

func TestASecondWatchDoesNotCoverANewBucketType(t *testing.T) {
	for firstWatch, isWhole := range map[string]bool{"lost": false, "key": true} {
		o := newStrictOwners(t, firstWatch)
		var created []*ringdv1.BucketType
		header := o.job.Header
		o.job.Header = func(ctx context.Context) (backupfile.Header, error) {
			h, err := header(ctx)
			h.BucketTypes = append(h.BucketTypes, created...)
			return h, err
		}
		o.afterPieces(func() error {
			created = append(created, &ringdv1.BucketType{Name: "savings", Strict: true})
			return nil
		})
		if _, err := o.try(); (err == nil) != isWhole || errors.Is(err, cut.ErrNotWhole) == isWhole {
			t.Errorf("%s: got %v", firstWatch, err)
		}
	}
}
