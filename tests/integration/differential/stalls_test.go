package differential

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/format/resp"
)

// stallsMax is how often a test may begin anew. More time-outs than that point at ringd, and not at a busy machine.
const stallsMax = 3

// isTimeout reports whether a reply says that a member has run out of time, as it does if the machine stalls.
func isTimeout(r resp.Reply) bool {
	if !r.IsError() {
		return slices.ContainsFunc(r.Elements, isTimeout)
	}
	return strings.HasPrefix(r.Text, "UNAVAILABLE") || strings.HasPrefix(r.Text, "UNKNOWN") || strings.HasSuffix(r.Text, " of time")
}

// reset removes all that the generated commands leave in a server and its connection.
var reset = [][]string{{"UNWATCH"}, {"SELECT", "0"}, {"CLIENT", "SETNAME", ""}, {"FLUSHALL"}, {"SCRIPT", "FLUSH"}}

// send returns the replies of both servers. After a time-out their data may differ, so send empties both, and sends the
// commands again.
func (p pair) send(commands [][]string) (got, want []resp.Reply) {
	p.t.Helper()
	for {
		got, want = p.ringd.Pipeline(commands), p.redis.Pipeline(commands)
		i := slices.IndexFunc(got, isTimeout)
		if i < 0 {
			return got, want
		}
		p.beginAnew(commands[i], got[i])
	}
}

// beginAnew empties both servers after a command has timed out.
func (p pair) beginAnew(command []string, reply resp.Reply) {
	p.t.Helper()
	p.t.Logf("beginning anew, because %q got %v", command, reply)
	if *p.stalls++; *p.stalls > stallsMax {
		p.t.Fatal("too many time-outs")
	}
	p.send(reset)
}
