package handoff

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// This file has the steps in which a Session compares the heads of keys that differ, and sends
// objects. A head is an object without its values.

// sendQueue holds the keys whose objects are to be sent to one side.
type sendQueue struct {
	keys []replica.Key
	// dots has, by key, the dots of values that the receiver has and that the sender knows to be
	// replaced or deleted (see vouched).
	dots map[replica.Key][]causal.Dot
	// single is true if one of the keys has a corrupt record. The objects are then read one by one.
	single bool
}

// askHeads fetches the heads (objects without values) of the next differing keys from both sides,
// and compares them.
func (x *Session) askHeads(fx *Effects) {
	c := &x.chunk
	n := min(len(c.keys), keysAtOnce)
	keys := c.keys[:n:n]
	c.keys = c.keys[n:]
	if x.config.BucketType != "" {
		before := len(keys)
		keys = slices.DeleteFunc(slices.Clone(keys), func(k replica.Key) bool { return k.Type != x.config.BucketType })
		x.clean = x.clean && len(keys) == before
		if len(keys) == 0 {
			return
		}
	}
	for i := range x.sides {
		x.ask(i, replica.Heads{Keys: keys}, fx, func(m replica.Message) bool {
			a, ok := m.(replica.HeadsAnswer)
			if !ok || len(a.Heads) != len(keys) {
				return false
			}
			for j := range a.Heads {
				x.progress.Read += headBytes(keys[j], a.Heads[j])
			}
			c.heads[i] = a
			if x.waiting == 0 && x.err == nil {
				x.compareHeads(keys)
			}
			return true
		})
	}
}

// compareHeads compares both sides' metadata for the given keys, and queues the objects that each
// side needs.
func (x *Session) compareHeads(keys []replica.Key) {
	c := &x.chunk
	for i := range c.toSend {
		c.toSend[i] = sendQueue{dots: make(map[replica.Key][]causal.Dot)}
	}
	if x.toCopy() {
		c.heads[1].Seen = nil
	}
	for j, k := range keys {
		a, b := c.heads[0].Heads[j], c.heads[1].Heads[j]
		if a.Bad && x.config.Former {
			continue // a former owner never restores its corrupt records, so skip the key
		}
		if a.Bad || b.Bad {
			x.clean = false
			continue
		}
		if !a.Object.Live() {
			x.deleted++
		}
		sides := [2]Side{sideOf(c.heads[0], j), sideOf(c.heads[1], j)}
		if c.unproven[k] && (len(vouched(sides[0], sides[1])) > 0 || len(vouched(sides[1], sides[0])) > 0) {
			x.hasWithheld = true
			continue
		}
		if d, ok := c.unlisted[k]; ok && len(vouched(sides[d.missingAt], sides[1-d.missingAt])) > 0 {
			// The rests are equal, and one of them includes this value. So the other side's tree
			// includes it too, although that side lacks the value.
			x.unexplained[d.Leaf] = true
			continue
		}
		toA, toB := compare(sides[0], sides[1], x.classes[0] == x.config.classes().Copies())
		toA = toA && !x.config.Former
		if (toA || toB) && !awaitRemoval(sides[0], sides[1]) {
			// Like Verify, don't count keys that are only waiting for tombstone removal.
			x.progress.Differed++
		}
		if toA {
			c.toSend[0].add(k, vouched(sides[0], sides[1]))
		}
		if toB {
			c.toSend[1].add(k, vouched(sides[1], sides[0]))
		}
	}
	c.heads = [2]replica.HeadsAnswer{}
}

func (f *sendQueue) add(k replica.Key, dots []causal.Dot) {
	f.keys = append(f.keys, k)
	if len(dots) > 0 {
		f.dots[k] = dots
	}
}

// maySend reports whether there are objects to send to side i, and all objects read earlier have been sent.
func (x *Session) maySend(i int) bool {
	return len(x.chunk.toSend[i].keys) > 0 && len(x.sides[i].sender.waiting) == 0
}

// sendNext reads the next objects for side i from the other side, and gives them to the sender.
func (x *Session) sendNext(i int, fx *Effects) {
	f := &x.chunk.toSend[i]
	asked := f.keys[:min(len(f.keys), keysAtOnce)]
	if f.single {
		asked = asked[:1]
	}
	x.ask(1-i, replica.Fetch{Keys: asked}, fx, func(m replica.Message) bool {
		if failure, ok := m.(replica.Failure); ok && failure.Err.Kind == replica.KindCorrupt {
			x.skipCorrupt(f, len(asked))
			return true
		}
		a, ok := m.(replica.FetchAnswer)
		if !ok || len(a.Objects) == 0 || len(a.Objects) > len(asked) {
			return false
		}
		var items []replica.Item
		for j, encoded := range a.Objects {
			encoded, err := vouch(encoded, f.dots[asked[j]])
			if err != nil {
				x.err = replica.Errorf(replica.KindCorrupt, "partition %d: decoding an object to send: %v",
					x.config.Partition, err)
				return true
			}
			if encoded != nil {
				items = append(items, replica.Item{Key: asked[j], Object: encoded})
			}
		}
		f.keys = f.keys[len(a.Objects):]
		x.sides[i].sender.offer(items)
		return true
	})
}

// skipCorrupt handles a Fetch that failed because of a corrupt record; asked is the number of keys
// in it. If there was a single key, skipCorrupt leaves it out. Otherwise the objects are read one
// by one from now on, so that only the corrupt one is left out.
func (x *Session) skipCorrupt(f *sendQueue, asked int) {
	f.single = true
	if asked == 1 {
		f.keys, x.clean = f.keys[1:], x.clean && x.config.Former
	}
}

// vouch adds the given dots, which identify replaced or deleted values, to the context of an
// encoded object. The object is nil if the sender has no record of the key, and the result then has
// only a context.
func vouch(encoded []byte, dots []causal.Dot) ([]byte, error) {
	if len(dots) == 0 {
		return encoded, nil
	}
	var o causal.Object
	if encoded != nil {
		var err error
		if o, err = causal.DecodeObject(encoded); err != nil {
			return nil, err
		}
	}
	for _, d := range dots {
		o.Context = o.Context.With(d)
	}
	return causal.AppendObject(nil, o), nil
}
