package store

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/internal/txn"
	"github.com/ringd/ringd/replica"
)

// groupsMax bounds the groups of a transaction. Its primary has to list them.
const groupsMax = 10_000

// timeFor returns what so many keys add to the deadline.
func timeFor(keys int) time.Duration {
	return time.Duration(min(keys, groupsMax)) * 2 * time.Millisecond
}

var errTooManyGroups = replica.Errorf(replica.KindInvalid, "a transaction or script may use at most %d keys with different {tags}: send it in parts", groupsMax)

var errTooManyNames = replica.Errorf(replica.KindInvalid, "the names of the keys have more than %d MiB together: send the commands in parts", group.CallBytesMax>>20)

// A transaction carries out a call at this member, on keys that it locks. It is the txn.Host of its attempts.
type transaction struct {
	*progress
	host
	// lastTook is the duration of the attempt before.
	lastTook time.Duration
	// executedFor is the time that all executions have taken.
	executedFor time.Duration
	// hasWaited says that another transaction was in the way.
	hasWaited bool

	// These are of the present attempt.
	attempt *txn.Attempt
	// copies has a group for each one in which the attempt may have an intent. It has only the locked keys.
	copies   map[group.ID]*group.Group
	isLocked map[command.Key]bool
	// lockedIn has the names of the same keys, which have namesBytes together.
	lockedIn   map[group.ID][]string
	namesBytes int
	memory     loan
	// names has the keys that are being locked. Writes is nil until all are locked.
	names  map[group.ID][]string
	writes map[group.ID][]group.Entry
	// refusal is the reason why the primary has not taken the commit.
	refusal error

	// These are of the last execution. Missed has the keys that it has asked for although they were not locked.
	draft    group.Draft
	missed   []command.Key
	messages []command.Message
	// publisherOf has the index of the command whose reply counts the receivers, by the index of the message.
	publisherOf map[int]int
	// scans counts the calls of SCAN.
	scans int
}

// transact carries out any commands. It tries again if another command aborts the transaction.
func (p *progress) transact() (group.Result, error) { return p.transactOn(p.call.plan.keys) }

// transactOn is transact with the keys that are locked first.
func (p *progress) transactOn(keys []command.Key) (group.Result, error) {
	result, err := p.transactInTurn(keys)
	if !errors.Is(err, errHeld) {
		return result, err
	}
	p.awaitHold()
	return p.transactInTurn(keys)
}

func (p *progress) transactInTurn(keys []command.Key) (result group.Result, err error) {
	arrived := clock.Now()
	// The wait ends before the deadline, because a transaction that has no time left would only hold up the next one.
	startBy := p.deadline.Add(-callWithin / 8)
	endTurn, isInTime := p.store.turns.AwaitExtendable(keys, func() time.Time { return p.store.extendedIfSlow(startBy) })
	defer endTurn()
	if !isInTime {
		return group.Result{}, errBusy
	}
	t := &transaction{progress: p, host: host{p.store, p.deadline}, memory: loanFrom(p.store.callsMemory)}
	t.hasWaited = time.Since(arrived) >= turnWaitMin
	err = txn.Run(t, func(a *txn.Attempt) (err error) {
		began := clock.Now()
		t.attempt, t.copies, t.isLocked, t.writes = a, make(map[group.ID]*group.Group), make(map[command.Key]bool), nil
		t.lockedIn, t.namesBytes = make(map[group.ID][]string), 0
		result, err = t.try(keys)
		if t.memory.Release(); errors.Is(err, txn.ErrAborted) {
			keys, t.lastTook = slices.Collect(maps.Keys(t.isLocked)), time.Since(began)
		}
		return err
	})
	if t.hasWaited && len(t.copies) > 1 && t.contention.noteWait(p.id) {
		t.member.ReportContention(p.id)
	}
	return result, err
}

// Pause notes that the attempt waits for a lock, or was aborted.
func (t *transaction) Pause(d time.Duration) bool {
	t.hasWaited = true
	return t.host.Pause(d)
}

func (t *transaction) try(keys []command.Key) (group.Result, error) {
	result, err := t.lockAndExecute(keys)
	if err == nil && t.isAbandoned() {
		err = errAbandoned
	}
	if err == nil {
		err = t.memory.raise(t.draft.Growth())
	}
	if err == nil {
		err = t.commit()
	}
	if err != nil {
		return group.Result{}, err
	}
	for i, m := range t.messages {
		receivers := t.caller.Publish(m)
		if publisher, ok := t.publisherOf[i]; ok {
			result.Replies[publisher] = resp.Integer(receivers)
		}
	}
	return result, nil
}

// lockAndExecute repeats the commands until they have used only locked keys.
func (t *transaction) lockAndExecute(keys []command.Key) (group.Result, error) {
	for {
		if err := t.lock(keys); err != nil {
			return group.Result{}, err
		}
		result, err := t.execute()
		if keys = t.missed; len(keys) == 0 || err != nil && t.draft.IsTimeUp() {
			return result, txn.WithOutcome(err, false)
		}
		t.draft.Undo()
	}
}

// Find implements group.Groups. A key that is not locked looks missing, so that one execution reveals many such keys.
func (t *transaction) Find(key command.Key) *group.Group {
	if t.isLocked[key] {
		return t.copies[group.Of(key)]
	}
	if t.missed = append(t.missed, key); len(t.missed) > 2*groupsMax+len(t.isLocked) {
		return nil
	}
	return new(group.Group)
}

func (t *transaction) execute() (group.Result, error) {
	world, err := t.store.world()
	if err != nil {
		return group.Result{}, err
	}
	world.Earliest = time.Time{} // a key does not expire while it is locked
	// The executions together end with the time of the call, so that an endless script does not look like a lack of owners.
	timeLeft := t.until.Sub(t.began) - t.call.Delayed - t.executedFor
	world.IsTimeUp = timeLimit(min(callWithin, timeLeft))
	defer func(began time.Time) { t.executedFor += time.Since(began) }(clock.Now())
	// For the same reason, pages may take a little longer than the commands.
	t.usePagesUntil(clock.Now().Add(callWithin+callWithin/8), &t.memory)
	t.draft, t.missed, t.publisherOf = group.Draft{World: world, Groups: t}, nil, make(map[int]int)
	t.scans = 0
	x, index := t.draft.Execution(t.call.DB), 0
	x.Allowed, x.User = t.caller.Allowed, t.caller.User()
	x.List = func(args []string) (resp.Reply, error) { return t.list(x.DB, args, t) }
	result, err := t.draft.Evaluate(&t.step, group.CallBytesMax, func(args []string) (resp.Reply, error) {
		next := len(x.Messages)
		reply, err := x.Run(args)
		if row, _ := command.Find(args); len(x.Messages) > next && !row.Is(command.Scripted) {
			t.publisherOf[next] = index
		}
		index++
		return reply, err
	})
	t.messages = x.Messages
	return result, err
}
