package data

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/durable"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage/pebblestore"
)

const (
	// purgeFile is the file in the store's directory that has the purgeRecord.
	purgeFile   = "purge.json"
	purgeFormat = 1

	// worthCheckEvery is how often the purger checks whether deletions are worth a pass. It matches the
	// time that the member takes to search all partitions for tombstones.
	worthCheckEvery = time.Minute
	// A pass may rewrite the whole store, so it is worthwhile only once enough keys were removed: at
	// least worthwhileKeysMin, and at least one for every worthwhileBytesPerKey bytes of the store.
	worthwhileKeysMin     = 5000
	worthwhileBytesPerKey = 16 << 10
	// restFactor is how many times longer than a pass for space the pause after it is.
	restFactor = 20
	// chargedBytesMax is the most that the purger takes from the I/O budget at once.
	chargedBytesMax = 4 << 20
)

// purgeBackoff is the pause after a failed purge.
var purgeBackoff = clock.Backoff{Min: time.Second, Max: time.Minute}

// errPurgeWanted ends a pass for space, because the purge that is due frees that space too.
var errPurgeWanted = errors.New("a purge is due")

// Maintenance is what purges need of the member's other background work.
type Maintenance interface {
	// PreparePurge makes the vnodes delete all that was deleted anywhere, or has expired, by the time
	// upTo. It misses the deletions that only the unreached members have.
	PreparePurge(context.Context) (upTo time.Time, unreached []string, _ error)
	// Unreached returns the names of the storage members that this member can't reach now.
	Unreached() []string
	// AwaitBudget blocks until the I/O budget allows the given number of bytes, or until ctx ends.
	AwaitBudget(ctx context.Context, bytes int)
}

// purgedStore is the part of pebblestore.Store that the purger uses.
type purgedStore interface {
	Purge(context.Context, pebblestore.PurgeState, int64, func(pebblestore.PurgeStep) error) error
	ReclaimValues(context.Context, func(pebblestore.PurgeStep) error) error
	Metrics() pebblestore.Metrics
}

// purgeRecord is what a member stores about its purges. Without it, the schedule begins anew.
type purgeRecord struct {
	Format int `json:"format"`
	// Completed counts the complete purges. An operator waits for it to reach Wanted.
	Completed uint64 `json:"completed"`
	Wanted    uint64 `json:"wanted"`
	// UpTo is the time up to which the last complete purge has erased. LastBegan is when the last purge
	// began that has ended. At first, both are when the record was made.
	UpTo      time.Time `json:"up_to"`
	LastBegan time.Time `json:"last_began"`
	// Began is when the purge in progress began, or zero. NextUpTo is what it will make of UpTo, and State
	// is its progress in the store.
	Began    time.Time              `json:"began,omitzero"`
	NextUpTo time.Time              `json:"next_up_to,omitzero"`
	State    pebblestore.PurgeState `json:"state,omitzero"`
	// Unreached names the members that the latest purge could not reach. Such a *partial* purge may have
	// missed deletions, so it is repeated, and is not complete. IsPartial is set once it has ended.
	Unreached string `json:"unreached,omitempty"`
	IsPartial bool   `json:"is_partial,omitempty"`
}

// purger removes old values from the store's files, which Pebble does only where writes cause
// compactions. It purges once in purge_every, and when an operator asks. In between, it makes a
// *pass for space* after many deletions. That needs no other member, and so does not count as a purge.
type purger struct {
	store    purgedStore
	path     string
	settings func() state.Settings
	// reaped returns how many tombstones the member has removed since its start.
	reaped func() int64
	log    *slog.Logger

	// saving is held while the record is changed and saved.
	saving sync.Mutex
	record atomic.Pointer[purgeRecord]
	// progress and obstacle describe the purge in progress. They are nil without one.
	progress atomic.Pointer[float64]
	obstacle atomic.Pointer[string]

	// The remaining fields belong to the goroutine of run.
	maintenance Maintenance
	// share is the fraction of purge_every after which a purge is due. It is random, so that members
	// purge at different times.
	share float64
	// reapedBefore is the result of reaped at the start of the last pass.
	reapedBefore int64
	// storeRestsUntil and valuesRestUntil are the earliest times for the next pass for space over all
	// keys, and over the large values.
	storeRestsUntil, valuesRestUntil time.Time
}

// load reads the record. It has to be called first.
func (p *purger) load() {
	var r purgeRecord
	encoded, err := os.ReadFile(p.path)
	if err == nil {
		err = errors.Join(datadir.Verify(encoded), json.Unmarshal(encoded, &r))
	}
	if err != nil || r.Format != purgeFormat {
		r = purgeRecord{Format: purgeFormat}
	}
	p.record.Store(&r)
}

// update changes the record, and saves it. After an error, the change holds until the next start.
func (p *purger) update(change func(*purgeRecord)) error {
	p.saving.Lock()
	defer p.saving.Unlock()
	r := *p.record.Load()
	change(&r)
	if r == *p.record.Load() {
		return nil
	}
	defer p.record.Store(&r)
	encoded, err := json.Marshal(r)
	if err == nil {
		err = durable.ReplaceFile(p.path, p.path+".new", datadir.WithChecksumField(encoded), 0o600)
	}
	if err != nil {
		return fmt.Errorf("saving the state of the purge: %w", err)
	}
	return nil
}

// ask asks for a purge that begins after this call, and returns its number.
func (p *purger) ask() (number uint64, _ error) {
	err := p.update(func(r *purgeRecord) {
		number = r.Completed + 1
		if !r.Began.IsZero() || p.progress.Load() != nil {
			number++
		}
		r.Wanted = max(r.Wanted, number)
		r.IsPartial = false
	})
	return number, err
}

