// Package cut makes a backup transactionally consistent. [Run] watches the cluster's transactions while the
// backup reads, and then rereads the keys that they have used. These records, the overlay, replace the
// earlier ones of the same keys. DESIGN.md has the reasons.
package cut

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/extsort"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

const (
	// holdFor is how long members delay transactions. It must equal hold.For in internal/feature/txn/hold,
	// a package that client-side code may not import.
	holdFor = time.Second
	// holdsMax is the maximum number of times that one backup pauses new transactions. With betweenHolds
	// between them, the pauses span enough time for the longest lease of a dead member to expire.
	holdsMax     = 10
	betweenHolds = 2 * time.Second
	// betweenRounds is the pause between rounds of reads. It leaves CPU time to the transactions
	// that the backup is waiting for.
	betweenRounds = 5 * time.Millisecond
	// rereadsMax is how often a backup reads one section again. It covers the moves of all its replicas, and
	// some restarts.
	rereadsMax = 8
)

// ErrNotWhole is wrapped by the error of a backup that can't keep transactions whole.
var ErrNotWhole = errors.New("the backup can't keep transactions whole")

func notWhole(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrNotWhole, fmt.Sprintf(format, args...))
}

// AddFunc takes the next record of a sequence.
type AddFunc func(*ringdv1.Record) error

// Config says where a backup reads, and how it reports.
type Config struct {
	Cluster records.BulkClient
	// Scratch takes the keys and values that don't fit into memory.
	Scratch extsort.Space
	// Note, if not nil, receives messages for the operator.
	Note func(string)
	// Progress, if not nil, is called whenever keys were read again. Calls may be concurrent.
	Progress func()
}

// Backup is what a backup's format contributes to Run.
type Backup struct {
	Header backupfile.Header
	// Resumed has the sections that an earlier attempt has read.
	Resumed []records.Section
	// Read reads the other sections.
	Read func(context.Context) error
	// ReadAgain replaces what the backup has of the given sections, which are sorted. It stores their records
	// itself, or passes them to the overlay, each section after its backupfile.SectionStart.
	ReadAgain func(ctx context.Context, sections []records.Section, toOverlay AddFunc) error
	// AddOverlay stores the overlay, which comes last, and in the order of records.Compare. A key without a
	// value is a deletion.
	AddOverlay AddFunc
}

// Run makes the backup, which then has each transaction wholly or not at all. The result says otherwise only if
// backup_whole_transactions is off, or if the backup has a mirror, which may itself have a transaction in part.
func Run(ctx context.Context, config Config, b Backup) (backupfile.TxnConsistency, error) {
	c := &run{Config: config, backup: b, rereads: make(map[records.Section]int)}
	c.watch = newWatch(config, b.Header)
	c.overlay = newOverlay(config)
	defer c.watch.close(ctx)
	defer c.overlay.close()
	c.watch.addGaps(b.Resumed, "the backup was resumed")
	err := c.read(ctx)
	if err == nil {
		err = c.find(ctx)
	}
	if errors.Is(err, errOff) {
		return backupfile.CutAfter(errOff), nil
	}
	if err != nil {
		return backupfile.TxnConsistency{}, err
	}
	c.watch.close(ctx) // ends the hold
	return backupfile.CutAfter(c.watch.mirrorError()), c.overlay.drain(ctx, b.AddOverlay)
}

// run is the state of one call of Run.
type run struct {
	Config
	backup  Backup
	watch   *watch
	overlay *overlay
	// rereads counts how often each section was read again.
	rereads map[records.Section]int
}

// read begins the watch, and has the backup read its sections.
func (c *run) read(ctx context.Context) error {
	if !c.watch.isNeeded() {
		return c.backup.Read(ctx)
	}
	if err := c.watch.poll(ctx, pollOptions{}); err != nil && !errors.Is(err, errOff) {
		return err
	}
	return c.watch.during(ctx, c.backup.Read)
}

// find rereads the keys that transactions have used, until the cluster reports no more such keys.
func (c *run) find(ctx context.Context) error {
	if !c.watch.isNeeded() {
		return nil
	}
	for range holdsMax {
		if isWhole, err := c.catchUp(ctx); isWhole || err != nil {
			return err
		}
		if isWhole, err := c.hold(ctx); isWhole || err != nil {
			return err
		}
		if err := c.watch.during(ctx, pauseBetweenHolds); err != nil {
			return err
		}
	}
	return notWhole("running transactions did not finish, although new ones were paused %d times for a second. "+
		"Try again when the cluster is less busy", holdsMax)
}

func pauseBetweenHolds(ctx context.Context) error {
	clock.Sleep(ctx, betweenHolds)
	return ctx.Err()
}

// catchUp repeatedly rereads the keys that transactions have used since its previous round. It
// stops when there are none (isWhole), or when their number has shrunk by a quarter or less.
func (c *run) catchUp(ctx context.Context) (isWhole bool, _ error) {
	for before := math.MaxInt; ; {
		if err := c.watch.poll(ctx, pollOptions{}); err != nil {
			return false, err
		}
		if c.watch.isClean() {
			return true, nil
		}
		if c.watch.hasGaps() {
			before = math.MaxInt
			if err := c.fillGaps(ctx); err != nil {
				return false, err
			}
		}
		used, keys := c.watch.takeKeys(), 0
		err := c.watch.during(ctx, func(ctx context.Context) (err error) {
			keys, err = c.overlay.readKeys(ctx, used, finishesLargeKeys)
			return err
		})
		if err != nil || keys >= before-before/4 {
			return false, err
		}
		before = keys
	}
}

// hold makes the members pause new transactions, and rereads changed keys until none are left or
// holdFor has passed.
func (c *run) hold(ctx context.Context) (isWhole bool, _ error) {
	began := clock.Now()
	for options := (pollOptions{holds: true}); ; options.holds = false {
		if err := c.watch.poll(ctx, options); err != nil {
			return false, err
		}
		if c.watch.isClean() {
			return true, nil
		}
		if c.watch.hasGaps() || time.Since(began) >= holdFor {
			return false, nil
		}
		if _, err := c.overlay.readKeys(ctx, c.watch.takeKeys(), defersLargeKeys); err != nil {
			return false, err
		}
		clock.Sleep(ctx, betweenRounds)
	}
}

// fillGaps has the backup read the sections again in which the watch may have missed keys.
func (c *run) fillGaps(ctx context.Context) error {
	gaps, err := c.watch.takeGaps(ctx)
	if err != nil || len(gaps) == 0 {
		return err
	}
	sections := slices.SortedFunc(maps.Keys(gaps), records.Section.Compare)
	partitions := make(map[uint32]bool)
	for _, s := range sections {
		if c.rereads[s] == rereadsMax {
			return notWhole("it has read partition %d of bucket type %s again %d times, and again %s",
				s.Partition, s.BucketType, rereadsMax, gaps[s])
		}
		c.rereads[s]++
		partitions[s.Partition] = true
	}
	if c.Note != nil {
		c.Note(fmt.Sprintf("reading %d partitions again to keep transactions whole, because %s",
			len(partitions), gaps[sections[0]]))
	}
	toOverlay := c.overlay.discard(sections)
	return c.watch.during(ctx, func(ctx context.Context) error { return c.backup.ReadAgain(ctx, sections, toOverlay) })
}
