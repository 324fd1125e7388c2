package redis

import (
	"slices"
	"strings"
	"sync"

	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/request"
)

const (
	// A wave is settled when it has slotsMax replies, or commands of waveBytesMax.
	slotsMax     = 128
	waveBytesMax = 1 << 20
	// spareSlotsMax bounds the memory that a connection keeps after a pipeline.
	spareSlotsMax = 16
	// doubtedMax bounds wave.doubted. A pipeline with more unknown outcomes loses its connection.
	doubtedMax = 8 * slotsMax
)

var afterDoubt = resp.Error("UNAVAILABLE the command was not applied, because an earlier one on its key has an unknown outcome")

// wave has the commands of a connection that were read and not answered yet. Its calls run side by side, so no two of them
// have a group of keys in common.
type wave struct {
	slots   []slot // in the order of the requests
	calls   []*call
	byGroup map[string]*call
	bytes   int
	// loadsScript says that a command has the source of a script.
	loadsScript bool
	running     sync.WaitGroup

	// doubted has the groups with a write that may still take effect. Later commands of the same pipeline must not overtake it.
	doubted map[string]bool
}

// slot is the place of one reply.
type slot struct {
	// commands is one command, or those of an EXEC. They are a part of the call, from the index first on.
	commands [][]string
	isExec   bool
	call     *call
	first    int
	// bytes is the part of the connection's share that the commands hold.
	bytes int
	// reply is the reply if there is no call.
	reply resp.Reply
}

// footprint says what some commands touch.
type footprint struct {
	// groups has the groups of their keys. Neighbours differ.
	groups []string
	writes bool
	// isOrdered says that they may announce earlier writes, and so have to wait for those.
	isOrdered bool
	// isUnbounded says that they may touch any key.
	isUnbounded bool
	// loadsScript is set for EVAL, and needsScript for EVALSHA.
	loadsScript, needsScript bool
}

func (f *footprint) add(db int, row *command.Row, args []string) {
	keys := row.Keys(args)
	for _, key := range keys {
		if group := request.RedisGroupOf(command.Key{DB: db, Name: key}); len(f.groups) == 0 || f.groups[len(f.groups)-1] != group {
			f.groups = append(f.groups, group)
		}
	}
	f.writes = f.writes || row.Is(command.Write) || row.Is(command.Scripted) || row.Is(command.Ordered)
	f.isOrdered = f.isOrdered || row.Is(command.Ordered) || f.writes && len(f.groups) > 1
	f.isUnbounded = f.isUnbounded || len(keys) == 0
	if row.Is(command.Scripted) {
		isDigest := strings.HasPrefix(row.Name, "evalsha")
		f.loadsScript, f.needsScript = f.loadsScript || !isDigest, f.needsScript || isDigest
	}
}

// place returns the call that commands can join, or nil if they need a new one. It returns false if they must wait for the wave.
func (w *wave) place(f footprint) (joined *call, ok bool) {
	if f.isUnbounded || f.needsScript && w.loadsScript {
		return nil, false
	}
	for _, group := range f.groups {
		if joined = w.byGroup[group]; joined != nil && (len(f.groups) > 1 || len(joined.groups) > 1) {
			return nil, false
		}
	}
	if f.isOrdered && slices.ContainsFunc(w.calls, func(other *call) bool { return other.writes && other != joined }) {
		return nil, false
	}
	return joined, true
}

func (w *wave) doubts(f footprint) bool {
	return slices.ContainsFunc(f.groups, func(group string) bool { return w.doubted[group] })
}

func (w *wave) addCall(one *call) {
	if w.calls = append(w.calls, one); w.byGroup == nil {
		w.byGroup = make(map[string]*call)
	}
	for _, group := range one.groups {
		w.byGroup[group] = one
	}
}

func (w *wave) empty() {
	if len(w.slots) > spareSlotsMax || len(w.byGroup) > spareSlotsMax {
		w.slots, w.calls, w.byGroup = nil, nil, nil
	}
	clear(w.slots)
	clear(w.calls)
	clear(w.byGroup)
	w.slots, w.calls, w.bytes, w.loadsScript = w.slots[:0], w.calls[:0], 0, false
}

// enter adds commands on data to the wave. If they can't run beside it, they begin the next one.
func (c *conn) enter(s slot, f footprint) {
	w := &c.wave
	var ok bool
	if s.call, ok = w.place(f); !ok {
		c.settle()
	}
	if w.doubts(f) {
		c.addSlot(slot{reply: afterDoubt, bytes: s.bytes})
		return
	}
	if s.call == nil {
		s.call = c.newCall(f)
		w.addCall(s.call)
	}
	s.first, s.call.Commands = len(s.call.Commands), append(s.call.Commands, s.commands...)
	s.call.writes, w.loadsScript = s.call.writes || f.writes, w.loadsScript || f.loadsScript
	if c.addSlot(s); f.isUnbounded {
		c.settle()
	}
}

// reply sends a reply behind those of the wave.
func (c *conn) reply(r resp.Reply) {
	if len(c.wave.slots) == 0 {
		c.out.add(r)
	} else {
		c.addSlot(slot{reply: r})
	}
}

func (c *conn) addSlot(s slot) {
	w := &c.wave
	if w.slots, w.bytes = append(w.slots, s), w.bytes+s.bytes; len(w.slots) >= slotsMax || w.bytes >= waveBytesMax {
		c.settle()
	}
}

// settle runs the wave, and adds its replies to the outbox.
func (c *conn) settle() {
	w := &c.wave
	if len(w.slots) == 0 {
		return
	}
	c.run(w.calls...)
	for _, s := range w.slots {
		c.out.add(c.replyTo(s))
	}
	c.out.flush()
	c.share.release(w.bytes)
	w.empty()
}
