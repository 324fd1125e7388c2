package cut

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

const (
	// pollEvery is how often a backup takes the keys from the members while it reads. So members remember few
	// keys, and a new or restarted owner soon watches too.
	pollEvery = time.Second
	// A poll that finds gaps is tried pollAttempts times, betweenAttempts apart. The cause is often a slow
	// member, or a ring that has just changed.
	pollAttempts    = 3
	betweenAttempts = 200 * time.Millisecond
	// gapsEndWithinMin is the least time for which a backup waits until enough owners watch again. It is longer
	// than the two polls that a new watcher needs.
	gapsEndWithinMin = 15 * time.Second
	// endWithin is the timeout of the RPC that stops watching transactions.
	endWithin = time.Second
)

// errOff has the words with which members of all releases refuse a watch for that reason.
var errOff = errors.New("the setting backup_whole_transactions is off")

// watch is the backup's end of the cluster's transaction watch. It collects the keys that transactions have
// used, and the sections in which it may have missed some. It is not safe for concurrent use.
type watch struct {
	Config
	partitions uint32
	// isStrict has the backup's strict bucket types, and mirrors those that have their home at another site.
	isStrict map[string]bool
	mirrors  map[string]bool
	// skipped names the types that the cluster need not watch.
	skipped []string

	// cursor is the position of the cluster's watch, or nil if none runs.
	cursor []byte
	// isOff is true once backup_whole_transactions was found off.
	isOff bool
	keys  *keySet
	// gaps says for each section why the watch may have missed keys there. It includes bucket types that the
	// backup lacks. lostBecause is set if the watch had to begin again, so that all sections have a gap.
	gaps        map[records.Section]string
	lostBecause string
	// lastGap is the reason of a gap in the last poll, or "" if it had none.
	lastGap string
}

func newWatch(config Config, h backupfile.Header) *watch {
	w := &watch{
		Config:     config,
		partitions: h.Partitions,
		isStrict:   make(map[string]bool),
		mirrors:    make(map[string]bool),
		skipped:    slices.Clone(h.Skipped),
		keys:       newKeySet(config.Scratch),
		gaps:       make(map[records.Section]string),
	}
	for _, t := range h.BucketTypes {
		switch {
		case isMirror(t):
			w.mirrors[t.Name] = true
			w.skipped = append(w.skipped, t.Name)
		case t.GetStrict():
			w.isStrict[t.Name] = true
		}
	}
	return w
}

func isMirror(t *ringdv1.BucketType) bool { return t.GetStrict() && t.GetHomeElsewhere() }

// isNeeded reports whether the backup has a bucket type that this cluster's transactions can use.
func (w *watch) isNeeded() bool { return len(w.isStrict) > 0 }

// mirrorError says which mirror the backup has, or is nil.
func (w *watch) mirrorError() error {
	if len(w.mirrors) == 0 {
		return nil
	}
	return fmt.Errorf("bucket type %s is a mirror, to which transactions are not replicated atomically",
		slices.Min(slices.Collect(maps.Keys(w.mirrors))))
}

func (w *watch) hasGaps() bool { return len(w.gaps) > 0 || w.lostBecause != "" }

// isClean reports whether nothing is left to read again.
func (w *watch) isClean() bool { return !w.hasGaps() && w.keys.isEmpty() }

func (w *watch) addGaps(sections []records.Section, reason string) {
	for _, s := range sections {
		if w.isStrict[s.BucketType] {
			w.gaps[s] = reason
		}
	}
}

// takeKeys returns the keys that were reported since its last call. The caller must drain the set.
func (w *watch) takeKeys() *keySet {
	taken := w.keys
	w.keys = newKeySet(w.Scratch)
	return taken
}

// during calls read, and polls meanwhile. read must not use w.
func (w *watch) during(ctx context.Context, read func(context.Context) error) error {
	group, ctx := errgroup.WithContext(ctx)
	// A poll in flight may finish after read has, because its answer is needed.
	reading, endReading := context.WithCancel(ctx)
	defer endReading()
	group.Go(func() error {
		for clock.Sleep(reading, pollEvery) {
			// If members are down for long, read fails too, with a better message.
			err := w.poll(ctx, pollOptions{addsOwners: true})
			if err != nil && !errors.Is(err, errOff) && !retry.Transient(err) {
				return err
			}
		}
		return nil
	})
	group.Go(func() error {
		err := read(ctx)
		if err == nil {
			endReading()
		}
		return err
	})
	return group.Wait()
}

type pollOptions struct{ holds, addsOwners bool }

// poll collects the keys and the gaps since the last poll. It begins a watch if none runs, or if the cluster
// can't continue the one that does.
func (w *watch) poll(ctx context.Context, options pollOptions) error {
	if w.isOff {
		return errOff
	}
	if w.cursor != nil {
		err := w.advance(ctx, options)
		refusal, isRefusal := refusalIn(err)
		if !isRefusal {
			return err
		}
		w.end(ctx)
		w.lostBecause = refusal
	}
	err := w.advance(ctx, pollOptions{})
	refusal, isRefusal := refusalIn(err)
	if !isRefusal {
		return err
	}
	if w.isOff = refusal == errOff.Error(); w.isOff {
		return errOff
	}
	return notWhole("%s", refusal)
}

