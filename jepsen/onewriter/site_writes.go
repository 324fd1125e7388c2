package onewriter

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/onewriter/ledger"
)

const (
	// Clients write the newest openKeys of a type, each up to keyWritesMax times. The other keys
	// rest, so no later write hides what has become of them.
	openKeys     = 4
	keyWritesMax = 12
	// sharedTTL is the lifetime of the values that expire.
	sharedTTL = 3 * time.Second
	// dipMax is how long a counter may show too little during anti-entropy.
	dipMax = 3 * time.Second
)

// sharedType is a bucket type that the sites share. Its name is that of its kind.
type sharedType struct {
	ledger.Type
	kind bucketKind
	keys []*sharedKey
	rng  *rand.Rand
	// silentAt is a site that has failed to answer. It is not asked again during the present action.
	silentAt atomic.Pointer[site]
	// roles is empty unless the type has a home. term is the number of the last promotion, and home
	// the site that got it.
	roles map[*site]homeRole
	term  int
	home  *site
}

func (t *sharedType) String() string { return string(t.kind) }

func (t *sharedType) hasHome() bool { return t.kind == strict || t.kind == counter }

func (t *sharedType) bucket(s *site) *client.Bucket {
	return s.Client.BucketType(t.String()).Bucket("b")
}

// sharedKey is a key of a sharedType.
type sharedKey struct {
	*ledger.Key
	name  string
	rng   *rand.Rand
	trace []traceLine
	// shown is what each site has shown last. It is empty after a write there, whose result needs no line in the trace.
	shown     map[*site]string
	hasFailed bool
}

func (t *sharedType) addKey() {
	k := &sharedKey{
		Key: &ledger.Key{
			LatestWins: t.kind == lww || t.kind == strict || t.kind == register,
			IsRegister: t.kind == register,
		},
		name: fmt.Sprint("k", len(t.keys)), rng: fork(t.rng), shown: map[*site]string{},
	}
	t.keys = append(t.keys, k)
	t.Keys = append(t.Keys, k.Key)
}

func (t *sharedType) open() []*sharedKey { return t.keys[max(0, len(t.keys)-openKeys):] }

// write has clients change a few keys of each type, at the sites that are up.
func (r *sitesRun) write(ctx context.Context) {
	up := filter(r.up(), func(s *site) bool { return !s.isFull })
	if len(up) == 0 {
		return
	}
	each(r.types, func(t *sharedType) {
		if chance(t.rng, 50) {
			t.addKey()
		}
		each(t.open(), func(k *sharedKey) {
			for range pick(k.rng, 0, 1, 1, 2) {
				s := pick(k.rng, up...)
				if t.kind == strict && slices.Contains(up, t.home) && chance(k.rng, 60) {
					s = t.home
				}
				if len(k.Writes) < keyWritesMax {
					r.writeKey(ctx, s, t, k)
				}
			}
		})
		if t.kind == lww && slices.ContainsFunc(r.pairs, func(p *sitePair) bool { return p.isGivenUp }) {
			t.GiveUp()
		}
	})
}

// writeKey reads a key, and then changes it.
func (r *sitesRun) writeKey(ctx context.Context, s *site, t *sharedType, k *sharedKey) {
	if found, isRead := r.read(ctx, s, t, k); isRead {
		r.changeKey(ctx, s, t, k, found)
	}
}

// insert has clients write some new keys of each type, without reading them first.
func (r *sitesRun) insert(ctx context.Context, s *site) {
	each(r.types, func(t *sharedType) {
		for range openKeys {
			t.addKey()
		}
		each(t.open(), func(k *sharedKey) { r.changeKey(ctx, s, t, k, readResult{}) })
	})
}

// changeKey changes a key in which the client has found these values.
func (r *sitesRun) changeKey(ctx context.Context, s *site, t *sharedType, k *sharedKey, found readResult) {
	sleep(ctx, 2*time.Millisecond) // so that the members' clocks order the writes in the same way
	c := &sharedChange{Write: &ledger.Write{Site: s.Name, At: r.now()}, typ: t, key: k, site: s, found: found}
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	text, err := c.send(ctx)
	if t.kind.isData() {
		c.DropContext()
	}
	err = clientError(err)
	outcome := outcomeOfWrite(err)
	if errors.Is(err, errUnmet) {
		outcome = refused
	}
	r.report.count(t.String(), "the Go client", outcome)
	if outcome == refused {
		return
	}
	k.trace = append(k.trace, traceLine{at: c.At, text: fmt.Sprintf("%s: %s: %s", s, text, outcomeText("ok", err))})
	k.Writes = append(k.Writes, c.Write)
	if c.expires {
		c.ExpiresFrom = c.At + sharedTTL - 10*time.Millisecond
		c.ExpiresBy = r.now() + sharedTTL + time.Second
	}
	c.IsConfined = c.Value == "" && s.onlyReceives(t)
	k.shown[s] = ""
	if outcome == acknowledged {
		c.Hold(s.Name, r.now())
	} else {
		c.ExpiresBy = 0 // it may be applied at any later time
	}
	if c.needsHome {
		r.judgeHome(c, outcome == acknowledged)
	}
}

