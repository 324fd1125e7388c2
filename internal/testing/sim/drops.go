package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	scratchKeys  = 8
	scratchPause = 200 * time.Millisecond
)

// dropWorkload is the workload of a bucket that is emptied again and again: by a drop, or by
// deleting its type and creating it anew. It does one thing at a time, and each value is written
// once. No value that was acknowledged before may be read afterwards.
type dropWorkload struct {
	w           *world
	of          replica.BucketType
	deletesType bool
	writes      int
	// acknowledged holds all acknowledged values in order. Those in acknowledged[:gone] were dropped.
	acknowledged []string
	gone         int
	// last has the value that each key must have, if that is known.
	last map[replica.Key]string
	// doubtful has the keys of writes with an unknown outcome. They are not used again.
	doubtful map[replica.Key]bool
	// isEmptying is set from the beginning of a drop until its end.
	isEmptying bool
	// toDamage is the member whose disk is to be corrupted at the end of the next drop, or nil.
	toDamage *member
}

// runDropWorkloads begins one workload of each kind. They end if a recovery reverts the cluster
// state, because that may undo a deletion.
func (w *world) runDropWorkloads() {
	if !w.hasIndexes() {
		return
	}
	for i := range 2 {
		s := &dropWorkload{
			w:           w,
			of:          replica.BucketType{Name: fmt.Sprint("d", i)},
			deletesType: i == 1,
			last:        make(map[replica.Key]string),
			doubtful:    make(map[replica.Key]bool),
		}
		w.dropWorkloads = append(w.dropWorkloads, s)
		s.create()
	}
}

func (s *dropWorkload) key(i int) replica.Key {
	k := replica.Key{Type: s.of.Name, Bucket: bucket, Key: fmt.Sprint("k", i)}
	if s.doubtful[k] {
		return s.key(i + scratchKeys)
	}
	return k
}

func (s *dropWorkload) soon(do func()) {
	s.w.after(s.w.upTo(scratchPause), func() {
		if s.w.recovered {
			s.isEmptying = false
		} else {
			do()
		}
	})
}

// create creates the type as soon as its name is free.
func (s *dropWorkload) create() {
	w := s.w
	s.of = replica.NewBucketType(s.of.Name, w.replicasMax())
	s.of.Indexes = w.pickIndexes()
	s.of.Ordered = w.pickOrdered()
	if w.chance(30) {
		s.of.N = 2
	}
	of, isPossible := w.withPresentN(s.of)
	if !isPossible || len(w.raft.state.HoldersOfDeleted(s.of.Name)) > 0 {
		s.soon(s.create)
		return
	}
	if err := w.raft.apply(state.Command{CreateBucketType: &of}); err != nil {
		w.check.violate("bucket type %s is refused: %v", s.of.Name, err)
	}
	if len(s.acknowledged) > 0 {
		w.reach("drop: name of a deleted type used again")
	}
	s.emptied()
}

func (s *dropWorkload) emptied() {
	s.w.log("the bucket of %s is empty", s.of.Name)
	s.gone, s.isEmptying = len(s.acknowledged), false
	clear(s.last)
	s.soon(func() { s.list(s.step) })
}

func (s *dropWorkload) step() {
	w := s.w
	switch {
	case w.healed:
	case s.toDamage != nil:
		s.dropAndDamage()
	case w.chance(5):
		s.list(s.step)
	case !w.chance(4):
		k := s.key(w.rng.IntN(scratchKeys))
		s.read(k, func(found quorum.Result) {
			if found.Err == nil && w.chance(50) {
				s.write(replica.Write{Key: k, Context: found.Context, Request: w.newRequestID()})
			} else {
				s.soon(s.step)
			}
		})
	case s.deletesType:
		s.isEmptying = w.raft.apply(state.Command{DeleteBucketType: &state.DeleteBucketType{Name: s.of.Name}}) == nil
		s.create()
	default:
		s.isEmptying = true
		s.drop(0)
	}
}

// read reads a key from a majority, and judges the values.
func (s *dropWorkload) read(k replica.Key, then func(quorum.Result)) {
	s.w.get(k, func(found quorum.Result) {
		if s.w.recovered {
			return
		}
		values := valuesOf(found.Object)
		if last, ok := s.last[k]; ok && found.Err == nil && !slices.Contains(values, last) {
			s.w.check.violate("%q: lost %s, which was written after the drop: it has %q", k, last, values)
		}
		for _, v := range values {
			if slices.Contains(s.acknowledged[:s.gone], v) {
				s.w.check.violate("%q of partition %d: %s was dropped, and is back", k, s.w.raft.state.Partition(k), v)
			}
		}
		then(found)
	})
}

