package command

import (
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// unlimitedSupply is the result of Execution.Supply when every client blocked on a stream can be
// served.
const unlimitedSupply = 1 << 30

// waitForEntries reads the arguments of XREAD and XREADGROUP.
func waitForEntries(c *call) BlockingRequest {
	r := c.streamRead()
	if !r.blocks {
		return BlockingRequest{}
	}
	w := c.waitFor(value.TypeStream, r.first, r.first+r.keys, timeoutOf(r.timeout))
	for i := range w.Wants {
		want, at := &w.Wants[i], r.first+r.keys+i
		switch isNewest := c.args[at] == r.newest(); {
		case r.byGroup && !isNewest && c.streamID(at) != value.MaxStreamID:
			return BlockingRequest{} // reading a consumer's pending entries never blocks, even if there are none
		case r.byGroup:
			want.IsByGroup, want.Group = true, r.group
		case isNewest:
			w.Questions = append(w.Questions, []string{"xinfo", "stream", want.Name})
			w.open = append(w.open, at)
		default:
			want.After = c.streamID(at)
		}
	}
	return w
}

// Pin returns a copy of args with each "$" replaced by the last id of its stream. It takes these
// ids from the replies to the XINFO commands in w.Questions.
func (w *BlockingRequest) Pin(args []string, replies []resp.Reply) []string {
	args = slices.Clone(args)
	for i, at := range w.open {
		args[at] = "0" // used if XINFO failed: the key is missing, or has a type that XREAD rejects anyway
		for property := range slices.Chunk(replies[i].Elements, 2) {
			if property[0].Text == "last-generated-id" {
				args[at] = property[1].Text
			}
		}
	}
	return args
}

func (c *call) streamSupply(w WaitCondition) int {
	s, _ := c.entry(w.Key).Value.(value.Stream)
	if !w.IsByGroup {
		return unlimitedSupply * min(s.After(w.After).Len(), 1)
	}
	if g, found := s.Group(w.Group); found {
		return s.After(g.Last).Len()
	}
	return unlimitedSupply // the consumer group is missing: wake all waiters, so that they get the error
}
