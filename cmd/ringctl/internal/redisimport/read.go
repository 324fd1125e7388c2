package redisimport

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/format/resp"
)

const (
	// pageKeys is the COUNT argument of Redis' SCAN command.
	pageKeys = 256
	// unknownBytes is the assumed size of a key for which MEMORY USAGE fails.
	unknownBytes = 64 << 10
	// wholeLengthMax is the maximum number of elements in a key that is copied in one step. Larger keys
	// are copied in pieces.
	wholeLengthMax = 32 << 10
	// argumentsMax limits the arguments of one command, because Lua can't unpack many more. It is even,
	// because some arguments come in pairs.
	argumentsMax = 1000
)

// typeCommands lists the commands that read and write the keys of one Redis type.
type typeCommands struct {
	read    string
	options []string // arguments that follow the key
	write   string
	// length is the command that counts a key's elements, such as HLEN. The pieces function copies a
	// key of any size. Either both are set, or neither.
	length string
	pieces func(*largeKeyCopier) error
}

var kinds = map[string]typeCommands{
	"string": {"GET", nil, "SET", "", nil},
	"hash":   {"HGETALL", nil, "HSET", "HLEN", copyByScan("HSCAN", 2)},
	"set":    {"SMEMBERS", nil, "SADD", "SCARD", copyByScan("SSCAN", 1)},
	"list":   {"LRANGE", []string{"0", "-1"}, "RPUSH", "LLEN", (*largeKeyCopier).list},
	"zset":   {"ZRANGE", []string{"0", "-1", "WITHSCORES"}, "ZADD", "ZCARD", copyByScan("ZSCAN", 2)},
	"stream": {"", nil, "", "XLEN", (*largeKeyCopier).stream},
}

// keyOutcome is the result of copying a key.
type keyOutcome uint8

const (
	pending keyOutcome = iota
	stored
	kept // not copied, because the cluster already has the key
	gone // the key expired or was deleted after the scan
	failed
)

// keyCopy holds the state of one key that is being copied from Redis.
type keyCopy struct {
	name   string
	kind   typeCommands
	bytes  int64 // MEMORY USAGE until the key is read, then the size of k.content
	length int64 // number of elements of a collection
	// content holds the commands that recreate the key. They omit the key's name, which is inserted
	// after each command's first string.
	content [][]string
	// command, unless it is nil, is sent in place of the script that stores the content.
	command []string
	expiry  time.Time // by this process's clock, so that the clocks of Redis and the cluster need not agree
	retries int       // number of retries after a member aborted the script that stores the key
	outcome keyOutcome
	problem string
}

func (k *keyCopy) fail(problem string) {
	k.outcome = failed
	k.problem = problem
}

// isLong reports whether k must be copied in pieces, because it is large or is a stream.
func (k *keyCopy) isLong() bool {
	isLarge := k.bytes > batchBytes || k.length > wholeLengthMax
	return k.kind.read == "" || (k.kind.pieces != nil && isLarge)
}

func stillPending(keys []*keyCopy) []*keyCopy {
	return slices.DeleteFunc(slices.Clone(keys), func(k *keyCopy) bool { return k.outcome != pending })
}

// scan returns a page of keys with their kinds and sizes.
func (s *Source) scan(ctx context.Context, cursor string) (keys []*keyCopy, next string, err error) {
	page, err := s.do(ctx, "SCAN", cursor, "COUNT", strconv.Itoa(pageKeys))
	if err != nil {
		return nil, "", err
	}
	if len(page.Elements) != 2 {
		return nil, "", s.wrapError(errors.New("malformed reply to SCAN"))
	}
	var questions [][]string
	for _, name := range page.Elements[1].Elements {
		keys = append(keys, &keyCopy{name: name.Text})
		questions = append(questions, []string{"TYPE", name.Text}, []string{"MEMORY", "USAGE", name.Text})
	}
	replies, err := s.pipeline(ctx, questions)
	if err != nil {
		return nil, "", err
	}
	var collections []*keyCopy
	questions = nil
	for i, k := range keys {
		k.classify(replies[2*i], replies[2*i+1])
		if k.kind.length != "" {
			collections = append(collections, k)
			questions = append(questions, []string{k.kind.length, k.name})
		}
	}
	if replies, err = s.pipeline(ctx, questions); err != nil {
		return nil, "", err
	}
	for i, k := range collections {
		k.length = replies[i].Integer
	}
	s.scanned.Add(int64(len(keys)))
	return keys, page.Elements[0].Text, nil
}

