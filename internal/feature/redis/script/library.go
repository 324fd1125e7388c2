package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/script/sandbox"
	"github.com/ringd/ringd/internal/format/resp"
)

// logWarning is the highest level that redis.log accepts. replicateAll is the union of all
// redis.set_repl flags.
const (
	logWarning   = 3
	replicateAll = 3
)

var constants = []struct {
	name  string
	value lua.LNumber
}{
	{"LOG_DEBUG", 0},
	{"LOG_VERBOSE", 1},
	{"LOG_NOTICE", 2},
	{"LOG_WARNING", logWarning},
	{"REPL_NONE", 0},
	{"REPL_AOF", 1},
	{"REPL_SLAVE", 2},
	{"REPL_REPLICA", 2},
	{"REPL_ALL", replicateAll},
	{"REDIS_VERSION_NUM", 0x07_02_04},
}

func (in *interpreter) addRedisLibrary() {
	library := in.machine.AddLibrary("redis", sandbox.Functions{
		"call":          in.call,
		"pcall":         in.pcall,
		"acl_check_cmd": in.mayCall,
		"setresp":       in.setVersion,
		"error_reply":   errorReply,
		"status_reply":  statusReply,
		"sha1hex":       digestText,
		"log":           discardLog,
		"set_repl":      setReplication,

		// These stubs behave as in Redis 7 when no Lua debugger is attached.
		"replicate_commands": func(c sandbox.Call) int { return c.Return(lua.LTrue) },
		"breakpoint":         func(c sandbox.Call) int { return c.Return(lua.LFalse) },
		"debug":              func(sandbox.Call) int { return 0 },
	})
	library.RawSetString("REDIS_VERSION", lua.LString("7.2.4"))
	for _, constant := range constants {
		library.RawSetString(constant.name, constant.value)
	}
}

// require raises an error unless a condition holds.
func require(c sandbox.Call, condition bool, otherwise command.Refusal) {
	if !condition {
		c.Raise(tagged(c, "err", lua.LString(otherwise)))
	}
}

func (in *interpreter) setVersion(c sandbox.Call) int {
	require(c, c.GetTop() == 1, "ERR redis.setresp() requires one argument.")
	version, _ := sandbox.ToNumber(c.Get(1))
	require(c, version == 2 || version == 3, "ERR RESP version must be 2 or 3.")
	in.version = resp.Version(version)
	return 0
}

const wrongArguments lua.LString = "ERR wrong number or type of arguments"

func statusReply(c sandbox.Call) int {
	if c.GetTop() != 1 || c.Get(1).Type() != lua.LTString {
		return c.Return(tagged(c, "err", wrongArguments))
	}
	return c.Return(tagged(c, "ok", c.Get(1)))
}

// errorReply implements redis.error_reply. If the text has several words, the first is the error
// code.
func errorReply(c sandbox.Call) int {
	if c.GetTop() != 1 || c.Get(1).Type() != lua.LTString {
		return c.Return(tagged(c, "err", wrongArguments))
	}
	c.Allocate(len(c.ToString(1)))
	code, message, found := strings.Cut(strings.TrimPrefix(c.ToString(1), "-"), " ")
	if !found {
		code, message = "ERR", code
	}
	return c.Return(tagged(c, "err", lua.LString(code+" "+strings.Trim(message, "\r\n"))))
}

func digestText(c sandbox.Call) int {
	require(c, c.GetTop() == 1, "ERR wrong number of arguments")
	text, _ := sandbox.ToText(c.Get(1))
	return c.Return(lua.LString(Digest(text)))
}

// discardLog implements redis.log, but only validates its arguments. A script may be executed
// several times on different members before it takes effect, so its log output would be misleading.
func discardLog(c sandbox.Call) int {
	require(c, c.GetTop() >= 2, "ERR redis.log() requires two arguments or more.")
	level, ok := sandbox.ToNumber(c.Get(1))
	require(c, ok, "ERR First argument must be a number (log level).")
	require(c, 0 <= level && level <= logWarning, "ERR Invalid debug level.")
	return 0
}

// setReplication implements redis.set_repl. It only checks its argument, because ringd replicates every write.
func setReplication(c sandbox.Call) int {
	require(c, c.GetTop() == 1, "ERR redis.set_repl() requires one argument.")
	flags, _ := sandbox.ToNumber(c.Get(1))
	require(c, 0 <= flags && flags <= replicateAll,
		"ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	return 0
}
