package keyset

import (
	"bytes"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/replica"
)

const (
	// resultBytesMax limits the size of one step's replies or entries. Results are stored with the
	// keyset to answer retries, so every later write of the keyset rewrites them.
	resultBytesMax = 8 << 10
	// storedResultBytesMax limits the encoded results of one batch. Once it is reached, the remaining steps
	// are postponed to the next batch.
	storedResultBytesMax = 16 << 10
	// aheadMax is how far a keyset's stored timestamp may be ahead of the local clock. A timestamp
	// further ahead is assumed to come from a faulty clock, and is ignored.
	aheadMax = 10 * time.Second
	// keptMax caps how far Keyset.KeptUntil may lie ahead, so that a backup with a wrong clock can't
	// pause page garbage collection for long. It is far above any Step.KeepFor.
	keptMax = 10 * time.Minute
)

// A Round executes one or more batches on a keyset (the Redis keys with one hash tag). All changes
// are then stored in a single write.
type Round struct {
	// NoRoom, unless it is nil, is the error of a full disk. The round then refuses each step that adds data.
	NoRoom error
	// OverQuota, unless it is nil, is the error of a storage quota that is used up. It is like NoRoom,
	// but only for the writes of commands: WATCH, restores and changes of an expiry go on.
	OverQuota error
	// BeforeStep, if not nil, is called before each step. It reports whether enough memory is left to
	// execute the step.
	BeforeStep func() bool

	id     ID
	keyset *Keyset
	draft  Draft
	// compactions are the steps that Settle has to carry out.
	compactions []*Step

	hasChanged bool // the keyset differs from the stored one
	hasEffect  bool // the current batch has changed the keyset
	hasAdded   bool // some write has added data; see OnlyRemoves
	needsQuota bool // OverQuota is set, and applies to a write of the current step
}

// NewRound starts a round that modifies g in place. It first removes expired keys and batch
// stored results. An expired key that is locked is kept, because the locking transaction has already read
// it.
func NewRound(id ID, g *Keyset, w Environment) *Round {
	if last := time.UnixMilli(g.time); last.After(w.Latest) && last.Sub(w.Latest) < aheadMax {
		w.Latest = last // keep time monotonic when another member takes over; rate-limiting scripts rely on that
	}
	r := &Round{id: id, keyset: g, draft: Draft{Environment: w}}
	r.draft.Keysets = singleKeyset{id, g}
	r.draft.round = r
	reached := w.Earliest.UnixMilli()
	g.time = w.Latest.UnixMilli()
	g.StoredResults = slices.DeleteFunc(g.StoredResults, func(stored StoredResult) bool {
		return stored.expiresAt() <= reached
	})
	g.edited, g.isFlushed = nil, false
	r.hasChanged = g.removeIf(func(e Entry) bool { return e.hasExpired(reached) && g.holderOf(e.Name) == nil })
	g.isEdited = r.hasChanged
	if g.KeptUntil <= reached {
		g.KeptUntil = 0
	}
	g.KeptUntil = min(g.KeptUntil, g.time+keptMax.Milliseconds())
	return r
}

// expire removes any of the named keys that are stored in pages and have expired. NewRound has
// already done so for the in-memory keys.
func (r *Round) expire(names ...string) {
	for name := range r.keyset.loadingNames(names) {
		r.removeIfExpired(r.keyset.shelved(name))
	}
}

func (r *Round) removeIfExpired(e Entry) bool {
	if !e.hasExpired(r.draft.Earliest.UnixMilli()) || r.keyset.holderOf(e.Name) != nil {
		return false
	}
	r.keyset.Put(Entry{Name: e.Name})
	r.hasChanged = true
	return true
}

// HasChanged reports whether the round modified the keyset, which must then be written. If not, the
// caller must confirm with a majority read that its copy of the keyset is current.
func (r *Round) HasChanged() bool { return r.hasChanged }

// OnlyRemoves reports whether the round may be stored even if the disk is nearly full. That is so if
// each of its writes either shrank its key, or took jobs from a queue (see [OnlyTakeJobs]).
func (r *Round) OnlyRemoves() bool { return !r.hasAdded }

