package store

import (
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/txn/hold"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/resp"
)

// A Call holds commands that take effect atomically. It is used once.
type Call struct {
	DB int
	// Commands holds the arguments of each command, starting with its name. They must not be modified
	// even after the call ends, because a slow attempt may still be reading them.
	Commands [][]string
	// Watches lists the keys under WATCH. If any of them has changed, the call is aborted. A call that
	// consists of a single WATCH command appends to this list instead.
	Watches []keyset.WatchedKey
	// IsAbandoned may be nil. It is called after each wait for a lock and before a transaction's
	// commit, by one goroutine at a time. If it reports true, the call fails without effect.
	IsAbandoned func() bool
	// HasHungUp, if not nil, reports whether the client has closed the connection, or its sending side.
	// The call then waits for other transactions only until its deadline, without a grace period.
	HasHungUp func() bool
	// IsDivisible is set if the commands are several requests of a pipeline, which the caller can repeat
	// singly if the call fails.
	IsDivisible bool
	// IsJoined is set if these requests use several keysets. The call then gets little time,
	// because it holds its locks throughout, and may wait for a key that only one of them needs.
	IsJoined bool
	// GivesWay is set if the requests are joined only to save time. The call is then aborted where it would
	// have to wait for other transactions or a backup, or to take locks for reads.
	GivesWay bool
	// TakesNoLocks is set with GivesWay if the requests are too few to gain from a locking transaction. The
	// call is then aborted unless a joint write commits it.
	TakesNoLocks bool
	// Hold, if not nil, lets a backup pause new transactions. A call that turns out to write keys with
	// different hash tags waits at this gate for at most HeldFor.
	Hold    *hold.Gate
	HeldFor time.Duration
	// Delayed is how long the call has been held up so far, as by a backup, including before Store.Begin.
	// It counts toward the deadline, because the client's own timeout keeps running.
	Delayed time.Duration
	// Queued is how long the call has waited for a busy member to admit it. It counts like Delayed, but
	// leaves the call enough time to finish.
	Queued time.Duration

	// Replies holds one reply per command after the call succeeds. It is not set if IsAborted is true.
	Replies   []resp.Reply
	IsAborted bool

	plan callPlan
}

// A Caller is the client on whose behalf a Call runs. The store uses it to check permissions and to
// publish messages during execution.
type Caller interface {
	User() string
	IsAdministrator() bool
	// Allowed reports whether the client has the needed rights. See command.Execution.Allowed.
	Allowed(db int, need command.Rights, channel string) bool
	// Publish sends a pub/sub message, and returns the number of receivers.
	Publish(command.Message) int
}

// RequiredRights is a permission that a call requires: rights to a database, or the right to publish on a
// channel.
type RequiredRights struct {
	DB      int
	Rights  command.Rights
	Channel string
}

// A callPlan summarizes the keys and rights that a call's commands declare before they run.
type callPlan struct {
	isMade bool
	rights command.Rights
	bytes  int
	// db is the database after the last SELECT.
	db int
	// further lists the permissions needed for channels and other databases. See Call.FurtherNeeds.
	further []RequiredRights
	// keys lists the keys named in the commands' arguments, possibly with duplicates. Scripts, COPY,
	// MOVE and commands after a SELECT may access other keys too.
	keys []command.Key
	// isSpread is set if the keys differ in hash tag or database, and so are not stored together.
	isSpread bool
	// only describes the call's command if there is exactly one, and is nil otherwise.
	only *command.Spec
	// hasSelect is set if the call contains a SELECT. The rights and keys fields then cover only the
	// commands before it.
	hasSelect  bool
	hasScripts bool
	flushes    bool
	flushesAll bool
}

// Needs returns the rights that the caller must have in the call's database.
func (c *Call) Needs() command.Rights {
	if !c.plan.isMade {
		c.makePlan()
	}
	return c.plan.rights
}

