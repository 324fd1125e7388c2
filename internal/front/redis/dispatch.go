package redis

import (
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

// A commandHandler implements a command that the connection executes itself. Exactly one of its two
// function fields is set.
type commandHandler struct {
	// answer returns the command's reply. It is called once all earlier commands have finished. If
	// the command is queued in MULTI, EXEC first runs all commands that access keys, and then calls
	// answer.
	answer func(c *conn, args []string) resp.Reply
	// act is called immediately, and sends its own reply. Inside MULTI, the command is refused unless
	// controlsMulti is set.
	act           func(c *conn, args []string)
	controlsMulti bool
	// atSentinel is set if the command is also available on the Sentinel port.
	atSentinel bool
}

// handlers maps the names of connection-level commands to their handlers. All other commands are
// passed to the request.Session.
var handlers = map[string]commandHandler{
	"auth":  {answer: (*conn).auth, atSentinel: true},
	"acl":   {answer: aclCommands.answer},
	"hello": {answer: (*conn).hello, atSentinel: true},
	"quit":  {act: (*conn).quit, controlsMulti: true, atSentinel: true},
	"reset": {act: (*conn).reset, controlsMulti: true},

	"client":  {answer: clientCommands.answer, atSentinel: true},
	"command": {answer: func(_ *conn, args []string) resp.Reply { return command.Describe(args) }, atSentinel: true},
	"config":  {answer: configCommands.answer},
	"echo":    {answer: (*conn).runWithoutKeys},
	"info":    {answer: (*conn).info, atSentinel: true},
	"ping":    {answer: (*conn).ping, atSentinel: true},
	"role":    {answer: (*conn).role, atSentinel: true},
	"select":  {answer: (*conn).runWithoutKeys},
	"time":    {answer: (*conn).runWithoutKeys},
	"wait":    {answer: (*conn).wait},
	"waitaof": {answer: (*conn).waitAOF},

	"cluster":   {answer: noCluster},
	"readonly":  {answer: noCluster},
	"readwrite": {answer: noCluster},

	"multi":   {act: (*conn).multi, controlsMulti: true},
	"exec":    {act: (*conn).exec, controlsMulti: true},
	"discard": {act: (*conn).discard, controlsMulti: true},
	"watch":   {act: (*conn).watch, controlsMulti: true},
	"unwatch": {answer: (*conn).unwatch},

	"publish":      {answer: channels.publish},
	"spublish":     {answer: shardChannels.publish},
	"pubsub":       {answer: answerPubsub},
	"subscribe":    {act: channels.subscribe, atSentinel: true},
	"psubscribe":   {act: patterns.subscribe, atSentinel: true},
	"ssubscribe":   {act: shardChannels.subscribe},
	"unsubscribe":  {act: channels.unsubscribe, atSentinel: true},
	"punsubscribe": {act: patterns.unsubscribe, atSentinel: true},
	"sunsubscribe": {act: shardChannels.unsubscribe},
}

// dispatch routes a command to its handler, the open transaction or the current batch. It makes its
// checks in the same order as Redis.
func (c *conn) dispatch(args []string) {
	if c.mode == Sentinel && !handlers[strings.ToLower(args[0])].atSentinel {
		c.reply(c.sentinel(args))
		return
	}
	row, refusal := command.Find(args)
	if row == nil {
		c.refuseCommand(args, refusal)
		return
	}
	c.server.received[row].Add(1)
	if !row.Is(command.BeforeLogin) {
		if refusal, ok := c.logIn(); !ok {
			c.refuseCommand(args, refusal)
			return
		}
	}
	switch h := handlers[row.Name]; {
	case c.onlyListens() && !row.Is(command.WhileSubscribed):
		c.refuseCommand(args,
			resp.Errorf("ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context", row.FullName(args)))
	case c.transaction.isOpen && !h.controlsMulti:
		c.queue(row, h, args)
	case h.act != nil:
		h.act(c, args)
	case h.answer != nil:
		c.flushBatch()
		c.reply(h.answer(c, args))
	default:
		var touched keyAccess
		touched.add(c.profile.db, row, args)
		if wait, waits := row.Wait(c.profile.db, args); waits {
			c.block(wait, args, touched)
		} else {
			c.enter(replySlot{commands: [][]string{args}, touched: touched, bytes: c.in.keep()})
		}
	}
}
