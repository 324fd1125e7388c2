package group

import (
	"errors"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/replica"
)

// scriptPatience is how long a script may hold up the other commands of its group. It is far below the time after which a sender
// asks the next runner, so an endless script does not occupy all owners.
const scriptPatience = 50 * time.Millisecond

// slowScriptsMax is after how many slow scripts a draft returns all further ones. Until then, each quarters the patience.
const slowScriptsMax = 3

// CallBytesMax bounds the keys that commands hold at once, and separately their replies.
const CallBytesMax = 32 << 20

// ErrTooMuch stops commands whose keys are too large.
var ErrTooMuch = replica.Errorf(replica.KindInvalid, "the commands hold more than %d MiB of keys at once: send them in parts", CallBytesMax>>20)

// ErrLongReplies stops commands whose replies are too large.
var ErrLongReplies = replica.Errorf(replica.KindInvalid, "the replies have more than %d MiB: ask for less at a time", CallBytesMax>>20)

// errTooLong stops commands whose time is up.
var errTooLong = replica.Errorf(replica.KindInvalid, "the commands take too long for one transaction: send them in parts")

// Execution returns an execution on the draft that begins in a database.
func (d *Draft) Execution(db int) *command.Execution {
	return &command.Execution{
		Keyspace: d, DB: db, Now: d.Latest, Seed: d.draw(), Eval: d.Eval, IsTimeUp: d.IsTimeUp,
		BytesMax: d.BytesMax, HasPages: d.HasPages, CheckRecent: d.CheckRecent,
	}
}

// Evaluate takes a StepRun, and passes each of its commands to run. After an error, the caller has to call Undo.
func (d *Draft) Evaluate(s *Step, replyBytesMax int, run func(args []string) (resp.Reply, error)) (_ Result, err error) {
	for _, w := range s.Watches {
		if e, err := d.read(w.Key); e == nil || e.Stamp != w.Stamp {
			return Result{Outcome: Aborted}, err
		}
	}
	replies := make([]resp.Reply, len(s.Commands))
	for i, args := range s.Commands {
		if i > 0 && d.isTimeUp() {
			return Result{}, errTooLong
		}
		if replies[i], err = run(args); err != nil {
			if replies[i], err = s.Answer(err); err != nil {
				return Result{}, err
			}
		}
		if replyBytesMax -= SizeOfReplies(replies[i : i+1]); replyBytesMax < 0 {
			return Result{}, ErrLongReplies
		}
	}
	return Result{Replies: replies}, nil
}

// Answer returns what becomes of an error that has aborted a command of a StepRun. A command.OwnRefusal is the reply to a lone
// command, which has changed nothing. Among several commands, it fails them all.
func (s *Step) Answer(err error) (resp.Reply, error) {
	switch own, isOwn := errors.AsType[command.OwnRefusal](err); {
	case isOwn && len(s.Commands) == 1:
		return own.Reply(), nil
	case isOwn:
		err = replica.Errorf(replica.KindInvalid, "the transaction has changed nothing: %s", strings.TrimPrefix(string(own), "ERR "))
	case errors.Is(err, command.ErrTimeUp):
		err = errTooLong
	}
	return resp.Reply{}, err
}

// SizeOfReplies returns about how long the encoding of replies is.
func SizeOfReplies(replies []resp.Reply) (size int) {
	const overhead = 16
	for i := range replies {
		size += overhead + len(replies[i].Text) + SizeOfReplies(replies[i].Elements)
	}
	return size
}

// Try is Evaluate for a caller who is only known to have the grants that the commands name, in one database. It returns the
// commands to their sender if they need more than that, a key outside the groups, much time or memory, or larger replies.
func (d *Draft) Try(db int, s *Step, replyBytesMax int) Result {
	const checked = command.ReadRight | command.WriteRight | command.ScriptRight
	x, needsMore := d.Execution(db), false
	x.Patience, d.blocker = scriptPatience>>(2*min(d.slowScripts, slowScriptsMax)), nil
	x.List = func([]string) (resp.Reply, error) { return resp.Reply{}, errOutOfReach }
	x.Allowed = func(in int, need command.Rights, _ string) bool {
		needsMore = needsMore || in != db || need&^checked != 0 || d.slowScripts >= slowScriptsMax && need&command.ScriptRight != 0
		return !needsMore
	}
	result, err := d.Evaluate(s, replyBytesMax, x.Run)
	if err == nil && !needsMore && (!d.HasPages || d.growth <= heldBytesMax) {
		return result
	}
	d.Undo()
	if errors.Is(err, command.ErrSlow) {
		d.slowScripts++
	}
	if d.blocker != nil {
		return d.blockedBy(d.blocker)
	}
	return Result{Outcome: Returned}
}
