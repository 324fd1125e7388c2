package keyset

import (
	"errors"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/replica"
)

// scriptTimeLimit is how long a script may block other commands on the same keyset. It is
// far below the timeout after which a batch is retried at another owner, so an endless script can't
// tie up all owners.
const scriptTimeLimit = 50 * time.Millisecond

// slowScriptsMax is the number of script timeouts after which Draft.Try runs no more scripts. The
// members that forwarded the scripts must then run them. Until then, each timeout cuts the time
// limit for the next script to a quarter.
const slowScriptsMax = 3

// CallBytesMax limits the total size of the keys that one command, MULTI or script holds in memory.
// The same limit applies separately to its replies.
const CallBytesMax = 32 << 20

// ErrTooMuch is returned when the keys that commands hold in memory exceed CallBytesMax.
var ErrTooMuch = replica.Errorf(replica.KindInvalid,
	"executing commands: they need more than %d MiB of keys in memory at once: send them in parts", CallBytesMax>>20)

// ErrLongReplies stops commands whose replies are too large.
var ErrLongReplies = replica.Errorf(replica.KindInvalid,
	"the replies are larger than %d MiB in total: ask for less at a time",
	CallBytesMax>>20)

// errTooLong is returned when commands exceed their time limit.
var errTooLong = replica.Errorf(replica.KindInvalid,
	"the commands take too long for one transaction: send them in parts")

// Execution returns a command.Execution that runs on the draft, with database db selected.
func (d *Draft) Execution(db int) *command.Execution {
	return &command.Execution{
		Keyspace: d, DB: db, Now: d.Latest, Seed: d.nextSeed(), Eval: d.Eval, IsTimeUp: d.IsTimeUp,
		BytesMax: d.BytesMax,
	}
}

// Evaluate checks the watched keys of s, which must be a StepRun, and then calls run(args) for each
// of its commands. After an error, the caller must call Undo.
func (d *Draft) Evaluate(
	s *Step, replyBytesMax int, run func(args []string) (resp.Reply, error),
) (_ Result, err error) {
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
		replies[i], err = run(args)
		if err != nil {
			replies[i], err = s.Answer(err)
			if err != nil {
				return Result{}, err
			}
		}
		replyBytesMax -= SizeOfReplies(replies[i : i+1])
		if replyBytesMax < 0 {
			return Result{}, ErrLongReplies
		}
	}
	return Result{Replies: replies}, nil
}

// Answer decides what the client gets when err has aborted one of the step's commands. If that is
// the only command and err is a command.OwnRefusal, err becomes an ordinary error reply, since
// nothing has changed. Otherwise the whole step fails.
func (s *Step) Answer(err error) (resp.Reply, error) {
	switch own, isOwn := errors.AsType[command.OwnRefusal](err); {
	case isOwn && len(s.Commands) == 1:
		return own.Reply(), nil
	case isOwn:
		err = replica.Errorf(replica.KindInvalid, "the transaction has changed nothing: %s",
			strings.TrimPrefix(string(own), "ERR "))
	case errors.Is(err, command.ErrTimeUp):
		err = errTooLong
	}
	return resp.Reply{}, err
}

// SizeOfReplies returns the approximate encoded size of replies, in bytes.
func SizeOfReplies(replies []resp.Reply) (size int) {
	const overhead = 16
	for i := range replies {
		size += overhead + len(replies[i].Text) + SizeOfReplies(replies[i].Elements)
	}
	return size
}

// Try is like Evaluate, for use where the client's permissions are unknown. It undoes its changes,
// and tells the sending member to run the commands itself (outcome Returned), if they need:
//   - rights beyond those that the sender has checked: read, write and script in database db,
//   - a key outside the draft's keysets,
//   - too much time or memory, or more than replyBytesMax for their replies.
func (d *Draft) Try(db int, s *Step, replyBytesMax int) Result {
	const checked = command.ReadRight | command.WriteRight | command.ScriptRight
	x := d.Execution(db)
	needsMore := false
	x.Patience = scriptTimeLimit >> (2 * min(d.slowScripts, slowScriptsMax))
	d.blocker = nil
	x.List = func([]string) (resp.Reply, error) { return resp.Reply{}, errOutOfReach }
	x.Allowed = func(in int, need command.Rights, _ string) bool {
		isUnchecked := in != db || need&^checked != 0
		refusesScript := d.slowScripts >= slowScriptsMax && need&command.ScriptRight != 0
		needsMore = needsMore || isUnchecked || refusesScript
		return !needsMore
	}
	result, err := d.Evaluate(s, replyBytesMax, x.Run)
	if err == nil && !needsMore && d.growth <= heldBytesMax {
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
