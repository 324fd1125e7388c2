package store

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/ring"
)

// SCAN returns what it has after so much time, or with so many bytes.
const (
	scanWithin   = time.Second
	scanBytesMax = 4 << 20
)

// list carries out a command about a whole database. Within is nil unless the command is a part of a transaction.
func (p *progress) list(db int, args []string, within *transaction) (reply resp.Reply, err error) {
	w := walk{p.store, p.ctx, db, within}
	switch strings.ToLower(args[0]) {
	case "scan":
		reply, err = w.scan(args)
	case "keys":
		reply, err = w.keys(args[1])
	case "dbsize":
		reply, err = w.count()
	case "randomkey":
		reply, err = w.randomKey()
	case "flushdb":
		reply, err = p.flush(w, db+1, args)
	case "flushall":
		w.db = 0
		reply, err = p.flush(w, command.Databases, args)
	}
	if refusal, ok := errors.AsType[command.Refusal](err); ok {
		return refusal.Reply(), nil
	}
	if err != nil && within == nil {
		return p.step.Answer(err)
	}
	return reply, err
}

func (w walk) scan(args []string) (resp.Reply, error) {
	asked, err := command.ParseScan(args)
	if err != nil {
		return resp.Reply{}, err
	}
	var names []string
	var next cursor
	last, left, bytes, began := cursor(asked.Cursor), int(asked.Count), 0, clock.Now()
	err = w.from(last, min(left, pageRecordsMax)+1, func(at cursor, keys []group.Entry) bool {
		if at != last && (left <= 0 && len(keys) > 0 || bytes > scanBytesMax || time.Since(began) > scanWithin) {
			next = at
			return false
		}
		last, left = at, left-len(keys)
		for _, e := range keys {
			if asked.Accepts(e.Name, e.Type()) {
				names, bytes = append(names, e.Name), bytes+resp.ReplyOverhead+len(e.Name)
			}
		}
		return asked.Err() == nil
	})
	return resp.Array(resp.Bulk(strconv.FormatUint(uint64(next), 10)), resp.Bulks(names)), cmp.Or(err, asked.Err())
}

func (w walk) keys(pattern string) (resp.Reply, error) {
	memory := loanFrom(w.store.callsMemory)
	defer memory.Release()
	var names []string
	var full error
	asked := command.Scan{Pattern: pattern}
	err := w.from(0, pageRecordsMax, func(_ cursor, keys []group.Entry) bool {
		for _, e := range keys {
			if asked.Matches(e.Name) {
				names, full = append(names, e.Name), memory.raise(resp.ReplyOverhead+len(e.Name))
			}
		}
		return full == nil && asked.Err() == nil
	})
	if errors.Is(full, group.ErrTooMuch) {
		full = command.OwnRefusal("ERR too many keys match for one reply: use SCAN")
	}
	return resp.Bulks(names), cmp.Or(err, full, asked.Err())
}

func (w walk) count() (resp.Reply, error) {
	count := 0
	err := w.from(0, pageRecordsMax, func(_ cursor, keys []group.Entry) bool {
		count += len(keys)
		return true
	})
	return resp.Integer(count), err
}

// randomKey returns the first key after a random cursor.
func (w walk) randomKey() (found resp.Reply, err error) {
	pick := func(_ cursor, keys []group.Entry) bool {
		if len(keys) > 0 {
			found = resp.Bulk(keys[rand.N(len(keys))].Name)
		}
		return len(keys) == 0
	}
	start := cursorAt(ring.PartitionID(rand.N(w.store.member.State().Ring.Partitions())), rand.Uint32())
	if err = w.from(start, loadedMax, pick); err == nil && found.Kind == resp.KindNull {
		err = w.from(0, loadedMax, pick)
	}
	return found, err
}
