package command

import "github.com/ringd/ringd/internal/format/resp"

var memoryCommands = subcommands{
	"usage": {-3, "key [SAMPLES count]", memoryUsage},

	"doctor": {arity: 2}, "malloc-stats": {arity: 2}, "purge": {arity: 2}, "stats": {arity: 2},
}

// memoryUsage implements MEMORY USAGE: it replies with the size of the key's name and value. The
// SAMPLES option is validated but ignored.
func memoryUsage(c *call) resp.Reply {
	for i := 3; c.has(i); i += 2 {
		if c.word(i) != "samples" || !c.has(i+1) {
			return c.fail(ErrSyntax)
		}
		c.notNegative(i+1, ErrSyntax)
	}
	if entry := c.entry(c.key(2)); entry.exists() {
		return resp.Integer(len(c.args[2]) + entry.Value.Size())
	}
	return resp.Null()
}
