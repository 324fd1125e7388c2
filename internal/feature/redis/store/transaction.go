package store

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/txn/hold"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// keysetsMax is the maximum number of keysets (distinct hash tags) in one transaction. The commit
// record must list them all.
const keysetsMax = 10_000

// timeFor returns the extra time that a call gets for the given number of keys.
func timeFor(keys int) time.Duration {
	return time.Duration(min(keys, keysetsMax)) * 2 * time.Millisecond
}

var errTooManyKeysets = replica.Errorf(replica.KindInvalid,
	"too many keys: a command, transaction or script is atomic, and so may use at most %d keys with different {tags}: send it in parts, "+
		"or use one of the databases 16 to 31, where all keys have one tag", keysetsMax)

var errTooManyNames = replica.Errorf(replica.KindInvalid,
	"locking keys: their names total more than %d MiB: send the commands in parts", keyset.CallBytesMax>>20)

// A transaction executes a Call on this member, by locking its keys and running the commands on
// local copies. It implements txn.Host.
type transaction struct {
	*activeCall
	txnHost
	// group is nil unless the transaction executes other calls too.
	group *groupCommit
	// heldAt is the gate at which a backup can pause the transaction, or nil.
	heldAt *hold.Gate
	// executedFor is the total time spent executing the commands, including reruns.
	executedFor time.Duration
	// hasWaited is set if this transaction had to wait for another one.
	hasWaited bool

	// These fields describe the current attempt.
	attempt *txn.Attempt
	// copies holds a local copy of each keyset in which the attempt may hold locks. A copy contains
	// only the locked keys.
	copies   map[keyset.ID]*keyset.Keyset
	isLocked map[command.Key]bool
	// lockedIn lists the locked keys by keyset. namesBytes is the total length of their names.
	lockedIn   map[keyset.ID][]string
	namesBytes int
	memory     memoryReservation
	// names holds the keys currently being locked, by keyset. The writes field stays nil until the
	// commit starts.
	names  map[keyset.ID][]string
	writes map[keyset.ID][]keyset.Entry
	// refusal is the error with which the commit was definitely rejected, or nil.
	refusal error

	// These fields describe the last execution. missed lists the keys that it accessed without holding
	// their locks.
	draft  keyset.Draft
	missed []command.Key
	// scans counts the calls of SCAN.
	scans int
}

func (p *activeCall) newTransaction() *transaction {
	return &transaction{
		activeCall: p,
		txnHost:    txnHost{p.store, p.deadline},
		heldAt:     p.gate(),
		memory:     newReservation(p.store.callsMemory),
	}
}

// transactAlone executes the call in a transaction of its own, which begins by locking the given keys.
func (p *activeCall) transactAlone(keys []command.Key, hasWaited bool) (result keyset.Result, err error) {
	t := p.newTransaction()
	t.hasWaited = hasWaited
	err = t.run(keys, func(keys []command.Key) (err error) {
		result, err = t.try(keys)
		return err
	})
	t.recordContention(p.id)
	return result, err
}

// run calls try with the keys to lock first. It calls it again if another request aborts the attempt.
func (t *transaction) run(keys []command.Key, try func([]command.Key) error) error {
	return txn.Run(t, func(a *txn.Attempt) error {
		t.attempt = a
		t.copies = make(map[keyset.ID]*keyset.Keyset)
		t.isLocked = make(map[command.Key]bool)
		t.writes = nil
		t.lockedIn = make(map[keyset.ID][]string)
		t.namesBytes = 0
		err := try(keys)
		t.memory.Release()
		if errors.Is(err, txn.ErrAborted) {
			keys = slices.Collect(maps.Keys(t.isLocked))
		}
		return err
	})
}

// recordContention counts a call of the transaction if it has waited. first is the keyset of its first key.
func (t *transaction) recordContention(first keyset.ID) {
	if t.hasWaited && len(t.copies) > 1 && t.contention.recordWait(first) {
		t.member.ReportContention(first)
	}
}

// servesSeveral reports whether the transaction executes several requests, each of which runs alone if
// the transaction fails without effect.
func (t *transaction) servesSeveral() bool { return t.group != nil || t.call.IsJoined }