func (p *purger) status() reports.Purge {
	r := p.record.Load()
	s := reports.Purge{Completed: r.Completed, IsPending: r.Wanted > r.Completed || !r.Began.IsZero()}
	if r.Completed > 0 {
		s.UpToMillis = r.UpTo.UnixMilli()
	}
	if !r.UpTo.IsZero() {
		s.Age = max(0, clock.Now().Sub(r.UpTo))
	}
	if progress := p.progress.Load(); progress != nil {
		s.IsPending = true
		s.Progress = *progress
	} else if r.IsPartial {
		s.Obstacle = "it may have missed deletions, because it can't reach " + r.Unreached
	}
	if obstacle := p.obstacle.Load(); obstacle != nil {
		s.Obstacle = *obstacle
	}
	return s
}

// run makes the purges and the passes for space that are due, until ctx ends.
func (p *purger) run(ctx context.Context, m Maintenance) {
	p.maintenance = m
	p.share = 1 - rand.Float64()/10
	if p.record.Load().UpTo.IsZero() {
		_ = p.update(func(r *purgeRecord) {
			r.UpTo = clock.Now()
			r.LastBegan = r.UpTo
		})
	}
	var pause time.Duration
	worthCheckedAt := clock.Now()
	for clock.Sleep(ctx, pause+clock.UntilTick(time.Second)) {
		err := p.purgeIfDue(ctx)
		if err != nil && ctx.Err() == nil {
			event.PurgeFailed.Report(p.log, "error", err)
			p.obstacle.Store(new(err.Error()))
			pause = purgeBackoff.Next(pause)
		} else {
			p.obstacle.Store(nil)
			pause = 0
		}
		if time.Since(worthCheckedAt) >= worthCheckEvery {
			p.freeSpace(ctx)
			worthCheckedAt = clock.Now()
		}
	}
}

func (p *purger) isDue() bool {
	r, every := p.record.Load(), p.settings().PurgeEvery
	isWanted := r.Wanted > r.Completed
	if r.IsPartial {
		isWanted = len(p.maintenance.Unreached()) == 0
	}
	// A time far in the future comes from a wrong clock, and must not put off the purge.
	isScheduled := every > 0 && clock.Now().Sub(r.LastBegan).Abs().Seconds() >= p.share*every.Seconds()
	return isScheduled || isWanted || !r.Began.IsZero()
}

// purgeIfDue begins or resumes a purge, and returns at its end.
func (p *purger) purgeIfDue(ctx context.Context) error {
	if !p.isDue() {
		return nil
	}
	p.progress.Store(new(0.0))
	defer p.progress.Store(nil)
	if p.record.Load().Began.IsZero() {
		began := clock.Now()
		upTo, unreached, err := p.maintenance.PreparePurge(ctx)
		if err != nil {
			return err
		}
		_ = p.update(func(r *purgeRecord) { // a full disk is reported below
			r.Began = began
			r.NextUpTo = upTo
			r.Unreached = strings.Join(unreached, ", ")
		})
		p.reapedBefore = p.reaped()
	}
	err := p.store.Purge(ctx, p.record.Load().State, p.reserveBytes(), func(step pebblestore.PurgeStep) error {
		p.progress.Store(&step.Progress)
		p.obstacle.Store(nil)
		if err := p.update(func(r *purgeRecord) { r.State = step.State }); err != nil {
			return err
		}
		return p.charge(ctx, step)
	})
	if err != nil {
		return err
	}
	return p.update(func(r *purgeRecord) {
		r.IsPartial = r.Unreached != ""
		if !r.IsPartial {
			r.Completed++
			r.UpTo = r.NextUpTo
		}
		r.LastBegan = r.Began
		r.Began = time.Time{}
		r.NextUpTo = time.Time{}
		r.State = pebblestore.PurgeState{}
		p.progress.Store(nil)
	})
}

// reserveBytes returns how much space a pass leaves free: enough that the member goes on taking writes.
func (p *purger) reserveBytes() int64 {
	reserve := p.settings().DiskReserveBytes
	return reserve + reserve/hysteresisDivisor
}

// charge waits until the I/O budget has covered a step.
func (p *purger) charge(ctx context.Context, step pebblestore.PurgeStep) error {
	for left := step.WrittenBytes; left > 0 && ctx.Err() == nil; left -= chargedBytesMax {
		p.maintenance.AwaitBudget(ctx, int(min(left, chargedBytesMax)))
	}
	return ctx.Err()
}

// freeSpace makes a pass for space, if one is worthwhile. Large values have a cheaper pass of their own,
// because they can fill the store, and still be too few for the other.
func (p *purger) freeSpace(ctx context.Context) {
	pace := func(step pebblestore.PurgeStep) error {
		if p.isDue() && p.obstacle.Load() == nil {
			return errPurgeWanted
		}
		return p.charge(ctx, step)
	}
	began, reaped := clock.Now(), p.reaped()
	keysMin := max(worthwhileKeysMin, int64(p.store.Metrics().DataBytes/worthwhileBytesPerKey))
	var err error
	switch {
	case reaped-p.reapedBefore >= keysMin && !began.Before(p.storeRestsUntil):
		p.reapedBefore = reaped
		err = p.store.Purge(ctx, pebblestore.PurgeState{}, p.reserveBytes(), pace)
		p.storeRestsUntil = clock.Now().Add(restFactor * time.Since(began))
	case !began.Before(p.valuesRestUntil):
		err = p.store.ReclaimValues(ctx, pace)
		p.valuesRestUntil = clock.Now().Add(restFactor * time.Since(began))
	}
	if err != nil && !errors.Is(err, errPurgeWanted) && ctx.Err() == nil {
		event.ReclaimFailed.Report(p.log, "error", err)
	}
}