// list lists the bucket from majorities. It must show the keys that were written since the last drop, and no others.
func (s *dropWorkload) list(then func()) {
	s.w.listBucket(s.of.Name, func(names []string, isWhole bool) {
		if isWhole && !s.w.recovered {
			s.w.reach("drop: bucket listed")
			for i := range scratchKeys {
				k := s.key(i)
				if _, isWritten := s.last[k]; isWritten && !slices.Contains(names, k.Key) {
					s.w.check.violate("%q is not listed, though it was written after the drop", k)
				} else if !isWritten && slices.Contains(names, k.Key) {
					s.w.check.violate("%q was dropped, and is back in a listing", k)
				}
			}
		}
		s.soon(then)
	})
}

// listBucket lists the keys of a bucket type without a pause. It gives up at the first error.
func (w *world) listBucket(typeName string, done func(names []string, isWhole bool)) {
	var names []string
	var page func(p ring.PartitionID, after string)
	page = func(p ring.PartitionID, after string) {
		w.request(typeName, func(m *member, deadline time.Time, answer func(quorum.Result)) {
			v := m.viewOf(typeName, p, majority, deadline)
			m.launch(quorum.NewListPage(v, replica.List{
				Type:    typeName,
				Bucket:  bucket,
				After:   after,
				Started: after != "",
				Limit:   scratchKeys,
			}), v, answer)
		}, func(r quorum.Result) {
			names = append(names, r.List.Names...)
			switch {
			case r.Err == nil && !r.List.Done:
				page(p, r.List.Through)
			case r.Err == nil && int(p)+1 < w.config.Partitions:
				page(p+1, "")
			default:
				done(names, r.Err == nil)
			}
		})
	}
	page(0, "")
}

// dropAndDamage begins a drop that one member misses. Only the other members' seen vectors then
// show that its keys were dropped.
func (s *dropWorkload) dropAndDamage() {
	w := s.w
	if away := w.where(func(m *member) bool { return m.serving() && m != s.toDamage }); len(away) > 0 {
		w.isolate(FaultDamaged, away[w.rng.IntN(len(away))])
	}
	s.isEmptying = true
	s.drop(0)
}

// write sends a write once, through any member.
func (s *dropWorkload) write(write replica.Write) {
	s.writes++
	write.Value, write.Options = fmt.Appendf(nil, "%s%d}", beforeTerm, s.writes), majority
	s.w.sendWrite(write, func(r quorum.Result) {
		switch {
		case r.Err == nil:
			s.w.log("%q is set to %s", write.Key, write.Value)
			s.last[write.Key] = string(write.Value)
			s.acknowledged = append(s.acknowledged, string(write.Value))
		case !isRefusal(r.Err):
			delete(s.last, write.Key)
			s.doubtful[write.Key] = true
		}
		s.soon(s.step)
	})
}

// drop drops the bucket in the partitions from p on. An attempt is repeated once it has failed, or
// its member has crashed.
func (s *dropWorkload) drop(p ring.PartitionID) {
	w := s.w
	if w.recovered {
		s.isEmptying = false
		return
	}
	if int(p) == w.config.Partitions {
		w.reach("drop: bucket dropped")
		if m := s.toDamage; m != nil && m.up && !w.healed {
			w.reach("drop: damage afterwards")
			w.loseData(FaultDamaged, m)
		}
		s.toDamage = nil
		s.emptied()
		return
	}
	able := w.where(func(m *member) bool { return m.serving() && m.knows(s.of.Name) })
	if len(able) == 0 {
		s.soon(func() { s.drop(p) })
		return
	}
	m := able[w.rng.IntN(len(able))]
	incarnation := m.incarnation
	hasEnded := false
	next := p
	m.later(0, func() {
		m.transfer(p, upkeep.NewDrop(m.upkeepConfig(), m.state, p, s.key(0), m.Up), func(failure *replica.Error) {
			w.log("%s drops the bucket in partition %d: %v", m.name, p, failure)
			hasEnded = true
			if failure == nil {
				next++
			}
		})
	})
	var await func()
	await = func() {
		if hasEnded || !m.alive(incarnation) {
			s.drop(next)
		} else {
			w.after(scratchPause/4, await)
		}
	}
	await()
}

// finalDropWorkloads reads every key once more.
func (w *world) finalDropWorkloads() {
	for _, s := range w.dropWorkloads {
		s.list(func() {})
		for i := range scratchKeys {
			s.read(s.key(i), func(found quorum.Result) {
				if found.Err != nil {
					w.check.violate("%q can't be read in the end: %v", s.key(i), found.Err)
				}
			})
		}
	}
}
