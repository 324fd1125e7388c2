package command

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// sortedSet returns the sorted set at the key in argument i.
func (c *call) sortedSet(i int) value.SortedSet {
	sorted, _ := load[value.SortedSet](c, i)
	return sorted
}

func membersReply(members []value.ScoredMember, withScores bool) resp.Reply {
	if !withScores {
		return arrayOf(members, func(m value.ScoredMember) resp.Reply { return resp.Bulk(m.Name) })
	}
	elements := make([]resp.Reply, 0, 2*len(members))
	for _, member := range members {
		elements = append(elements, resp.Bulk(member.Name), resp.Double(member.Score))
	}
	return resp.Pairs(elements...)
}

// zaddArgs holds the arguments of ZADD or ZINCRBY.
type zaddArgs struct {
	updateConditions
	increment    bool
	countChanged bool
	members      []value.ScoredMember
}

func (c *call) zaddArgs(increment bool) zaddArgs {
	a := zaddArgs{increment: increment}
	i := 2
	for word := c.word(i); a.add(word) || word == "ch" || word == "incr"; word = c.word(i) {
		a.countChanged = a.countChanged || word == "ch"
		a.increment = a.increment || word == "incr"
		i++
	}
	c.require(c.has(i) && len(c.args[i:])%2 == 0, ErrSyntax)
	c.require(!a.nx || !a.xx, "ERR XX and NX options at the same time are not compatible")
	if (a.gt && a.lt) || (a.nx && a.gt) || (a.nx && a.lt) {
		c.fail(Refusal("ERR GT, LT, and/or NX options at the same time are not compatible"))
	}
	c.require(!a.increment || !c.has(i+2), "ERR INCR option supports a single increment-element pair")
	for ; c.has(i + 1); i += 2 {
		a.members = append(a.members, value.ScoredMember{Name: c.args[i+1], Score: c.double(i, errNotFloat)})
	}
	return a
}

func zadd(c *call) resp.Reply    { return c.addMembers(c.zaddArgs(false)) }
func zincrBy(c *call) resp.Reply { return c.addMembers(c.zaddArgs(true)) }

func (c *call) addMembers(a zaddArgs) resp.Reply {
	old := c.sortedSet(1)
	sorted := old
	changed := 0
	newScore := resp.Null()
	for _, member := range a.members {
		if !c.mayContinue() {
			break
		}
		score, found := sorted.Score(member.Name)
		if !a.admit(found) {
			continue
		}
		if found && a.increment {
			member.Score += score
			c.require(!math.IsNaN(member.Score), "ERR resulting score is not a number (NaN)")
		}
		if found && !a.admitChange(cmp.Compare(member.Score, score)) {
			continue
		}
		newScore = resp.Double(member.Score)
		if !found || member.Score != score {
			sorted = sorted.With(value.ScoredMember{Name: member.Name, Score: storable(member.Score)})
			changed++
		}
	}
	if changed > 0 {
		c.update(1, sorted)
	}
	switch {
	case a.increment:
		return newScore
	case a.countChanged:
		return resp.Integer(changed)
	}
	return resp.Integer(sorted.Len() - old.Len())
}

func zscore(c *call) resp.Reply { return doubleOrNull(c.sortedSet(1).Score(c.args[2])) }

func zmscore(c *call) resp.Reply {
	sorted := c.sortedSet(1)
	return gather(c, slices.Values(c.args[2:]), func(name string) resp.Reply {
		return doubleOrNull(sorted.Score(name))
	})
}

func zrank(from collectionEnd) commandFunc {
	return func(c *call) resp.Reply {
		c.requireArity(!c.has(4))
		withScore := c.has(3)
		c.require(!withScore || c.word(3) == "withscore", ErrSyntax)
		sorted := c.sortedSet(1)
		score, found := sorted.Score(c.args[2])
		rank := resp.Integer(from.position(sorted.Rank(value.ScoredMember{Name: c.args[2], Score: score}),
			sorted.Len()))
		switch {
		case found && withScore:
			return resp.Array(rank, resp.Double(score))
		case found:
			return rank
		case withScore:
			return resp.NullArray()
		}
		return resp.Null()
	}
}

// popMembers removes up to count members from the sorted set at the key in argument i, and replies with them as pairs.
func (c *call) popMembers(i int, from collectionEnd, count int64) resp.Reply {
	old := c.sortedSet(i)
	rest, popped := old, []resp.Reply(nil)
	for n := 0; n < atMost(count, old.Len()) && c.mayContinue(); n++ {
		member := old.At(from.position(n, old.Len()))
		rest = rest.Without(member.Name)
		popped = append(popped, c.countReply(resp.Bulk(member.Name)), c.countReply(resp.Double(member.Score)))
	}
	c.resize(i, old, rest)
	return resp.Pairs(popped...)
}

func zpop(from collectionEnd) commandFunc {
	return func(c *call) resp.Reply {
		pairs := c.popMembers(1, from, c.popCount())
		if !c.has(2) {
			return resp.Array(pairs.Elements...)
		}
		return pairs
	}
}

func zmpop(c *call) resp.Reply {
	keys, from, count := c.multiPop("min", "max")
	for i := 2; i < 2+keys; i++ {
		if c.exists(i) {
			// ZMPOP returns each member and score as a nested array, even in RESP2.
			return resp.Array(resp.Bulk(c.args[i]), c.popMembers(i, from, count).In(resp.Version3))
		}
	}
	return resp.NullArray()
}