// Execute executes the steps of b. If b is a retry of a batch whose results are stored in the
// keyset, it returns those results instead.
func (r *Round) Execute(b *Batch) (BatchResult, error) {
	g := r.keyset
	last := slices.IndexFunc(g.StoredResults, func(stored StoredResult) bool { return stored.Sender == b.Sender })
	switch {
	case last >= 0 && g.StoredResults[last].Serial == b.Serial:
		d := &decoder{rest: g.StoredResults[last].results}
		return BatchResult{Results: readList(d, (*decoder).result), IsStored: true}, d.end()
	case last >= 0 && g.StoredResults[last].Serial > b.Serial, g.time > b.SentAt+BatchLife.Milliseconds():
		return BatchResult{}, ErrLate
	}
	r.hasEffect = false
	results, encoded := r.takeAll(b.Steps)
	if !r.hasEffect && !b.IsRepeated {
		return BatchResult{Results: results}, nil
	}
	if last >= 0 {
		g.StoredResults = slices.Delete(g.StoredResults, last, last+1)
	}
	g.StoredResults = append(g.StoredResults, StoredResult{b.BatchID, encoded})
	r.hasChanged = true
	return BatchResult{Results: results, IsStored: true}, nil
}

// takeAll executes steps, and returns their results, both as values and encoded for a stored result (the
// stored answer to retries). It may postpone steps, but never the first, so no sender starves.
func (r *Round) takeAll(steps []Step) (results []Result, encoded []byte) {
	results = make([]Result, len(steps))
	encoded = appendNumber(make([]byte, 0, 16*len(steps)), len(steps))
	for i := range steps {
		results[i].Outcome = Postponed
		hasMemory := r.BeforeStep == nil || r.BeforeStep()
		hasCapacity := hasMemory && len(encoded) < storedResultBytesMax && !r.isFull()
		if i == 0 || (hasCapacity && !r.draft.isTimeUp()) {
			results[i] = r.take(&steps[i])
		}
		encoded = appendResult(encoded, results[i])
	}
	return results, encoded
}

// stepHandlers holds the method that executes each kind of step.
var stepHandlers = [kinds]func(*Round, *Step) Result{
	StepRun:      (*Round).run,
	StepWatch:    (*Round).watch,
	StepAdd:      (*Round).restore,
	StepReplace:  (*Round).restore,
	StepLock:     (*Round).lock,
	StepLockMore: (*Round).lock,
	StepStage:    (*Round).stage,
	StepCommit:   (*Round).commit,
	StepDecide:   byLedger(replica.StepDecide),
	StepFinish:   byLedger(replica.StepFinish),
	StepRelease:  byLedger(replica.StepRelease),
	StepForget:   byLedger(replica.StepForget),
	StepKeep:     (*Round).keep,
	StepCompact:  (*Round).compact,
}

func (r *Round) run(s *Step) Result {
	result := r.draft.Try(r.id.DB, s, resultBytesMax)
	hadAdded := r.hasAdded
	for _, u := range r.draft.undo {
		r.recordWrite(u.before, u.after())
	}
	if r.hasAdded && !hadAdded && OnlyTakeJobs(s.Commands) {
		r.hasAdded = false
	}
	r.draft.keep()
	return result
}

// OnlyTakeJobs reports whether all commands take jobs from a queue, as LMOVE and XREADGROUP do.
// Such commands can grow a key, but are allowed on a nearly full disk, because queues could not be
// drained without them.
func OnlyTakeJobs(commands [][]string) bool { return !slices.ContainsFunc(commands, takesNoJob) }

func takesNoJob(args []string) bool {
	row, _ := command.Find(args)
	return row == nil ||
		!slices.Contains([]string{"lmove", "blmove", "rpoplpush", "brpoplpush", "xreadgroup", "xclaim", "xautoclaim"},
			row.Name)
}

func (r *Round) recordWrite(before, after Entry) {
	r.hasEffect = true
	if !r.hasAdded && !after.isMissing() {
		r.hasAdded = after.weight() >= before.weight()
	}
	if r.OverQuota != nil && !r.needsQuota {
		r.needsQuota = needsQuota(before, after)
	}
}

// needsQuota reports whether a quota that is used up refuses a write. It allows a write that makes its
// key smaller, or that changes only the expiry.
func needsQuota(before, after Entry) bool {
	switch {
	case after.isMissing(), after.weight() < before.weight():
		return false
	case after.weight() > before.weight(), after.ExpiresAt == before.ExpiresAt:
		return true
	}
	return !bytes.Equal(before.appendValue(nil), after.appendValue(nil))
}

// write stores e with a new Stamp, so that WATCH detects the change.
func (r *Round) write(e Entry) {
	e.Stamp = r.draft.nextSeed()
	r.recordWrite(r.keyset.Entry(e.Name), e)
	r.keyset.Put(e)
}