// sharedChange is a write that follows a read.
type sharedChange struct {
	*ledger.Write
	typ                *sharedType
	key                *sharedKey
	site               *site
	found              readResult
	needsHome, expires bool
}

// send generates the change and sends it. It returns the change in words.
func (c *sharedChange) send(ctx context.Context) (string, error) {
	b := c.typ.bucket(c.site)
	key := c.key.name
	rng := c.key.rng
	c.needsHome = c.typ.kind == strict
	if c.found.most > 0 && chance(rng, 35) && !slices.Contains([]bucketKind{gset, hll}, c.typ.kind) {
		return c.remove(ctx)
	}
	c.Value = fmt.Sprint("v", len(c.key.Writes))
	var change client.Change
	switch c.typ.kind {
	case plain, lww, strict:
		return c.put(ctx)
	case counter:
		by := int64(1) << (2 * len(c.key.Writes))
		c.needsHome = chance(rng, 70)
		if c.needsHome {
			return fmt.Sprintf("add %d (%s) exactly once", by, c.Value),
				b.Counter(key).Increment(ctx, by, client.Deliver(client.ExactlyOnce))
		}
		return fmt.Sprintf("add %d (%s)", by, c.Value), b.Counter(key).Increment(ctx, by)
	case set, gset:
		change = client.Add(c.Value)
	case dataMap:
		change = client.In(c.Value, client.Assign([]byte(c.Value)))
	case register:
		change = client.Assign([]byte(c.Value))
	case flag:
		change = client.Enable(true)
	case hll:
		change = client.Observe(c.Value)
	}
	return "store " + c.Value, b.Update(ctx, key, []client.Change{change})
}

func (c *sharedChange) put(ctx context.Context) (string, error) {
	var options []client.PutOption
	text := "put " + c.Value
	if c.typ.kind != plain || chance(c.key.rng, 60) {
		c.Removes, text = c.shown(), fmt.Sprint(text, " in place of ", c.found.values)
		options = append(options, client.Replaces(c.found.context))
	}
	c.expires = c.typ.kind != strict && chance(c.key.rng, 20)
	if c.expires {
		options, text = append(options, client.WithTTL(sharedTTL)), fmt.Sprint(text, " for ", sharedTTL)
	}
	_, err := c.typ.bucket(c.site).Put(ctx, c.key.name, []byte(c.Value), options...)
	return text, err
}

func (c *sharedChange) remove(ctx context.Context) (string, error) {
	b, key := c.typ.bucket(c.site), c.key.name
	c.Removes = c.shown()
	switch c.typ.kind {
	case plain, lww, strict:
		_, err := b.Delete(ctx, key, client.Replaces(c.found.context))
		return fmt.Sprint("delete ", c.found.values), err
	case set, dataMap:
		c.Removes = []*ledger.Write{pick(c.key.rng, c.Removes...)}
		change := client.Remove(c.Removes[0].Value)
		if c.typ.kind == dataMap {
			change = client.ClearField(client.KindRegister, c.Removes[0].Value)
		}
		return "remove " + c.Removes[0].Value, b.Update(ctx, key, []client.Change{change})
	}
	// The site removes what it has at that moment, which may be more than the read has shown.
	c.MayRemove = filter(c.key.Writes, func(w *ledger.Write) bool {
		return w.Site == c.site.Name || c.site.isolatedAt == 0 || w.At < c.site.isolatedAt
	})
	if c.typ.kind == flag {
		c.Removes = filter(c.key.Writes, func(w *ledger.Write) bool { return w.IsHeldBy(c.site.Name) })
		return "disable", b.Flag(key).Enable(ctx, false)
	}
	return fmt.Sprint("clear ", c.found.values), b.Update(ctx, key, []client.Change{client.Clear()})
}

func (c *sharedChange) shown() (writes []*ledger.Write) {
	for _, value := range c.found.values {
		writes = append(writes, c.key.Find(value))
	}
	return writes
}

