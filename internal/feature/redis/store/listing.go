package store

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/ring"
)

// list executes a command that covers a whole database, such as SCAN or FLUSHDB. The seed decides
// the choice of RANDOMKEY.
func (p *activeCall) list(w databaseWalk, args []string, seed uint64) (reply resp.Reply, err error) {
	switch strings.ToLower(args[0]) {
	case "scan":
		reply, err = w.scan(args)
	case "keys":
		reply, err = w.keys(args[1])
	case "dbsize":
		reply, err = w.count()
	case "randomkey":
		reply, err = w.randomKey(rand.New(rand.NewPCG(seed, 0)))
	case "flushdb":
		reply, err = p.flush(w, w.db+1, args)
	case "flushall":
		w.db = 0
		reply, err = p.flush(w, redisdb.Count, args)
	}
	if refusal, ok := errors.AsType[command.Refusal](err); ok {
		return refusal.Reply(), nil
	}
	if err != nil && w.within == nil {
		return p.step.Answer(err)
	}
	return reply, err
}

func (w databaseWalk) keys(pattern string) (resp.Reply, error) {
	memory := newReservation(w.store.callsMemory)
	defer memory.Release()
	var names []string
	var full error
	asked := command.ScanArgs{Pattern: pattern}
	err := w.from(0, pageRecordsMax, func(_ scanCursor, g *listedKeyset) bool {
		for _, e := range g.from(0) {
			if asked.Matches(e.Name) {
				names = append(names, strings.Clone(e.Name))
				full = memory.grow(resp.ReplyOverhead + len(e.Name))
			}
			if full != nil || asked.Err() != nil {
				return false
			}
		}
		return true
	})
	if errors.Is(full, keyset.ErrTooMuch) {
		full = command.OwnRefusal("ERR too many keys match for one reply: use SCAN")
	}
	return resp.Bulks(names), cmp.Or(err, full, asked.Err())
}

func (w databaseWalk) count() (resp.Reply, error) {
	count := 0
	err := w.from(0, pageRecordsMax, func(_ scanCursor, g *listedKeyset) bool {
		for range g.from(0) {
			count++
		}
		return true
	})
	return resp.Integer(count), err
}

// randomKey implements RANDOMKEY. It picks a key from the first non-empty keyset after a random scan
// position.
func (w databaseWalk) randomKey(random *rand.Rand) (found resp.Reply, err error) {
	const choiceMax = 16
	pick := func(_ scanCursor, g *listedKeyset) bool {
		seen := 0
		for _, hash := range [...]uint32{random.Uint32(), 0} {
			// Sample the keys from a random hash onwards, and then wrap around to the start.
			for _, e := range g.from(hash) {
				seen++
				if random.IntN(seen) == 0 {
					found = resp.Bulk(e.Name)
				}
				if seen == choiceMax {
					return false
				}
			}
		}
		return seen == 0
	}
	start := cursorAt(ring.PartitionID(random.IntN(w.store.member.State().Ring.Partitions())), random.Uint32())
	if err = w.from(start, loadedMax, pick); err == nil && found.Kind == resp.KindNull {
		err = w.from(0, loadedMax, pick)
	}
	return found, err
}
