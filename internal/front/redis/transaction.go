package redis

import (
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/request"
)

// These constants estimate the memory overhead of a queued command and of a watched key, excluding
// their strings.
const queuedOverhead, watchOverhead = 96, 64

// A transaction holds the commands and watched keys that a connection has collected for its next
// EXEC.
type transaction struct {
	// isOpen is set by MULTI. isSpoiled is set if a command was refused since then.
	isOpen, isSpoiled bool
	// The queued commands are split in two: t.stored is sent to the session, and t.own is executed by
	// the connection itself.
	stored  [][]string
	own     []queuedConnCommand
	touched keyAccess

	watches []request.RedisWatch
	// hasLostWatch is set if a WATCH has failed. EXEC must then abort, because the client may have sent
	// it before seeing the error.
	hasLostWatch bool
	// bytes is the memory reserved in conn.share for the queued commands and watched keys.
	bytes int
}

// A queuedConnCommand is a connection-level command, such as CLIENT, that was queued inside MULTI,
// with its index in the transaction.
type queuedConnCommand struct {
	place  int
	args   []string
	answer func(*conn, []string) resp.Reply
}

func (c *conn) multi([]string) {
	if c.transaction.isOpen {
		c.reply(resp.Error("ERR MULTI calls can not be nested"))
		return
	}
	c.transaction.isOpen = true
	c.reply(resp.OK())
}

func (c *conn) queue(row *command.Spec, h commandHandler, args []string) {
	switch t := &c.transaction; {
	case h.act != nil:
		c.refuse(resp.Error("ERR Command not allowed inside a transaction"))
		return
	case t.isSpoiled:
	case !c.keepForExec(queuedOverhead):
		c.refuse(request.RedisFailure(errBuffersFull))
		return
	case h.answer == nil || row.Executable():
		t.stored = append(t.stored, args)
		t.touched.add(c.profile.db, row, args)
	default:
		t.own = append(t.own, queuedConnCommand{len(t.stored) + len(t.own), args, h.answer})
	}
	c.reply(resp.Status("QUEUED"))
}

// keepForExec charges the memory of the latest command, plus bytes, to the transaction. It reports
// false if there is not enough memory.
func (c *conn) keepForExec(bytes int) bool {
	if !c.share.takeUrgent(bytes) {
		return false
	}
	c.transaction.bytes += bytes + c.in.keep()
	return true
}

// refuse rejects the current command with the given error. Inside MULTI, this also makes the later
// EXEC fail.
func (c *conn) refuse(refusal resp.Reply) {
	c.transaction.isSpoiled = c.transaction.isOpen
	c.reply(refusal)
}

// refuseCommand is like c.refuse, but if the rejected command is EXEC, it also discards the
// transaction.
func (c *conn) refuseCommand(args []string, refusal resp.Reply) {
	if strings.EqualFold(args[0], "exec") {
		c.endTransaction()
		refusal = resp.Error("EXECABORT Transaction discarded because of: " + strings.TrimPrefix(refusal.Text, "ERR "))
	}
	c.refuse(refusal)
}

func (c *conn) exec([]string) {
	switch t := &c.transaction; {
	case !t.isOpen:
		c.reply(resp.Error("ERR EXEC without MULTI"))
		return
	case t.isSpoiled:
		c.reply(resp.Error("EXECABORT Transaction discarded because of previous errors."))
	case t.hasLostWatch:
		c.reply(resp.NullArray())
	case len(t.stored) > 0 && len(t.own) == 0 && len(t.watches) == 0 && !t.touched.isUnbounded:
		c.enter(replySlot{commands: t.stored, isExec: true, touched: t.touched, bytes: t.bytes})
		t.bytes = 0
	default:
		c.flushBatch()
		c.reply(c.execAlone(t))
	}
	c.endTransaction()
}

// execAlone executes a transaction that can't be batched with other pipelined commands, because it
// watches keys or may change the connection's state.
func (c *conn) execAlone(t *transaction) resp.Reply {
	if c.batch.isBroken() {
		return c.batch.refusal
	}
	one := c.newCall(t.touched.writes)
	one.Commands = t.stored
	one.Watches = t.watches
	if len(t.stored)+len(t.watches) > 0 {
		c.run(one)
	}
	if one.err != nil {
		return c.failure(one.err)
	}
	stored := one.take(len(one.Replies))
	if one.IsAborted {
		return resp.NullArray()
	}
	for _, args := range t.stored {
		if strings.EqualFold(args[0], "select") {
			c.runWithoutKeys(args)
		}
	}
	replies := make([]resp.Reply, 0, len(stored)+len(t.own))
	for _, own := range t.own {
		reply := own.answer(c, own.args)
		if !c.keepForExec(reply.Size()) {
			reply = resp.Error("ERR the command was executed, but there is not enough memory for its reply")
		}
		before := own.place - len(replies)
		replies = append(append(replies, stored[:before]...), reply)
		stored = stored[before:]
	}
	return resp.Array(append(replies, stored...)...)
}

func (c *conn) discard([]string) {
	if !c.transaction.isOpen {
		c.reply(resp.Error("ERR DISCARD without MULTI"))
		return
	}
	c.endTransaction()
	c.reply(resp.OK())
}

func (c *conn) watch(args []string) {
	t := &c.transaction
	if t.isOpen {
		c.reply(resp.Error("ERR WATCH inside MULTI is not allowed"))
		return
	}
	c.flushBatch()
	reply := c.addWatches(args)
	t.hasLostWatch = t.hasLostWatch || reply.IsError()
	c.reply(reply)
}

// addWatches executes a WATCH command, and returns its reply.
func (c *conn) addWatches(args []string) resp.Reply {
	if c.batch.isBroken() {
		return c.batch.refusal
	}
	if !c.keepForExec(len(args) * watchOverhead) {
		return request.RedisFailure(errBuffersFull)
	}
	one := c.newCall(true)
	one.Commands = [][]string{args}
	c.run(one)
	if one.err != nil {
		return c.failure(one.err)
	}
	c.transaction.watches = append(c.transaction.watches, one.Watches...)
	return one.take(1)[0]
}

func (c *conn) unwatch([]string) resp.Reply {
	c.endTransaction()
	return resp.OK()
}

func (c *conn) endTransaction() {
	c.share.release(c.transaction.bytes)
	c.transaction = transaction{}
}
