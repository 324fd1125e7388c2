package script

import (
	"context"
	"fmt"
	"sync"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

// An Engine runs scripts. It is safe for concurrent use.
type Engine struct {
	limits       Limits
	errTime      error
	cache        scriptCache
	interpreters sync.Pool
	shared       *memory.Limit
}

// NewEngine returns an engine that applies limits to each script, and the shared memory limit to
// all running scripts together.
func NewEngine(limits Limits, shared *memory.Limit) *Engine {
	return &Engine{
		limits:       limits,
		shared:       shared,
		errTime:      errLimit(limits.Time.String() + " of time"),
		interpreters: sync.Pool{New: func() any { return newInterpreter() }},
	}
}

// Check returns a [command.Refusal] or a [command.OwnRefusal] if a script can't be compiled.
func (e *Engine) Check(source string) error {
	_, err := e.load(source)
	return err
}

func (e *Engine) load(source string) (*compiledScript, error) {
	if len(source) > e.limits.SourceBytes {
		return nil, command.OwnRefusal(fmt.Sprintf("ERR the script is longer than the limit of %d bytes",
			e.limits.SourceBytes))
	}
	return e.cache.load(source)
}

// Eval runs a script. It is meant for [command.Execution.Eval].
func (e *Engine) Eval(x *command.Execution, request command.EvalArgs) (resp.Reply, error) {
	code, err := e.load(request.Source)
	if err != nil {
		return resp.Reply{}, err
	}
	if request.ReadOnly && code.hasShebang && !code.noWrites {
		return resp.Error("ERR Can not execute a script with write flag using *_ro command."), nil
	}

	limit, errTime := e.limits.Time, e.errTime
	if 0 < x.Patience && x.Patience < limit {
		limit, errTime = x.Patience, command.ErrSlow
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)

	in, _ := e.interpreters.Get().(*interpreter)
	in.scriptState = scriptState{
		memoryBudget: memoryBudget{limit: e.limits.MemoryBytes, shared: e.shared, measure: in.machine.HeldBytes},
		stopwatch:    startStopwatch(limit, func() { cancel(errTime) }),
		execution:    x,
		draft:        command.BufferedKeyspace{Base: x.Keyspace},
		readOnly:     request.ReadOnly || code.noWrites,
		version:      resp.Version2,
	}
	reply, err := in.transact(ctx, code, request)
	in.stopwatch.pause()
	// The Lua stacks may still reference the script's values, so reuse the interpreter only if the
	// script used little memory.
	in.release()
	if !in.wasLarge {
		in.scriptState = scriptState{}
		e.interpreters.Put(in)
	}
	return reply, err
}
