package redisimport

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/format/resp"
)

// Since Redis 7.4, each field of a hash can have an expiry of its own. ringd has no such expiry, so the
// import asks for the TTL of every field that it has read, and refuses a hash whose fields expire.

// findFieldExpiry finds out whether the server knows the command HTTL.
func (s *Source) findFieldExpiry(ctx context.Context) error {
	replies, err := s.pipeline(ctx, [][]string{{"HTTL"}}) // a server that knows it asks for the arguments
	if err == nil {
		s.hasFieldExpiry = !strings.Contains(strings.ToLower(replies[0].Text), "unknown command")
	}
	return err
}

// fieldQuestions holds HTTL commands, and the key of each.
type fieldQuestions struct {
	commands [][]string
	keys     []*keyCopy
}

// add asks about the fields in pairs, which has what was read of k: names and values, if k is a hash.
func (q *fieldQuestions) add(k *keyCopy, pairs []resp.Reply) {
	if k.kind.write != "HSET" {
		return
	}
	for some := range slices.Chunk(pairs, argumentsMax) {
		command := []string{"HTTL", k.name, "FIELDS", strconv.Itoa(len(some) / 2)}
		for pair := range slices.Chunk(some, 2) {
			command = append(command, pair[0].Text)
		}
		q.commands = append(q.commands, command)
		q.keys = append(q.keys, k)
	}
}

// refuseExpiringFields sends the questions, and settles each key whose fields are not all permanent.
func (s *Source) refuseExpiringFields(ctx context.Context, q fieldQuestions) error {
	if len(q.commands) == 0 {
		return nil
	}
	replies, err := s.pipeline(ctx, q.commands)
	for i, reply := range replies {
		q.keys[i].checkFieldTTLs(reply)
	}
	return err
}

// checkFieldTTLs settles k unless a reply to HTTL says that all fields are permanent.
func (k *keyCopy) checkFieldTTLs(reply resp.Reply) {
	const missing = -2
	expires := false
	absent := 0
	for _, ttl := range reply.Elements {
		expires = expires || ttl.Integer >= 0
		if ttl.Integer == missing {
			absent++
		}
	}
	switch {
	case k.outcome != pending:
	case reply.IsError():
		k.fail("Redis answers: " + reply.Text)
	case expires:
		k.fail("the hash has fields that expire, and in ringd only whole keys do: make them keys of their own, or run HPERSIST")
	case absent == len(reply.Elements) && !k.expiry.IsZero():
		k.outcome = gone // the whole key has expired
	case absent > 0:
		k.fail("a field has expired or was deleted while the hash was read: import again")
	}
}

// checkFields returns errSettled if the key is a hash, and not all fields in one page of it are permanent.
func (c *largeKeyCopier) checkFields(page []resp.Reply) error {
	if !c.source.hasFieldExpiry {
		return nil
	}
	var fields fieldQuestions
	fields.add(c.key, page)
	err := c.source.refuseExpiringFields(c.ctx, fields)
	if err == nil && c.key.outcome != pending {
		return errSettled
	}
	return err
}
