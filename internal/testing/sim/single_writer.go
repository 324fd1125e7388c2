package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

const (
	singlesPerType = 3
	// singlePause is the longest pause between two bursts of writes.
	singlePause = time.Second
)

// singleWriterKey is a key with one writer, which sends each write through any member: once, or as
// the Go client does. Most of the writes don't say what they replace: deletes without a context,
// last-write-wins and registers. A late second effect of such a write would destroy the next.
type singleWriterKey struct {
	w   *world
	of  replica.BucketType
	key replica.Key
	// last is the last acknowledged write, and context is what that write or a later read has returned.
	last    replica.Write
	context causal.Context
}

// singleTypes returns the bucket types of the singles.
func (w *world) singleTypes() []replica.BucketType {
	n := w.config.Replicas
	plain := replica.NewBucketType("plain", n)
	newest := replica.NewBucketType("newest", n)
	registers := replica.NewBucketType("registers", n)
	newest.LastWriteWins = true
	registers.Data.Kind = crdt.Register
	return []replica.BucketType{plain, newest, registers}
}

// runSingles writes one key after the other in short bursts, until faults end.
func (w *world) runSingles() {
	for _, t := range w.singleTypes() {
		for range singlesPerType {
			s := &singleWriterKey{w: w, of: t}
			s.takeNewKey()
			w.singles = append(w.singles, s)
		}
	}
	var next func()
	next = func() {
		w.after(w.upTo(singlePause), func() {
			if s := w.singles[w.rng.IntN(len(w.singles))]; !w.healed {
				s.read(func(*replica.Error) { s.write(1+w.rng.IntN(3), next) })
			}
		})
	}
	next()
}

func (s *singleWriterKey) isRegister() bool { return s.of.Data.Kind == crdt.Register }

func (s *singleWriterKey) takeNewKey() {
	s.key = replica.Key{Type: s.of.Name, Bucket: bucket, Key: fmt.Sprintf("%08x", s.w.rng.Uint32())}
	if s.isRegister() {
		s.key.Key = string(crdt.AppendObject(nil, s.key.Key))
	}
	s.last, s.context = replica.Write{Delete: true}, causal.Context{}
}

// write makes the given number of writes in a row. After an unknown outcome it gives the key up,
// because that write may take effect at any time.
func (s *singleWriterKey) write(left int, done func()) {
	w := s.w
	if left == 0 {
		done()
		return
	}
	write, send := s.draw(), w.sendWrite
	if (!write.Delete || !write.Context.Empty()) && w.chance(50) {
		send = w.resendWrite
	}
	send(write, func(r quorum.Result) {
		w.log("%q is set to %q until %d: %v", s.key, write.Value, write.Expiry, r.Err)
		switch {
		case r.Err == nil:
			s.last, s.context = write, r.Context
			w.reach("write of a single writer: " + s.of.Name)
		case !isRefusal(r.Err):
			s.takeNewKey()
		}
		// Timestamps have milliseconds, and only they order the writes of two coordinators.
		w.after(time.Millisecond, func() { s.write(left-1, done) })
	})
}

func (s *singleWriterKey) draw() replica.Write {
	w := s.w
	write := replica.Write{Key: s.key, Options: majority, Value: fmt.Append(nil, "v", w.now.Sub(begin).Microseconds())}
	switch {
	case s.isRegister():
		write.Change = crdt.Assign
	case w.chance(20):
		return replica.Write{Key: s.key, Options: majority, Delete: true}
	case w.chance(15):
		return replica.Write{Key: s.key, Options: majority, Delete: true, Context: s.context}
	case !s.of.LastWriteWins:
		write.Context = s.context
	}
	if w.chance(15) {
		write.Expiry = w.now.Add(w.upTo(leaseMax)).UnixMilli()
	}
	return write
}

// read checks that a majority shows the last write, and nothing else. After a recovery, only the
// final reads are judged, and they may also show values that the writer was not shown.
func (s *singleWriterKey) read(then func(*replica.Error)) {
	w, began := s.w, s.w.now
	w.get(s.key, func(r quorum.Result) {
		defer then(r.Err)
		if r.Err != nil {
			return
		}
		s.context = r.Context
		now := w.now.UnixMilli()
		got := valuesOf(causal.Fold(r.Object, causal.FoldOptions{
			LastWriteWins: s.of.LastWriteWins || s.isRegister(),
			Now:           now,
		}))
		var want []string
		switch expiry := s.last.Expiry; {
		case s.last.Delete, expiry != 0 && expiry <= began.UnixMilli():
		case expiry != 0 && expiry <= now:
			return // it has expired during the read
		default:
			want = []string{string(s.last.Value)}
		}
		isExcused := w.recovered && (!w.settled || want == nil || slices.Contains(got, want[0]))
		if !slices.Equal(got, want) && !isExcused {
			w.check.violate("%q: a majority read is stale: it has %q, and the last write of its only writer was %q",
				s.key, got, want)
		}
	})
}

// finalSingles reads every key once more.
func (w *world) finalSingles() {
	for _, s := range w.singles {
		s.read(func(err *replica.Error) {
			if err != nil {
				w.check.violate("%q can't be read in the end: %v", s.key, err)
			}
		})
	}
}