// FurtherNeeds returns the permissions that the call requires in addition to [Call.Needs]: to
// publish on channels, and to access other databases.
func (c *Call) FurtherNeeds() []RequiredRights {
	c.Needs()
	return c.plan.further
}

// Flushes reports whether the call removes all keys of a database.
func (c *Call) Flushes() bool {
	c.Needs()
	return c.plan.flushes
}

// FlushesAll reports whether the call removes the keys of all databases.
func (c *Call) FlushesAll() bool {
	c.Needs()
	return c.plan.flushesAll
}

// MayWrite reports whether the call may change keys.
func (c *Call) MayWrite() bool { return c.Needs()&command.WriteRight != 0 || c.plan.hasSelect }

// Bytes returns the size of the commands.
func (c *Call) Bytes() int {
	c.Needs()
	return c.plan.bytes
}

// KeyCount returns how many keys the commands name.
func (c *Call) KeyCount() int {
	c.Needs()
	return len(c.plan.keys)
}

func (c *Call) step() keyset.Step { return keyset.Step{Commands: c.Commands, Watches: c.Watches} }

func (c *Call) makePlan() {
	p, step := &c.plan, c.step()
	p.isMade = true
	p.db = c.DB
	p.rights = command.ReadRight
	p.bytes = step.Size()
	for _, w := range c.Watches {
		p.addKey(w.Key)
	}
	for _, args := range c.Commands {
		row, _ := command.Find(args)
		if len(c.Commands) == 1 {
			p.only = row
		}
		if row != nil {
			p.addCommand(row, args)
		}
	}
}

func (p *callPlan) addCommand(row *command.Spec, args []string) {
	switch {
	case row.Name == "select":
		p.hasSelect = true
		if db, ok := resp.ParseInteger(args[1]); ok && db >= 0 && db < redisdb.Count {
			p.db = int(db)
		}
	case row.Rights == command.PublishRight:
		p.further = append(p.further, RequiredRights{Rights: row.Rights, Channel: args[1]})
	case row.Name == "flushdb":
		p.flushes = true
	case row.Name == "flushall" && !p.flushesAll:
		p.flushes, p.flushesAll = true, true
		for db := range redisdb.Count {
			p.further = append(p.further, RequiredRights{DB: db, Rights: flushRights})
		}
	case row.Name == "watch":
		p.rights |= command.WriteRight // WATCH writes a placeholder if the key is missing
	case row.Name == "script" || row.Is(command.Scripted):
		p.hasScripts = true
		p.rights = p.rights | command.ScriptRight
	}
	if p.hasSelect {
		p.further = append(p.further, RequiredRights{DB: p.db, Rights: row.Rights &^ command.PublishRight})
		return
	}
	p.rights |= row.Rights
	if row.Is(command.Write) {
		p.rights |= command.WriteRight
	}
	if row.Place == command.Listing {
		p.rights |= command.ListRight
	}
	if row.Place == command.Data {
		for _, name := range row.Keys(args) {
			p.addKey(command.Key{DB: p.db, Name: name})
		}
	}
}

func (p *callPlan) addKey(key command.Key) {
	if len(p.keys) > 0 {
		first := p.keys[0]
		if key == first {
			return
		}
		p.isSpread = p.isSpread || key.DB != first.DB || keyset.TagOf(key) != keyset.TagOf(first)
	}
	p.keys = append(p.keys, key)
}

func (p *callPlan) writes() bool { return p.rights&command.WriteRight != 0 }

// isPlain reports whether the call declares keys, and uses nothing that only a transaction
// supports, such as SELECT, listing or publishing.
func (c *Call) isPlain() bool {
	p := &c.plan
	return len(p.keys) > 0 && p.keys[0].DB == c.DB && !p.hasSelect && !c.isWatch() && p.bytes <= batchBytesMax &&
		p.rights&(command.ListRight|command.PublishRight) == 0
}

func (c *Call) isWatch() bool { return c.plan.only != nil && c.plan.only.Name == "watch" }
