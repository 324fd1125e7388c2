package redis

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/base/glob"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/request"
)

// A subscriptionKind distinguishes SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE subscriptions.
type subscriptionKind int

const (
	channels subscriptionKind = iota
	patterns
	shardChannels
	subscriptionKinds
)

var (
	kindOf = [subscriptionKinds]request.ChannelKind{request.Channel, request.ChannelPattern, request.ShardChannel}
	// prefixOf holds the command name prefix for each kind of subscription, such as the "p" in
	// "psubscribe".
	prefixOf = [subscriptionKinds]string{"", "p", "s"}
)

var pubsubCommands = subcommands{
	"channels":      {0, 1, channels.list},
	"shardchannels": {0, 1, shardChannels.list},
	"numsub":        {0, argumentsMax, channels.count},
	"shardnumsub":   {0, argumentsMax, shardChannels.count},
	"numpat":        {run: countPatterns},
}

// answerPubsub implements PUBSUB. Like Redis, it returns a special error if CHANNELS or
// SHARDCHANNELS is given more than one pattern.
func answerPubsub(c *conn, args []string) resp.Reply {
	if name := strings.ToLower(args[1]); len(args) > 3 && (name == "channels" || name == "shardchannels") {
		return resp.Errorf("ERR unknown subcommand or wrong number of arguments for '%s'. Try PUBSUB HELP.", args[1])
	}
	return pubsubCommands.answer(c, args)
}

// onlyListens reports whether the connection is in RESP2's subscriber mode. Only a few commands are
// allowed there, because the client can't distinguish replies from messages.
func (c *conn) onlyListens() bool {
	return c.subscriptions != nil && c.profile.version == resp.Version2
}

func (f subscriptionKind) publish(c *conn, args []string) resp.Reply {
	if c.batch.isBroken() {
		return c.batch.refusal
	}
	if args[1] == "" {
		return resp.Integer(0) // ringd allows no empty channel name, so there are no subscribers
	}
	var receivers int
	var err error
	c.retryWhileBusy(func(time.Duration) bool {
		receivers, err = c.session.PublishOn(c.server.ctx, args[1], args[2], f == shardChannels, &c.published)
		return isBusy(err)
	})
	if err != nil {
		c.session.CountPublishFailure(err)
		return request.RedisFailure(err)
	}
	return resp.Integer(receivers)
}

// subscribe adds subscriptions, and confirms them to the client once the other members know of
// them.
func (f subscriptionKind) subscribe(c *conn, args []string) {
	c.changeSubscriptions(func(s *subscriptions) {
		if err := s.addLocked(f, args[1:]); err != nil {
			c.reply(request.RedisFailure(err))
			return
		}
		for _, name := range args[1:] {
			s.names[f][name] = true
			f.confirm(c, "subscribe", resp.Bulk(name))
		}
	})
}

func (f subscriptionKind) unsubscribe(c *conn, args []string) {
	c.changeSubscriptions(func(s *subscriptions) {
		names := args[1:]
		if len(names) == 0 {
			names = slices.Sorted(maps.Keys(s.names[f]))
		}
		if len(names) == 0 {
			f.confirm(c, "unsubscribe", resp.Null())
		}
		s.removeLocked(f, names)
		for _, name := range names {
			delete(s.names[f], name)
			f.confirm(c, "unsubscribe", resp.Bulk(name))
		}
	})
}

// confirm sends the reply to one subscribe or unsubscribe, with the client's current number of
// subscriptions. Shard channels are counted separately.
func (f subscriptionKind) confirm(c *conn, verb string, name resp.Reply) {
	c.change(func(p *clientProfile) { p.subscribed[f] = len(c.subscriptions.names[f]) })
	count := c.profile.subscribed[channels] + c.profile.subscribed[patterns]
	if f == shardChannels {
		count = c.profile.subscribed[shardChannels]
	}
	c.reply(resp.Push(resp.Bulk(prefixOf[f]+verb), name, resp.Integer(count)))
}

func (f subscriptionKind) list(c *conn, args []string) resp.Reply {
	names, err := c.session.Channels(c.server.ctx, kindOf[f])
	if err != nil {
		return request.RedisFailure(err)
	}
	var budget glob.Budget
	names = slices.DeleteFunc(names, func(name string) bool { return len(args) > 0 && !budget.Match(args[0], name) })
	if budget.IsSpent() {
		return command.ErrPattern.Reply()
	}
	return resp.Bulks(names)
}

func (f subscriptionKind) count(c *conn, names []string) resp.Reply {
	var counts []resp.Reply
	for _, name := range names {
		n, err := c.session.Subscribers(c.server.ctx, kindOf[f], name)
		if err != nil {
			return request.RedisFailure(err)
		}
		counts = append(counts, resp.Bulk(name), resp.Integer(n))
	}
	return resp.Array(counts...)
}

func countPatterns(c *conn, _ []string) resp.Reply {
	all := patterns.list(c, nil)
	if all.IsError() {
		return all
	}
	return resp.Integer(len(all.Elements))
}
