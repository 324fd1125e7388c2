package command

import (
	"maps"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/format/resp"
)

// subcommands holds the subcommands of a command such as XGROUP, by name. Each takes a Redis key as
// its first argument. HELP is generated, and needs no entry.
type subcommands map[string]subcommand

type subcommand struct {
	arity    int // as Spec.Arity
	usage    string
	function commandFunc // nil if ringd does not support it
}

// having sets the command's subcommands and returns r.
func (r *Spec) having(all subcommands) *Spec {
	r.subcommands = all
	return r.with(Container)
}

// Subcommand reports whether Redis knows the request's subcommand, and whether the number of
// arguments is valid for it. Both results are true if the command has no subcommands, or if the
// front end handles them.
func (r *Spec) Subcommand(args []string) (isKnown, takes bool) {
	if r.subcommands == nil {
		return true, true
	}
	if lower(args[1]) == "help" {
		return true, len(args) == 2
	}
	sub, isKnown := r.subcommands[lower(args[1])]
	return isKnown, fits(sub.arity, len(args))
}

func runSubcommand(c *call) resp.Reply {
	sub, isKnown := c.row.subcommands[c.word(1)]
	switch {
	case !isKnown:
		return c.row.help()
	case sub.function == nil:
		return c.fail(OwnRefusal("ERR ringd does not support " + strings.ToUpper(c.row.Name+" "+c.word(1))))
	}
	return sub.function(c)
}

func (r *Spec) help() resp.Reply {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(r.subcommands)) {
		if sub := r.subcommands[name]; sub.function != nil {
			lines = append(lines, strings.ToUpper(r.Name+" "+name)+" "+sub.usage)
		}
	}
	return arrayOf(lines, resp.Status)
}

func (c *call) requireSubcommandSyntax(condition bool) {
	if !condition {
		c.fail(refusalf("ERR unknown subcommand or wrong number of arguments for '%s'. Try %s HELP.",
			c.args[1], strings.ToUpper(c.row.Name)))
	}
}
