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
	// pageKeys is the COUNT of a scan.
	pageKeys = 256
	// unknownBytes stands for the size of a key if Redis won't tell it.
	unknownBytes = 64 << 10
	// wholeLengthMax is the most elements that are read with one command, and stored by one script.
	wholeLengthMax = 32 << 10
	// argumentsMax is the most texts that one command adds. Lua can't unpack many more. It is even, because some come in pairs.
	argumentsMax = 1000
)

// A kind says how the keys of one type are copied.
type kind struct {
	read    string
	options []string // after the key
	write   string
	// length counts the elements, and pieces reads a key of any size. A kind has both, or neither.
	length string
	pieces func(*reading) error
}

var kinds = map[string]kind{
	"string": {"GET", nil, "SET", "", nil},
	"hash":   {"HGETALL", nil, "HSET", "HLEN", scanning("HSCAN", 2)},
	"set":    {"SMEMBERS", nil, "SADD", "SCARD", scanning("SSCAN", 1)},
	"list":   {"LRANGE", []string{"0", "-1"}, "RPUSH", "LLEN", (*reading).list},
	"zset":   {"ZRANGE", []string{"0", "-1", "WITHSCORES"}, "ZADD", "ZCARD", scanning("ZSCAN", 2)},
	"stream": {"", nil, "", "XLEN", (*reading).stream},
}

// An outcome is what has become of a key.
type outcome uint8

const (
	pending outcome = iota
	stored
	kept // the cluster has a key of that name
	gone // it has expired or was deleted since the scan
	failed
)

// A key is on its way from Redis to the cluster.
type key struct {
	name   string
	kind   kind
	bytes  int64 // in the memory of Redis until the key is read, and then of its content
	length int64 // of a collection
	// content has the commands that make the key, without its name. The name belongs after the words of a command's first text.
	content [][]string
	// command, unless it is nil, is sent in place of the script that stores the content.
	command []string
	expiry  time.Time // by this process's clock, so that the clocks of Redis and the cluster need not agree
	retries int       // after a member has stopped the key's script
	outcome outcome
	problem string
}

func (k *key) fail(problem string) { k.outcome, k.problem = failed, problem }

// isLong reports whether the key is read in pieces.
func (k *key) isLong() bool {
	return k.kind.read == "" || k.kind.pieces != nil && (k.bytes > batchBytes || k.length > wholeLengthMax)
}

func stillPending(keys []*key) []*key {
	return slices.DeleteFunc(slices.Clone(keys), func(k *key) bool { return k.outcome != pending })
}

// scan returns a page of keys with their kinds and sizes.
func (s *Source) scan(ctx context.Context, cursor string) (keys []*key, next string, err error) {
	page, err := s.do(ctx, "SCAN", cursor, "COUNT", strconv.Itoa(pageKeys))
	if err != nil {
		return nil, "", err
	}
	if len(page.Elements) != 2 {
		return nil, "", s.named(errors.New("its reply to SCAN is malformed"))
	}
	var questions [][]string
	for _, name := range page.Elements[1].Elements {
		keys = append(keys, &key{name: name.Text})
		questions = append(questions, []string{"TYPE", name.Text}, []string{"MEMORY", "USAGE", name.Text})
	}
	replies, err := s.pipeline(ctx, questions)
	if err != nil {
		return nil, "", err
	}
	var collections []*key
	questions = nil
	for i, k := range keys {
		if k.classify(replies[2*i], replies[2*i+1]); k.kind.length != "" {
			collections, questions = append(collections, k), append(questions, []string{k.kind.length, k.name})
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

func (k *key) classify(typeName, usage resp.Reply) {
	switch kind, known := kinds[typeName.Text]; {
	case known:
		k.kind, k.bytes = kind, cmp.Or(usage.Integer, unknownBytes)
	case typeName.IsError():
		k.fail("Redis answers: " + typeName.Text)
	case typeName.Text == "none":
		k.outcome = gone
	default:
		k.fail("ringd does not support the type " + typeName.Text)
	}
}

// read gives keys their content and expiry.
func (s *Source) read(ctx context.Context, keys []*key) error {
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
	for i, k := range keys {
		own := replies[i*commandsPerKey:][:commandsPerKey]
		results := own[commandsPerKey-1].Elements
		all := slices.Concat(own, results)
		switch refused := slices.IndexFunc(all, resp.Reply.IsError); {
		case refused >= 0:
			k.fail("Redis answers: " + all[refused].Text)
		case len(results) != 2:
			return s.named(errors.New("its reply to EXEC is malformed"))
		default:
			k.fill(results[0], results[1].Integer)
		}
	}
	return nil
}

// fill takes the reply of the kind's read command, and that of PTTL.
func (k *key) fill(content resp.Reply, milliseconds int64) {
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

// expireIn takes the reply of PTTL.
func (k *key) expireIn(milliseconds int64) {
	const missing, longest = -2, math.MaxInt64 / int64(time.Millisecond)
	if milliseconds == missing {
		k.outcome = gone
	} else if milliseconds >= 0 {
		k.expiry = time.Now().Add(time.Duration(min(milliseconds, longest)) * time.Millisecond)
	}
}

// addElements adds the commands that write some elements, as Redis has returned them.
func (k *key) addElements(elements []resp.Reply) {
	for _, command := range k.kind.commands(textsOf(elements)) {
		k.add(command...)
	}
}

// commands returns the commands that write some elements, given as Redis has sent them. It may reorder the texts.
func (k kind) commands(texts []string) (all [][]string) {
	if k.write == "ZADD" {
		slices.Reverse(texts) // puts each score before its member
	}
	const pair = 2
	command, bytes := []string{k.write}, 0
	for i, text := range texts {
		command, bytes = append(command, text), bytes+len(text)
		if count := len(command) - 1; i == len(texts)-1 || count == argumentsMax || count%pair == 0 && bytes >= pieceBytes {
			all, command, bytes = append(all, command), []string{k.write}, 0
		}
	}
	return all
}

func (k *key) add(command ...string) {
	k.content, k.bytes = append(k.content, command), k.bytes+int64(bytesOf(command))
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

// isHyperLogLog recognises the header of the strings in which Redis keeps them, in both encodings.
func isHyperLogLog(text string) bool {
	return strings.HasPrefix(text, "HYLL\x00\x00\x00\x00") || strings.HasPrefix(text, "HYLL\x01\x00\x00\x00")
}