// readResult is what a read has found. A flag and a HyperLogLog show only that they have between least and most values.
type readResult struct {
	values      []string
	least, most int
	context     client.Context
}

func (t *sharedType) fetch(ctx context.Context, s *site, key string) (found readResult, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin/3)
	defer cancel()
	switch b := t.bucket(s); t.kind {
	case plain, lww, strict:
		var object client.Object
		object, err = b.Get(ctx, key)
		found.context = object.Context
		for _, sibling := range filter(object.Siblings, func(s client.Sibling) bool { return !s.Deleted }) {
			found.values = append(found.values, string(sibling.Value))
		}
	case counter:
		var count int64
		count, err = b.Counter(key).Value(ctx)
		found.values = incrementsOf(count)
	case set, gset:
		found.values, _, err = b.Set(key).Page(ctx, nil, keyWritesMax+1)
	case dataMap:
		var m *client.MapValue
		if m, err = b.Map(key).Value(ctx); err == nil {
			for field := range m.Registers {
				found.values = append(found.values, field)
			}
		}
	case register:
		var value []byte
		if value, err = b.Register(key).Value(ctx); err == nil {
			found.values = []string{string(value)}
		}
	case flag:
		var isOn bool
		if isOn, err = b.Flag(key).Enabled(ctx); isOn {
			found.least, found.most = 1, keyWritesMax
		}
		return found, err
	case hll:
		var n uint64
		n, err = b.HyperLogLog(key).Cardinality(ctx)
		return readResult{least: int(n), most: int(n)}, err
	}
	slices.Sort(found.values)
	found.least, found.most = len(found.values), len(found.values)
	if errors.Is(err, client.ErrNotFound) {
		err = nil
	}
	return found, err
}

// incrementsOf names the increments that make up a count. Each adds another power of four, so one
// that counts twice shows.
func incrementsOf(count int64) (values []string) {
	for rest := uint64(count); rest != 0; rest &= rest - 1 {
		bit := bits.TrailingZeros64(rest)
		if bit%2 != 0 {
			return []string{"the count " + strconv.FormatInt(count, 10)}
		}
		values = append(values, fmt.Sprint("v", bit/2))
	}
	return values
}

// read reads a key and checks the answer. It reports whether it got a correct answer.
func (r *sitesRun) read(ctx context.Context, s *site, t *sharedType, k *sharedKey) (readResult, bool) {
	for began := r.now(); !k.hasFailed && t.silentAt.Load() != s && ctx.Err() == nil; sleep(ctx, 200*time.Millisecond) {
		at := ledger.Read{Site: s.Name, Began: r.now()}
		found, err := t.fetch(ctx, s, k.name)
		at.Ended = r.now()
		r.report.count(t.String(), "the Go client", outcomeOfRead(err))
		if err != nil {
			if s.mayRefuse {
				break
			}
			if at.Ended-began < answerWithin {
				continue
			}
			if t.silentAt.Swap(s) != s {
				r.fail(t, "a key can't be read", fmt.Sprintf("most members of %s are up, and it answers: %v", s, err))
			}
			break
		}
		text := fmt.Sprint(found.values)
		if t.kind == flag || t.kind == hll {
			text, err = fmt.Sprint(found.least), k.JudgeCount(at, found.least, found.most)
		} else {
			err = k.Judge(at, found.values)
		}
		was, isKnown := k.shown[s]
		isFirstValue := !isKnown && found.most > 0
		if was != text && (was != "" || isFirstValue) {
			k.trace = append(k.trace, traceLine{at: at.Began, text: fmt.Sprintf("%s shows %s", s, text)})
		}
		k.shown[s] = text
		switch {
		case err == nil:
			return found, true
		case t.kind != counter || at.Ended-began > dipMax:
			r.failKey(t, k, errors.Unwrap(err).Error(), fmt.Sprintf("%s shows %s: %v", s, text, err))
		}
	}
	return readResult{}, false
}

// answerWithin is how long a site whose members have just started or stopped may fail to answer.
const answerWithin = 30 * time.Second

// review reads the open keys at some sites, and a share of the others.
func (r *sitesRun) review(ctx context.Context, percent int, types []*sharedType, sites ...*site) {
	each(types, func(t *sharedType) {
		keys := filter(t.keys, func(k *sharedKey) bool {
			return slices.Contains(t.open(), k) || chance(t.rng, percent)
		})
		each(keys, func(k *sharedKey) {
			for _, s := range sites {
				r.read(ctx, s, t, k)
			}
		})
	})
}