// refusalIn returns a member's reason for refusing a watch, if a repeated call would get the same answer.
func refusalIn(err error) (reason string, isRefusal bool) {
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || retry.Transient(err) || errors.Is(err, client.ErrDenied) || errors.Is(err, context.Canceled) {
		return "", false
	}
	return refusal.Message, true
}

// advance moves the cursor by one poll.
func (w *watch) advance(ctx context.Context, options pollOptions) error {
	request := &ringdv1.WatchTransactionsRequest{
		Cursor:             w.cursor,
		SkippedBucketTypes: w.skipped,
		Hold:               options.holds,
		ReportsGaps:        true,
		AddsOwners:         options.addsOwners,
	}
	var got *ringdv1.WatchTransactionsResponse
	for attempt := 1; ; attempt++ {
		err := w.Cluster.Retry(ctx, func(ctx context.Context) (err error) {
			got, err = ringdv1.NewCutsClient(w.Cluster.Client.Conn()).WatchTransactions(ctx, request)
			return err
		})
		if err != nil {
			return err
		}
		if err := w.addKeys(got.Keys); err != nil {
			return err
		}
		if len(got.Gaps) == 0 || attempt == pollAttempts || !clock.Sleep(ctx, betweenAttempts) {
			break
		}
	}
	w.cursor = got.Cursor
	w.lastGap = ""
	for _, gap := range got.Gaps {
		w.lastGap = gap.Reason
		for _, p := range gap.Partitions {
			if s := (records.Section{BucketType: gap.BucketType, Partition: p}); w.gaps[s] == "" {
				w.gaps[s] = gap.Reason
			}
		}
	}
	return nil
}

func (w *watch) addKeys(keys []*ringdv1.Key) error {
	for _, k := range keys {
		if !w.isStrict[k.BucketType] {
			return notWhole("a transaction has used the bucket type %s, which was created after the backup began", k.BucketType)
		}
		if err := w.keys.add(k); err != nil {
			return err
		}
	}
	return nil
}

// takeGaps waits until enough owners watch again. It returns the backup's sections that have had a gap since its
// last call, with the reasons.
func (w *watch) takeGaps(ctx context.Context) (map[records.Section]string, error) {
	for began := clock.Now(); w.lastGap != ""; {
		if time.Since(began) > max(w.Cluster.RetryPolicy.RetryFor, gapsEndWithinMin) {
			return nil, notWhole("%s", w.lastGap)
		}
		if err := w.poll(ctx, pollOptions{addsOwners: true}); err != nil {
			return nil, err
		}
	}
	if err := w.checkPresentTypes(ctx); err != nil {
		return nil, err
	}
	if w.lostBecause != "" {
		for name := range w.isStrict {
			for p := range w.partitions {
				w.gaps[records.Section{BucketType: name, Partition: p}] = w.lostBecause
			}
		}
	}
	taken := w.gaps
	maps.DeleteFunc(taken, func(s records.Section, _ string) bool { return !w.isStrict[s.BucketType] })
	w.gaps = make(map[records.Section]string)
	w.lostBecause = ""
	return taken, nil
}

// checkPresentTypes fails if a gap may hide a transaction in a bucket type that the backup lacks. It also notes
// the types whose home has moved to another site.
func (w *watch) checkPresentTypes(ctx context.Context) error {
	var present *ringdv1.ListBucketTypesResponse
	err := w.Cluster.Retry(ctx, func(ctx context.Context) (err error) {
		present, err = w.Cluster.Client.Admin().ListBucketTypes(ctx, new(ringdv1.ListBucketTypesRequest))
		return err
	})
	if err != nil {
		return err
	}
	hasGap := make(map[string]bool)
	for s := range w.gaps {
		hasGap[s.BucketType] = true
	}
	for _, t := range present.BucketTypes {
		isLacking := t.GetStrict() && !isMirror(t) && !w.isStrict[t.Name] && !slices.Contains(w.skipped, t.Name)
		switch {
		case isMirror(t) && w.isStrict[t.Name]:
			w.mirrors[t.Name] = true
		case isLacking && (hasGap[t.Name] || w.lostBecause != ""):
			return notWhole("a transaction may have used the bucket type %s, which was created after the backup began", t.Name)
		}
	}
	return nil
}

// end stops the cluster's watch, and its hold.
func (w *watch) end(ctx context.Context) {
	if w.cursor == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endWithin)
	defer cancel()
	// Ignore errors. Paused transactions resume after a timeout anyway, and members discard an
	// abandoned watch to make room for newer ones.
	_, _ = ringdv1.NewCutsClient(w.Cluster.Client.Conn()).WatchTransactions(ctx,
		&ringdv1.WatchTransactionsRequest{Cursor: w.cursor, End: true})
	w.cursor = nil
}

// close ends the watch, and discards its keys. It is safe to call more than once.
func (w *watch) close(ctx context.Context) {
	w.end(ctx)
	w.keys.close()
}
