package store

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// An activeCall is the state of a Call in progress.
type activeCall struct {
	store  *Store
	ctx    context.Context // cancels only listings: other commands must finish, so that they leave no locks behind
	call   *Call
	caller Caller
	ended  func(error)
	began  time.Time
	// id identifies the keyset (keys with the same hash tag) of the call's first key, if it has keys.
	id keyset.ID
	// pendingStep holds the commands, with script digests replaced by their sources.
	pendingStep
	// known holds the replies to the call's SCRIPT commands, which are executed in advance, by command
	// index.
	known map[int]resp.Reply
	// wasHeld is set if a running backup has already paused the call. A call is paused at most
	// once.
	wasHeld bool
}

// Begin starts executing c, and does not block. When the call finishes, the callback is invoked
// exactly once, from any goroutine. The callback must not block either.
func (s *Store) Begin(ctx context.Context, c *Call, caller Caller, ended func(error)) {
	if err := checkDatabase(c.DB); err != nil {
		ended(err)
		return
	}
	if !s.calls.Enter() {
		ended(errStopping)
		return
	}
	defer s.calls.Leave()
	p := s.newActiveCall(ctx, c, caller)
	p.ended = ended
	isSimple := c.isPlain() && !c.plan.isSpread && s.isPrepared()
	if isSimple && c.plan.hasScripts {
		isSimple = p.fillInKnownScripts()
	}
	switch {
	case !isSimple:
		p.finishAsync(p.carryOut)
	case c.plan.writes():
		p.pendingStep.done = p.afterFirstTry
		s.outgoing.addInWave(p.id, &p.pendingStep)
	default:
		s.reads.addInWave(p.id, p)
	}
}

// checkDatabase returns an error unless db is the number of a database.
func checkDatabase(db int) error {
	if db < 0 || db >= redisdb.Count {
		return replica.Invalid("database", "is %d: use 0 to %d", db, redisdb.Count-1)
	}
	return nil
}

func (s *Store) newActiveCall(ctx context.Context, c *Call, caller Caller) *activeCall {
	c.Needs()
	p := &activeCall{
		store:  s,
		ctx:    ctx,
		call:   c,
		caller: caller,
		began:  clock.Now().Add(-c.Delayed - min(c.Queued, waitWithin-admittedTimeMin)),
		id:     keyset.ID{DB: c.DB},
	}
	p.step = c.step()
	p.deadline = p.began.Add(s.waitTime() + timeFor(len(c.plan.keys)))
	if len(c.plan.keys) > 0 {
		p.id = keyset.Of(c.plan.keys[0])
	}
	return p
}

// finishAsync runs a function that may block in a new goroutine, and finishes the call with its
// result.
func (p *activeCall) finishAsync(way func() (keyset.Result, error)) {
	p.store.spawn(func() { p.finish(way()) })
}

func (p *activeCall) afterFirstTry(result keyset.Result, err error) {
	switch {
	case result.Outcome.IsBlocked():
		p.finishAsync(p.atRunner)
	case result.Outcome == keyset.Returned:
		p.finishAsync(p.transact)
	default:
		p.finish(result, err)
	}
}

// carryOut executes a call of any kind, by the cheapest path that applies. It may block.
func (p *activeCall) carryOut() (keyset.Result, error) {
	c, only := p.call, p.call.plan.only
	if err := p.store.prepare(p.deadline); err != nil {
		return keyset.Result{}, err
	}
	if err := p.fillInScripts(); err != nil {
		return keyset.Result{}, txn.WithOutcome(err, false)
	}
	switch isAlone := only != nil && len(c.Watches) == 0; {
	case c.isWatch():
		return replying(p.watch())
	case isAlone && only.Place == command.Listing:
		w := databaseWalk{store: p.store, ctx: p.ctx, db: c.DB}
		return replying(p.list(w, c.Commands[0], rand.Uint64()))
	case c.isPlain() && !c.plan.writes():
		return p.fromSnapshot()
	case c.isPlain() && !c.plan.isSpread:
		return p.atRunner()
	case c.isPlain() && isAlone && only.Blocks():
		return p.popAcross()
	}
	return p.transact()
}

func replying(reply resp.Reply, err error) (keyset.Result, error) {
	return keyset.Result{Replies: []resp.Reply{reply}}, err
}

// atRunner executes a call whose keys are all in one keyset (they share a hash tag), by sending it
// to an owner of that keyset. If the owner declines (keyset.Returned), this member executes the call
// as a transaction.
func (p *activeCall) atRunner() (keyset.Result, error) {
	result, err := p.takeWhenUnlocked()
	if err == nil && result.Outcome == keyset.Returned {
		return p.transact()
	}
	return result, err
}

// takeWhenUnlocked sends the call to an owner of its first key for execution. It retries while a
// transaction's lock blocks the call.
func (p *activeCall) takeWhenUnlocked() (keyset.Result, error) {
	hasLeft := func() bool { return p.isAbandoned() || p.isGivenUp() }
	return p.store.takeUnlessAbandoned(hasLeft, p.id, p.step, p.deadline)
}

func (p *activeCall) isAbandoned() bool { return p.call.IsAbandoned != nil && p.call.IsAbandoned() }

func (p *activeCall) finish(result keyset.Result, err error) {
	c := p.call
	if err == nil && result.Outcome == keyset.Done && len(result.Replies) != len(c.Commands) {
		err = txn.WithOutcome(keyset.ErrFormat, true)
	}
	c.IsAborted = err == nil && result.Outcome != keyset.Done
	if err == nil && !c.IsAborted {
		c.Replies = result.Replies
		for i, reply := range p.known {
			c.Replies[i] = reply
		}
	}
	err = txn.WithOutcome(err, txn.MayBeApplied(err) && c.MayWrite())
	if len(c.plan.keys) > 0 {
		o := CallStats{
			Key: p.id.Key(), IsWrite: c.plan.writes(), Bytes: c.plan.bytes, Began: p.began, Err: err,
		}
		if !o.IsWrite {
			o.Bytes = keyset.SizeOfReplies(c.Replies)
		}
		p.store.member.Observe(p.ctx, o)
	}
	p.ended(err)
}

// watch executes WATCH.
func (p *activeCall) watch() (resp.Reply, error) {
	names := p.call.Commands[0][1:]
	watches := make([]keyset.WatchedKey, len(names))
	err := p.store.each(len(names), func(i int) error {
		watches[i].Key = command.Key{DB: p.call.DB, Name: names[i]}
		result, err := p.store.takeWhenUnlocked(keyset.Of(watches[i].Key),
			keyset.Step{Kind: keyset.StepWatch, Names: names[i : i+1]}, p.stepDeadline())
		for _, e := range result.Entries {
			watches[i].Stamp = e.Stamp
		}
		return err
	})
	if err == nil {
		p.call.Watches = slices.Concat(p.call.Watches, watches)
	}
	return resp.OK(), txn.WithOutcome(err, false)
}
