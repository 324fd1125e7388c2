package redis

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/redis/command"
)

// masterNames are listed for clients that look for their name in a list. A client that asks for a name may use any.
var masterNames = []string{"ringd", "mymaster"}

// sentinelCommands name this member as the master, because any member serves any key.
var sentinelCommands = subcommands{
	"get-master-addr-by-name": {1, 1, (*conn).masterAddress},
	"master":                  {1, 1, (*conn).master},
	"masters":                 {run: (*conn).masters},
	"sentinels":               {1, 1, (*conn).otherSentinels},
	"replicas":                {1, 1, always(resp.Array())},
	"slaves":                  {1, 1, always(resp.Array())},
	"myid":                    {run: func(c *conn, _ []string) resp.Reply { return resp.Bulk(c.server.config.Describe().ID) }},

	"ckquorum": {}, "config": {}, "failover": {}, "flushconfig": {}, "monitor": {}, "remove": {}, "reset": {}, "set": {},
}

// sentinel answers a command at the Sentinel port that has no handler there.
func (c *conn) sentinel(args []string) resp.Reply {
	switch refusal, ok := c.logIn(); {
	case !ok:
		return refusal
	case !strings.EqualFold(args[0], "sentinel"):
		return resp.Errorf("ERR unknown command '%.128s': this is the port of Sentinel, and the data is at %s", args[0], c.server.config.Describe().Address)
	case len(args) == 1:
		return command.WrongArity("sentinel")
	case c.server.config.Ready() != nil:
		// After most other errors, redis-py would not ask the next member.
		c.end()
		return resp.Error("LOADING the member is starting, stopping or cut off: ask another one")
	}
	return sentinelCommands.answer(c, args)
}

func (c *conn) masterAddress([]string) resp.Reply {
	host, port, _ := net.SplitHostPort(c.server.config.Describe().Address)
	return resp.Bulks([]string{host, port})
}

func (c *conn) master(args []string) resp.Reply {
	m := c.server.config.Describe()
	return textMap(append(instance(args[0], m.Address, m.ID, "master"), "role-reported", "master", "num-slaves", "0",
		"num-other-sentinels", strconv.Itoa(len(c.server.config.Sentinels())), "quorum", "1")...)
}

func (c *conn) masters([]string) resp.Reply {
	var all []resp.Reply
	for _, name := range masterNames {
		all = append(all, c.master([]string{name}))
	}
	return resp.Array(all...)
}

func (c *conn) otherSentinels([]string) resp.Reply {
	var all []resp.Reply
	addresses := c.server.config.Sentinels()
	for _, id := range slices.Sorted(maps.Keys(addresses)) {
		all = append(all, textMap(instance(id, addresses[id], id, "sentinel")...))
	}
	return resp.Array(all...)
}

// instance returns the fields that Sentinel tells of every server.
func instance(name, address, id, flags string) []string {
	host, port, _ := net.SplitHostPort(address)
	return []string{"name", name, "ip", host, "port", port, "runid", id, "flags", flags}
}
