package script

import (
	"cmp"
	"context"
	"errors"

	lua "github.com/yuin/gopher-lua"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/script/sandbox"
	"github.com/ringd/ringd/internal/format/resp"
)

// An interpreter is a Lua machine with the "redis" library. It runs one script after another.
type interpreter struct {
	machine *sandbox.Machine
	scriptState
}

// scriptState is the state of the script that an interpreter is running.
type scriptState struct {
	memoryBudget
	stopwatch stopwatch
	execution *command.Execution
	draft     command.BufferedKeyspace
	readOnly  bool
	version   resp.Version // the RESP version in which the script sees replies
}

// Random implements [sandbox.Host].
func (r *scriptState) Random() uint64 { return r.execution.Random().Uint64() }

func newInterpreter() *interpreter {
	in := &interpreter{machine: sandbox.NewMachine()}
	in.addRedisLibrary()
	return in
}

// transact runs a script with its writes buffered in in.draft. It then commits them, unless ringd
// aborted the script, for example at a limit.
func (in *interpreter) transact(
	ctx context.Context, code *compiledScript, request command.EvalArgs,
) (resp.Reply, error) {
	x := in.execution
	db := x.DB
	messages := x.Messages
	isTimeUp := x.IsTimeUp
	x.Keyspace = &in.draft
	if x.Patience > 0 {
		x.IsTimeUp = func() bool { return ctx.Err() != nil }
	}
	reply, err := in.evaluate(ctx, code, request)
	x.Keyspace = in.draft.Base
	x.DB = db
	x.IsTimeUp = isTimeUp
	if errors.Is(err, command.ErrTimeUp) {
		err = cmp.Or(context.Cause(ctx), err)
	} else if reply.IsError() {
		err = asOwn(reply.Text)
	}
	if err == nil {
		err = in.draft.Commit()
	}
	if err != nil {
		x.Messages = messages
	}
	return reply, err
}

func (in *interpreter) evaluate(
	ctx context.Context, code *compiledScript, request command.EvalArgs,
) (resp.Reply, error) {
	if err := cmp.Or(in.defineList("KEYS", request.Keys), in.defineList("ARGV", request.Args)); err != nil {
		return resp.Reply{}, err
	}
	result, err := in.machine.Run(ctx, code.program, &in.scriptState)
	if failure, ok := errors.AsType[*sandbox.Failure](err); ok {
		return resp.Errorf("%s script: %s, on @%s:%d.",
			failureText(failure), code.digest, sandbox.ProgramName, failure.Line), nil
	}
	if err != nil {
		return resp.Reply{}, err
	}
	return in.toReply(ctx, result, 1)
}

func (in *interpreter) defineList(name string, texts []string) error {
	list := in.machine.NewTable(len(texts), 0)
	in.machine.Define(name, list)
	for _, text := range texts {
		if err := in.Allocate(sandbox.EntryBytes + len(text)); err != nil {
			return err
		}
		list.Append(lua.LString(text))
	}
	return nil
}

func failureText(failure *sandbox.Failure) string {
	table, ok := failure.Value.(*lua.LTable)
	if !ok {
		return "ERR " + failure.Error()
	}
	if text, ok := sandbox.ToText(table.RawGetString("err")); ok {
		return text
	}
	return "ERR unknown error"
}
