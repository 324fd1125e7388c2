package redis

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

const (
	// labelBytesMax bounds the names that a client gives itself and its library.
	labelBytesMax = 1024
	clientNames   = "Client names"
)

// clientProfile holds the settings that a client has chosen for its connection.
type clientProfile struct {
	user, name, library, libraryVersion string

	db      int
	version resp.Version
	// subscribed counts the subscriptions of each kind.
	subscribed [subscriptionKinds]int
}

func (c *conn) change(apply func(*clientProfile)) {
	c.profile.Lock()
	defer c.profile.Unlock()
	apply(&c.profile.clientProfile)
}

func (c *conn) setVersion(v resp.Version) {
	c.change(func(p *clientProfile) { p.version = v })
	c.out.setVersion(v)
}

// runWithoutKeys executes a command that accesses no keys, such as ECHO or SELECT.
func (c *conn) runWithoutKeys(args []string) resp.Reply {
	x := command.Execution{DB: c.profile.db, Now: clock.Now()}
	reply, _ := x.Run(args) // Run returns no error for commands that access no keys
	c.change(func(p *clientProfile) { p.db = x.DB })
	return reply
}

func (c *conn) ping(args []string) resp.Reply {
	if c.onlyListens() && len(args) <= 2 {
		return resp.Array(resp.Bulk("pong"), resp.Bulk(strings.Join(args[1:], "")))
	}
	return c.runWithoutKeys(args)
}

var clientCommands = subcommands{
	"id": {run: func(c *conn, _ []string) resp.Reply { return resp.Integer(c.id) }},
	"info": {
		run: func(c *conn, _ []string) resp.Reply { return resp.Verbatim(c.describe(c.profile.clientProfile)) },
	},
	"list":     {0, argumentsMax, (*conn).listClients},
	"getname":  {run: (*conn).getName},
	"setname":  {1, 1, (*conn).setName},
	"setinfo":  {2, 2, (*conn).setInfo},
	"unblock":  {1, 2, (*conn).unblock},
	"getredir": {run: always(resp.Integer(-1))},
	"no-evict": {1, 1, onOrOff},
	"no-touch": {1, 1, onOrOff},

	"caching": {}, "kill": {}, "pause": {}, "reply": {}, "tracking": {}, "trackinginfo": {}, "unpause": {},
}

// onOrOff accepts CLIENT NO-EVICT and NO-TOUCH. They have no effect, because ringd never evicts
// keys.
func onOrOff(_ *conn, args []string) resp.Reply {
	if strings.EqualFold(args[0], "on") || strings.EqualFold(args[0], "off") {
		return resp.OK()
	}
	return syntaxError
}

func (c *conn) getName([]string) resp.Reply {
	if c.profile.name == "" {
		return resp.Null()
	}
	return resp.Bulk(c.profile.name)
}

func (c *conn) setName(args []string) resp.Reply {
	return c.setLabel(&c.profile.name, clientNames, args[0])
}

func (c *conn) setInfo(args []string) resp.Reply {
	switch strings.ToLower(args[0]) {
	case "lib-name":
		return c.setLabel(&c.profile.library, args[0], args[1])
	case "lib-ver":
		return c.setLabel(&c.profile.libraryVersion, args[0], args[1])
	}
	return resp.Errorf("ERR Unrecognized option '%.128s'", args[0])
}

func (c *conn) setLabel(field *string, what, label string) resp.Reply {
	reply, ok := checkLabel(what, label)
	if ok {
		c.change(func(*clientProfile) { *field = label })
	}
	return reply
}

// checkLabel validates a client or library name. It rejects overlong names, and characters that
// could inject fields into the output of CLIENT LIST.
func checkLabel(what, label string) (refusal resp.Reply, ok bool) {
	switch {
	case strings.ContainsFunc(label, func(r rune) bool { return r < '!' || r > '~' }):
		return resp.Errorf("ERR %s cannot contain spaces, newlines or special characters.", what), false
	case len(label) > labelBytesMax:
		return resp.Errorf("ERR %s cannot be longer than %d bytes.", what, labelBytesMax), false
	}
	return resp.OK(), true
}

// listClients implements CLIENT LIST. It shows only the connections that have the same user and
// port as c.
func (c *conn) listClients(args []string) resp.Reply {
	var kind string
	var ids []string
	switch {
	case len(args) == 2 && strings.EqualFold(args[0], "type"):
		kind = strings.ToLower(args[1])
		if !slices.Contains([]string{"normal", "pubsub", "master", "replica", "slave"}, kind) {
			return resp.Errorf("ERR Unknown client type '%.128s'", args[1])
		}
	case len(args) >= 2 && strings.EqualFold(args[0], "id"):
		ids = slices.Sorted(slices.Values(args[1:]))
	case len(args) > 0:
		return syntaxError
	}
	all := c.server.conns()
	slices.SortFunc(all, func(a, b *conn) int { return cmp.Compare(a.id, b.id) })
	var lines strings.Builder
	for _, other := range all {
		other.profile.Lock()
		p := other.profile.clientProfile
		other.profile.Unlock()
		_, isNamed := slices.BinarySearch(ids, strconv.FormatInt(other.id, 10))
		if p.user == c.profile.user && other.mode == c.mode && (kind == "" || kind == p.kind()) &&
			(ids == nil || isNamed) {
			lines.WriteString(other.describe(p))
		}
	}
	return resp.Verbatim(lines.String())
}

func (p clientProfile) kind() string {
	if p.subscribed == [subscriptionKinds]int{} {
		return "normal"
	}
	return "pubsub"
}

// describe returns the connection's line in CLIENT LIST. It includes dummy values for fields that
// client libraries require but ringd does not track.
func (c *conn) describe(p clientProfile) string {
	flags := strings.ToUpper(p.kind()[:1])
	if c.blockState.isBlocked.Load() {
		flags = strings.TrimPrefix(flags+"b", "N")
	}
	return fmt.Sprintf("id=%d addr=%v laddr=%v fd=0 name=%s age=%d idle=0 flags=%s db=%d sub=%d psub=%d ssub=%d "+
		"multi=-1 qbuf=0 qbuf-free=0 argv-mem=0 obl=0 oll=0 omem=0 tot-mem=0 user=%s resp=%d lib-name=%s lib-ver=%s\n",
		c.id, c.raw.RemoteAddr(), c.raw.LocalAddr(), p.name, int(clock.Now().Sub(c.began).Seconds()), flags, p.db,
		p.subscribed[channels], p.subscribed[patterns], p.subscribed[shardChannels], p.user,
		p.version, p.library, p.libraryVersion)
}
