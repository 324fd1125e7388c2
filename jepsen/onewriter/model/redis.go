package model

import (
	"strconv"
	"strings"
	"time"
)

// Redis carries out commands on one key, and answers their replies with blanks between them. A string is the part with the
// empty name, and the parts of a hash are its fields.
func Redis(commands [][]string) Effect {
	return Effect{do: func(s *step) {
		var replies []string
		for _, c := range commands {
			replies = append(replies, s.redis(c[0], c[2:]))
		}
		s.answer = strings.Join(replies, " ")
	}}
}

// RedisSet stores a string without an expiry, and answers nothing.
func RedisSet(value string) Effect {
	return Effect{do: func(s *step) { s.redis("SET", []string{value}) }}
}

func (s *step) redis(name string, args []string) (reply string) {
	// A change keeps the key's expiry.
	like := s.fresh("", Never)
	for _, p := range s.now {
		like = p
	}
	store := func(field, value string) string {
		like.value = value
		s.now[field] = like
		return value
	}
	exists := len(s.now) > 0
	switch name {
	case "SET":
		ttl := Never
		if len(args) == 3 {
			ttl = milliseconds(args[2])
		}
		s.now = parts{"": s.fresh(args[0], ttl)}
		return "OK"
	case "SETNX":
		if !exists {
			store("", args[0])
		}
		return oneIf(!exists)
	case "INCRBY":
		return store("", sum(s.now[""].value, args[0]))
	case "HINCRBY":
		return store(args[0], sum(s.now[args[0]].value, args[1]))
	case "HSET":
		_, had := s.now[args[0]]
		store(args[0], args[1])
		return oneIf(!had)
	case "HDEL":
		_, had := s.now[args[0]]
		delete(s.now, args[0])
		return oneIf(had)
	case "DEL":
		s.now = parts{}
		return oneIf(exists)
	case "PEXPIRE":
		s.renew(milliseconds(args[0]))
		return oneIf(exists)
	case "PERSIST":
		s.renew(Never)
		return oneIf(like.late != Never)
	}
	panic("the model lacks the command " + name)
}

func milliseconds(text string) time.Duration {
	n, _ := strconv.Atoi(text)
	return time.Duration(n) * time.Millisecond
}

func oneIf(b bool) string {
	if b {
		return "1"
	}
	return "0"
}
