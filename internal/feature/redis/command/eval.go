package command

import "github.com/ringd/ringd/internal/format/resp"

// EvalArgs holds the arguments of EVAL or EVAL_RO.
type EvalArgs struct {
	Source     string
	Keys, Args []string
	ReadOnly   bool
}

func (c *call) script() EvalArgs {
	count, rest := c.integer(2), c.args[3:]
	c.require(count <= int64(len(rest)), errTooFewKeys)
	c.require(count >= 0, "ERR Number of keys can't be negative")
	if c.failed() {
		return EvalArgs{}
	}
	return EvalArgs{Source: c.args[1], Keys: rest[:count], Args: rest[count:], ReadOnly: !c.row.Is(Write)}
}

func eval(c *call) resp.Reply {
	script := c.script()
	c.require(c.Eval != nil, "ERR scripts are not available here")
	if c.repliesBytes >= repliesBytesMax {
		c.fail(errReplySize)
	}
	if c.failed() {
		return resp.Reply{}
	}
	reply, err := c.Eval(c.Execution, script)
	c.fail(err)
	return reply
}

// digestLength is the length of a SHA-1 in hexadecimal digits.
const digestLength = 40

// evalUnknown implements EVALSHA for an unknown digest. If the digest is known, the caller rewrites
// the command to EVAL instead.
func evalUnknown(c *call) resp.Reply {
	if len(c.args[1]) == digestLength {
		c.script()
	}
	return c.fail(ErrNoScript)
}
