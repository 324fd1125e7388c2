package store

import (
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/format/resp"
)

// A callOutput holds what the commands of one call have produced in a transaction, until its commit.
type callOutput struct {
	result   keyset.Result
	messages []command.Message
	// publisherOf maps the index of a message to the index of its PUBLISH command, whose reply is the
	// number of receivers.
	publisherOf map[int]int
}

// evaluate executes the call's commands on a draft, with the grants of its caller. x is an execution of
// that draft, and run passes a command to x.
func (p *activeCall) evaluate(
	draft *keyset.Draft, x *command.Execution, replyBytesMax int, run func(args []string) (resp.Reply, error),
) (e callOutput, err error) {
	x.Allowed = p.caller.Allowed
	x.User = p.caller.User()
	e.publisherOf = make(map[int]int)
	index := 0
	e.result, err = draft.Evaluate(&p.step, replyBytesMax, func(args []string) (resp.Reply, error) {
		next := len(x.Messages)
		reply, err := run(args)
		if row, _ := command.Find(args); len(x.Messages) > next && !row.Is(command.Scripted) {
			e.publisherOf[next] = index
		}
		index++
		return reply, err
	})
	e.messages = x.Messages
	return e, err
}

// publish sends the messages of a committed execution, and returns its result.
func (e callOutput) publish(caller Caller) keyset.Result {
	for i, m := range e.messages {
		receivers := caller.Publish(m)
		if publisher, ok := e.publisherOf[i]; ok {
			e.result.Replies[publisher] = resp.Integer(receivers)
		}
	}
	return e.result
}
