package redis

import (
	"maps"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

// subcommands holds the subcommands of a command such as CLIENT, by their names in lower case.
type subcommands map[string]subcommand

type subcommand struct {
	// These are the minimum and maximum number of arguments after the subcommand's name. Only those
	// arguments are passed to the run function.
	least, most int
	// run is nil for a subcommand that Redis has, and ringd lacks.
	run func(c *conn, args []string) resp.Reply
}

var syntaxError = resp.Error("ERR syntax error")

func (all subcommands) answer(c *conn, args []string) resp.Reply {
	container, name := strings.ToUpper(args[0]), strings.ToLower(args[1])
	switch sub, isKnown := all[name]; {
	case name == "help":
		return all.help(container)
	case !isKnown:
		return command.UnknownSubcommand(args)
	case sub.run == nil:
		return unsupported(container + " " + strings.ToUpper(name))
	case len(args)-2 < sub.least || len(args)-2 > sub.most:
		return command.WrongArity(strings.ToLower(container) + "|" + name)
	default:
		return sub.run(c, args[2:])
	}
}

func (all subcommands) help(container string) resp.Reply {
	lines := []resp.Reply{resp.Status("ringd has these subcommands of " + container + ":")}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if all[name].run != nil {
			lines = append(lines, resp.Status(strings.ToUpper(name)))
		}
	}
	return resp.Array(lines...)
}

func unsupported(what string) resp.Reply { return resp.Error("ERR ringd does not support " + what) }

// always returns a handler with a fixed reply.
func always(r resp.Reply) func(*conn, []string) resp.Reply {
	return func(*conn, []string) resp.Reply { return r }
}

// textMap builds a map reply from alternating keys and values.
func textMap(texts ...string) resp.Reply { return resp.Map(resp.Bulks(texts).Elements...) }
