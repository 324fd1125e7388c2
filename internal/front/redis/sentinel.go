package redis

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/base/glob"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

// masterNames are the names that SENTINEL MASTERS lists. A client that asks for a master by name
// may use any name.
var masterNames = []string{"ringd", "mymaster"}

// switchChannel is where Sentinel announces a new master.
const switchChannel = "+switch-master"

// isName reports whether text is a valid master name. Spaces are forbidden, because they would let
// a client inject fields into the +switch-master messages that other clients receive.
func isName(text string) bool {
	const bytesMax = 256
	return text != "" && len(text) <= bytesMax && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' })
}

// A masterQuery records the master name that a Sentinel client last asked for, and the list of
// master candidates at that time. It is zero before the first query.
type masterQuery struct {
	name string
	view *candidateView
}

// sentinelCommands holds the subcommands of SENTINEL. They report one member as the master,
// although any member can serve any key.
var sentinelCommands = subcommands{
	"get-master-addr-by-name": {1, 1, (*conn).masterAddress},
	"master":                  {1, 1, (*conn).master},
	"masters":                 {run: (*conn).masters},
	"sentinels":               {1, 1, (*conn).otherSentinels},
	"replicas":                {1, 1, always(resp.Array())},
	"slaves":                  {1, 1, always(resp.Array())},
	"myid": {
		run: func(c *conn, _ []string) resp.Reply { return resp.Bulk(c.server.config.Describe().ID) },
	},

	"ckquorum":    {},
	"config":      {},
	"failover":    {},
	"flushconfig": {},
	"monitor":     {},
	"remove":      {},
	"reset":       {},
	"set":         {},
}

// sentinel handles the SENTINEL command, and rejects commands that the Sentinel port does not
// support.
func (c *conn) sentinel(args []string) resp.Reply {
	switch refusal, ok := c.logIn(); {
	case !ok:
		return refusal
	case !strings.EqualFold(args[0], "sentinel"):
		return resp.Errorf("ERR unknown command '%.128s': this is the port of Sentinel, and the data is at %s",
			args[0], c.server.config.Describe().Address)
	case len(args) == 1:
		return command.WrongArity("sentinel")
	case len(args) > 2 && !isName(args[2]):
		return resp.Error("ERR No such master with that name")
	case !c.server.masters.refresh():
		// Reply with LOADING, one of the few errors after which redis-py tries the next Sentinel.
		c.end()
		return resp.Error("LOADING the member is starting, stopping or cut off: ask another one")
	}
	return sentinelCommands.answer(c, args)
}

// askFor returns the current master, and records name so that failovers are announced under it. The
// name is recorded for the whole server, because some clients subscribe on a separate connection.
func (c *conn) askFor(name string) MasterCandidate {
	c.masterQuery = masterQuery{name, c.server.masters.latest()}
	c.server.masters.recordName(name)
	return c.masterQuery.view.master()
}

func (c *conn) masterAddress(args []string) resp.Reply {
	host, port, _ := net.SplitHostPort(c.askFor(args[0]).Address)
	return resp.Bulks([]string{host, port})
}

func (c *conn) master(args []string) resp.Reply {
	m := c.askFor(args[0])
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

// instance returns the fields that Sentinel reports for every server.
func instance(name, address, id, flags string) []string {
	host, port, _ := net.SplitHostPort(address)
	return []string{"name", name, "ip", host, "port", port, "runid", id, "flags", flags}
}

// announce sends a +switch-master event to the subscriber whenever the master changes, starting
// from the given view.
//
// If the subscriber has asked for the master on this connection (askedFor), it also gets the event
// when only the other candidates change. This is for Jedis, which asks once and then relies on
// events. Another Sentinel may have sent it to a different master meanwhile, and the extra event
// corrects that.
func (s *subscriptions) announce(known *candidateView, askedFor string) {
	masters := &s.conn.server.masters
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-known.outdated:
		}
		before := known.master()
		known = masters.latest()
		var names []string
		if before != known.master() && before != (MasterCandidate{}) {
			names = masters.names()
		}
		if askedFor != "" && !slices.Contains(names, askedFor) {
			names = append(names, askedFor)
		}
		oldHost, oldPort, _ := net.SplitHostPort(before.Address)
		newHost, newPort, _ := net.SplitHostPort(known.master().Address)
		for _, name := range names {
			s.sendEvent(switchChannel, strings.Join([]string{name, oldHost, oldPort, newHost, newPort}, " "))
		}
		s.conn.out.drain()
	}
}

func (s *subscriptions) sendEvent(channel, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.names[channels][channel] {
		s.conn.out.add(resp.Push(resp.Bulk("message"), resp.Bulk(channel), resp.Bulk(text)))
	}
	for pattern := range s.names[patterns] {
		if glob.Match(pattern, channel) {
			s.conn.out.add(resp.Push(resp.Bulk("pmessage"), resp.Bulk(pattern), resp.Bulk(channel), resp.Bulk(text)))
		}
	}
}
