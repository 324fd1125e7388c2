package script

import (
	"cmp"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/script/sandbox"
	"github.com/ringd/ringd/internal/format/resp"
)

// call implements redis.call. If the command fails, it raises a Lua error.
func (in *interpreter) call(c sandbox.Call) int {
	reply := in.execute(c)
	if reply.IsError() {
		return c.Raise(in.toLua(c, reply))
	}
	return c.Return(in.toLua(c, reply))
}

// pcall implements redis.pcall. If the command fails, it returns the error as a value.
func (in *interpreter) pcall(c sandbox.Call) int { return c.Return(in.toLua(c, in.execute(c))) }

func (in *interpreter) execute(c sandbox.Call) resp.Reply {
	args, refusal := commandArguments(c)
	if refusal != "" {
		return refusal.Reply()
	}
	row := command.Named(args[0])
	if refusal := in.check(row, args); refusal != "" {
		return refusal.Reply()
	}
	reply, err := in.runCommand(row, args)
	c.Abort(err)
	if reason, denied := strings.CutPrefix(reply.Text, "NOPERM "); denied && reply.IsError() {
		return resp.Error("ERR ACL failure in script: " + reason)
	}
	return reply
}

// runCommand executes a command, and counts the memory of its effects.
//
// A command may wait for pages or a listing, so the script's time limit is paused while it runs. The
// execution's deadline still applies. The limit is not paused if Execution.Patience is set, because
// that field bounds how long the script may delay other clients.
func (r *scriptState) runCommand(row *command.Spec, args []string) (resp.Reply, error) {
	x := r.execution
	if x.Patience == 0 {
		r.stopwatch.pause()
		defer r.stopwatch.resume()
	}
	size, messages := r.draft.Size(), len(x.Messages)
	reply, err := x.RunRow(row, args)
	switch {
	case err != nil:
		return reply, err
	case x.IsTimeUp != nil && x.IsTimeUp():
		return reply, command.ErrTimeUp
	}
	growth := r.draft.Size() - size
	if growth > 0 {
		growth += len(args) * resp.ReplyOverhead // each argument may have been stored as a collection element
	}
	for _, m := range x.Messages[messages:] {
		growth += resp.ReplyOverhead + len(m.Channel) + len(m.Payload)
	}
	return reply, r.keep(growth)
}

func commandArguments(c sandbox.Call) ([]string, command.Refusal) {
	if c.GetTop() == 0 {
		return nil, "ERR Please specify at least one argument for this redis lib call"
	}
	args := make([]string, c.GetTop())
	for i := range args {
		switch v := c.Get(i + 1).(type) {
		case lua.LString:
			args[i] = string(v)
		case lua.LNumber:
			args[i] = "0" // write -0 as "0" too, because commands reject "-0" as an integer
			if v != 0 {
				args[i] = resp.FormatDouble(float64(v))
			}
		default:
			return nil, "ERR Lua redis lib command arguments must be strings or integers"
		}
	}
	return args, ""
}

// check returns an error text if the script may not call the given command, and "" otherwise. row
// is nil for an unknown command.
func (in *interpreter) check(row *command.Spec, args []string) command.Refusal {
	switch {
	case row == nil:
		refusal, _ := command.Unsupported(args[0])
		return cmp.Or(refusal, "ERR Unknown Redis command called from script")
	case !row.Takes(len(args)):
		return "ERR Wrong number of args calling Redis command from script"
	}
	switch isKnown, takes := row.Subcommand(args); {
	case !isKnown:
		return "ERR Unknown Redis command called from script"
	case !takes:
		return "ERR Wrong number of args calling Redis command from script"
	case row.Name == "info", row.Name == "pubsub", row.Place == command.Listing && row.Is(command.Write):
		// FLUSHDB and FLUSHALL are refused because they could not be rolled back if the script is aborted.
		return command.Refusal("ERR This Redis command is not allowed from script: ringd does not support '" +
			row.Name + "' there")
	case !isCallable(row):
		return "ERR This Redis command is not allowed from script"
	case in.readOnly && row.Rights&(command.WriteRight|command.PublishRight) != 0:
		return "ERR Write commands are not allowed from read-only scripts."
	}
	return ""
}

func isCallable(row *command.Spec) bool {
	if row.Place == command.Listing {
		return true
	}
	return row.Executable() && !row.Is(command.Scripted) && row.Name != "unwatch"
}

// mayCall implements redis.acl_check_cmd.
func (in *interpreter) mayCall(c sandbox.Call) int {
	args, refusal := commandArguments(c)
	require(c, refusal == "", refusal)
	row := command.Named(args[0])
	require(c, row != nil, "ERR Invalid command passed to redis.acl_check_cmd()")
	var channel string
	if row.Rights == command.PublishRight && len(args) > 1 {
		channel = args[1]
	}
	x := in.execution
	return c.Return(lua.LBool(row.Rights == 0 || x.Allowed == nil || x.Allowed(x.DB, row.Rights, channel)))
}