// Pause implements txn.Host. It also records that the transaction met contention.
func (t *transaction) Pause(d time.Duration) bool {
	if isLocking := t.writes == nil; isLocking && t.group == nil && t.call.GivesWay {
		return false
	}
	t.hasWaited = true
	if t.servesSeveral() { // no grace period: it would use up the time of calls that don't need the locked key
		return !t.isGivenUp() && t.pause(d, t.until)
	}
	return !t.isGivenUp() && t.txnHost.Pause(d)
}

func (t *transaction) try(keys []command.Key) (keyset.Result, error) {
	executed, err := t.lockAndExecute(keys)
	if err == nil && t.isAbandoned() {
		err = errAbandoned
	}
	if err == nil {
		err = t.commit()
	}
	if err != nil {
		return keyset.Result{}, err
	}
	return executed.publish(t.caller), nil
}

// lockAndExecute locks keys and executes the commands. If they access other keys, it locks those
// too and starts over.
//
// A script may name a key by the time or by a random choice, and would then miss another key in every
// pass. So all passes have one seed, and those after the second keep its time. The second takes a new
// time, because it is usually the last, and may have waited for its locks.
func (t *transaction) lockAndExecute(keys []command.Key) (callOutput, error) {
	seed := rand.Uint64()
	var now time.Time
	for pass := 1; ; pass++ {
		if err := t.lock(keys); err != nil {
			return callOutput{}, err
		}
		if err := t.resetDraft(); err != nil {
			return callOutput{}, err
		}
		if pass <= 2 {
			now = t.draft.Latest
		}
		t.draft.Latest = now
		t.draft.Seed = seed
		executed, err := t.execute()
		keys = t.missed
		if len(keys) == 0 || (err != nil && t.draft.IsTimeUp()) {
			return executed, txn.WithOutcome(err, false)
		}
		t.draft.Undo()
	}
}

// Find implements keyset.Finder. It records an unlocked key in t.missed and presents it as
// nonexistent, so that one execution can discover many keys to lock.
func (t *transaction) Find(key command.Key) *keyset.Keyset {
	if t.isLocked[key] {
		return t.copies[keyset.Of(key)]
	}
	t.missed = append(t.missed, key)
	if len(t.missed) > 2*keysetsMax+len(t.isLocked) {
		return nil
	}
	return new(keyset.Keyset)
}

// resetDraft prepares an execution of commands.
func (t *transaction) resetDraft() error {
	world, err := t.store.world()
	if err != nil {
		return err
	}
	world.Earliest = time.Time{} // a key does not expire while it is locked
	t.draft = keyset.Draft{Environment: world, Keysets: t}
	t.missed = nil
	t.scans = 0
	return nil
}

func (t *transaction) execute() (callOutput, error) {
	// Reruns of the commands share one time budget. An endless script then fails with a time limit
	// error, rather than with a misleading error about unavailable owners.
	timeLeft := t.callTime() + timeFor(len(t.isLocked)) - t.call.Delayed - t.executedFor
	if t.call.IsJoined {
		timeLeft = min(timeLeft, groupPassFor-t.executedFor)
	}
	t.draft.IsTimeUp = timeLimit(min(callWithin, timeLeft))
	defer func(began time.Time) {
		took := time.Since(began)
		t.executedFor += took
		t.until = t.until.Add(took) // the deadline limits only the waits
	}(clock.Now())
	// Give page loads a slightly later deadline than the commands, so that slow commands fail with a
	// time limit error rather than a read timeout.
	t.usePagesUntil(clock.Now().Add(callWithin+callWithin/8), &t.memory)
	x := t.draft.Execution(t.call.DB)
	x.List = func(args []string) (resp.Reply, error) { return t.listDuring(x, args) }
	return t.evaluate(&t.draft, x, keyset.CallBytesMax, x.Run)
}

// listDuring executes a listing that sees the keys as the other commands of x do.
func (t *transaction) listDuring(x *command.Execution, args []string) (resp.Reply, error) {
	// The script may still be aborted, so its changes stay in the copies only during the listing.
	withScript := t.draft.Nested()
	defer withScript.Undo()
	if err := withScript.Apply(x.ScriptChanges()); err != nil {
		return resp.Reply{}, err
	}
	w := databaseWalk{store: t.store, ctx: t.ctx, db: x.DB, within: t, hidden: make(map[command.Key]bool)}
	for _, key := range t.missed {
		w.hidden[key] = true
	}
	return t.list(w, args, x.Random().Uint64())
}