func (k *keyCopy) classify(typeName, usage resp.Reply) {
	switch kind, known := kinds[typeName.Text]; {
	case known:
		k.kind = kind
		k.bytes = cmp.Or(usage.Integer, unknownBytes)
	case typeName.IsError():
		k.fail("Redis answers: " + typeName.Text)
	case typeName.Text == "none":
		k.outcome = gone
	default:
		k.fail("ringd does not support the type " + typeName.Text)
	}
}

// read fetches the content and expiry of keys.
func (s *Source) read(ctx context.Context, keys []*keyCopy) error {
	const commandsPerKey = 4
	var commands [][]string
	for _, k := range keys {
		read := append([]string{k.kind.read, k.name}, k.kind.options...)
		commands = append(commands, []string{"MULTI"}, read, []string{"PTTL", k.name}, []string{"EXEC"})
	}
	replies, err := s.pipeline(ctx, commands)
	if err != nil {
		return err
	}
	var fields fieldQuestions
	for i, k := range keys {
		own := replies[i*commandsPerKey:][:commandsPerKey]
		results := own[commandsPerKey-1].Elements
		all := slices.Concat(own, results)
		switch refused := slices.IndexFunc(all, resp.Reply.IsError); {
		case refused >= 0:
			k.fail("Redis answers: " + all[refused].Text)
		case len(results) != 2:
			return s.wrapError(errors.New("malformed reply to EXEC"))
		default:
			k.fill(results[0], results[1].Integer)
			if s.hasFieldExpiry {
				fields.add(k, results[0].Elements)
			}
		}
	}
	return s.refuseExpiringFields(ctx, fields)
}

// fill sets the key's content and expiry from the replies to its read command and to PTTL.
func (k *keyCopy) fill(content resp.Reply, milliseconds int64) {
	elements := content.Elements
	if content.Kind == resp.KindBulk {
		elements = []resp.Reply{content}
	}
	k.bytes = 0
	k.addElements(elements)
	switch {
	case len(elements) == 0:
		k.outcome = gone
	case k.kind.write == "SET" && isHyperLogLog(content.Text):
		k.fail("ringd does not support HyperLogLog")
	default:
		k.expireIn(milliseconds)
	}
}

// expireIn sets the key's expiry from the reply to PTTL.
func (k *keyCopy) expireIn(milliseconds int64) {
	const missing, longest = -2, math.MaxInt64 / int64(time.Millisecond)
	if milliseconds == missing {
		k.outcome = gone
	} else if milliseconds >= 0 {
		k.expiry = time.Now().Add(time.Duration(min(milliseconds, longest)) * time.Millisecond)
	}
}

// addElements appends to k.content the commands that write the given elements.
func (k *keyCopy) addElements(elements []resp.Reply) {
	for _, command := range k.kind.commands(textsOf(elements)) {
		k.add(command...)
	}
}

// commands returns the commands that write the given elements, which are in the form that Redis
// returned. It may reorder the slice.
func (c typeCommands) commands(texts []string) (all [][]string) {
	if c.write == "ZADD" {
		slices.Reverse(texts) // puts each score before its member
	}
	const pair = 2
	command, bytes := []string{c.write}, 0
	for i, text := range texts {
		command = append(command, text)
		bytes += len(text)
		count := len(command) - 1
		fillsPiece := count%pair == 0 && bytes >= pieceBytes
		if i == len(texts)-1 || count == argumentsMax || fillsPiece {
			all = append(all, command)
			command = []string{c.write}
			bytes = 0
		}
	}
	return all
}

func (k *keyCopy) add(command ...string) {
	k.content = append(k.content, command)
	k.bytes += int64(bytesOf(command))
}

// bytesOf returns the size of a command's arguments.
func bytesOf(command []string) (bytes int) {
	for _, text := range command[1:] {
		bytes += len(text)
	}
	return bytes
}

func textsOf(replies []resp.Reply) []string {
	texts := make([]string, len(replies))
	for i, r := range replies {
		texts[i] = r.Text
	}
	return texts
}

// isHyperLogLog reports whether a Redis string has the header of a dense or sparse HyperLogLog.
func isHyperLogLog(text string) bool {
	return strings.HasPrefix(text, "HYLL\x00\x00\x00\x00") || strings.HasPrefix(text, "HYLL\x01\x00\x00\x00")
}
