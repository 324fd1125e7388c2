package vnode_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/vnodetest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

const (
	// The tagged objects have 12,000 index entries, and fit into one message of any kind.
	taggedObjects, tagsEach = 60, 200
	// stepOpsMax is a full batch, and the changes for the object that has filled it.
	stepOpsMax = 4096 + 3*tagsEach
)

// tagged returns objects of the default type in sharedCell, in key order. Each has tagsEach terms of its own.
func (b *bench) tagged(prefix string) (items []replica.Item) {
	for i := 0; len(items) < taggedObjects; i++ {
		name := fmt.Sprintf("%s%05d", prefix, i)
		if !sharedCell.Has(b.config.BucketTypes["default"].Hash(b.config.Ring, "b", name)) {
			continue
		}
		tags := make([]string, tagsEach)
		for j := range tags {
			tags[j] = fmt.Sprintf(`"%s-%d"`, name, j)
		}
		dot := foreign(50)
		dot.Counter = uint64(prefix[0])<<20 + uint64(i)
		s := replicated(name, `{"tags":[`+strings.Join(tags, ",")+`]}`, dot)
		items = append(items, replica.Item{Key: s.Key, Object: s.Object})
	}
	return items
}

// indexTags gives the default type an index of tags.
func (b *bench) indexTags() {
	t := b.config.BucketTypes["default"]
	t.Indexes = "tags"
	t.Separator = "/" // for the local copy, whose entries the tests count
	b.config.BucketTypes["default"] = t
	b.install()
}

// withTagged stores indexed objects, which have many more entries than a step may write.
func (b *bench) withTagged() {
	b.indexTags()
	b.do(replica.Transfer{Items: b.tagged("stored")})
}

// copied returns a bench with a new executor on a copy of the disk of b, which takes no more writes.
func (b *bench) copied(t *testing.T) *bench {
	c := *b
	c.t = t
	c.now = time.Now() // as in messagesForOwner
	c.config.Random = func() uint64 { return everyIncarnation }
	c.config.TableBytes = 1
	c.crash()
	return &c
}

// doInShortSteps sends a request that has to succeed, and checks that no step makes more than stepOpsMax changes.
func (b *bench) doInShortSteps(m replica.Message) (answer replica.Message) {
	b.t.Helper()
	ops := 0
	for events := []vnode.Event{b.address(m)}; len(events) > 0; {
		var synced []vnode.Event
		for fx := range vnodetest.Steps(b.machine, b.now, b.disk, b.noteRead, events...) {
			if fx.Batch != nil {
				ops = max(ops, fx.Batch.Len())
				_, err := b.disk.Apply(fx.Batch)
				noError(b.t, err)
				synced = append(synced, vnode.Synced{Batch: fx.ID})
			}
			if len(fx.Answers) > 0 && answer == nil {
				answer = fx.Answers[0].Envelope.Message
			}
		}
		events = synced
	}
	if f, failed := answer.(replica.Failure); failed || answer == nil {
		b.t.Fatalf("the answer is %T %v", answer, f.Err)
	}
	if ops > stepOpsMax {
		b.t.Errorf("a step has made %d changes, want at most %d", ops, stepOpsMax)
	}
	return answer
}

func (b *bench) termEntries() int {
	entries, _ := b.records(storage.TermsRange(uint32(partition)))
	return len(entries)
}

// TestNoMessageMakesALongStep sends every kind of message to a vnode with many index entries. The steps read nothing
// from the store (see vnodetest.Steps), so their changes are all of their store operations.
func TestNoMessageMakesALongStep(t *testing.T) {
	for b, messages := range everyMessage(t, (*bench).withTagged) {
		for _, m := range messages {
			t.Run(fmt.Sprintf("%T", b.address(m).Envelope.Message), func(t *testing.T) { b.copied(t).doInShortSteps(m) })
		}
	}
}

// TestManyIndexEntriesTakeSeveralSteps sends the messages that change many objects. No entry may get lost between the steps.
func TestManyIndexEntriesTakeSeveralSteps(t *testing.T) {
	const entries = taggedObjects * tagsEach
	owner := newOwnerOfAll(t)
	owner.withTagged()
	before := owner.termEntries()
	items, stored := owner.tagged("new"), owner.tagged("stored")
	var emptied []replica.Item
	for _, item := range stored {
		emptied = append(emptied, replica.Item{Key: item.Key})
	}
	last := foreign(50)
	last.Counter = 1 << 40
	for name, c := range map[string]struct {
		message replica.Message
		added   int
	}{
		"a transfer":   {replica.Transfer{Items: items}, entries},
		"a bulk store": {replica.Store{Key: items[0].Key, Object: items[0].Object, Also: items[1:]}, entries},
		"an import":    {replica.Import{Cell: sharedCell, Items: items}, entries},
		"a revert":     {replica.Revert{Cell: sharedCell, Items: emptied, Held: replica.CellVectors{covering(last)}}, -entries},
	} {
		t.Run(name, func(t *testing.T) {
			b := owner.copied(t)
			switch a := b.doInShortSteps(c.message).(type) {
			case replica.TransferAnswer:
				b.equal("changed objects", a.Changed, taggedObjects)
			case replica.RevertAnswer:
				b.equal("reverted keys", len(a.Keys), taggedObjects)
			}
			b.equal("further entries", b.termEntries()-before, c.added)
		})
	}
	t.Run("new keys", func(t *testing.T) {
		b, m := owner.copied(t), set(items[0].Key.Key, "")
		for _, item := range items {
			w := set(item.Key.Key, string(object(t, replica.ReadAnswer{Object: item.Object}).Siblings[0].Value)).Write
			w.IfAbsent = true
			m.NewKeys = append(m.NewKeys, w)
		}
		answer := b.doInShortSteps(m)
		b.equal("further entries", b.termEntries()-before, len(answer.(replica.Prepared).Taken)*tagsEach)
	})
	t.Run("a drop", func(t *testing.T) {
		b := owner.copied(t)
		b.config.BucketTypes = map[string]replica.BucketType{"default": {N: 3, Indexes: "tags", Separator: "/"}}
		b.crash()
		before := b.termEntries()
		for m := (replica.DropBucket{From: stored[0].Key, Cut: covering(last)}); m.From.Key != ""; {
			answer := b.doInShortSteps(m)
			m.From.Key = answer.(replica.DropBucketAnswer).Next
		}
		if left := b.termEntries(); before-left < entries {
			t.Errorf("%d of %d entries are left", left, before)
		}
	})
}

func TestAnIndexWithManyEntriesIsBuiltInShortSteps(t *testing.T) {
	b := newOwner(t)
	b.do(replica.Transfer{Items: b.tagged("stored")})
	b.indexTags()
	for isDone := false; !isDone; {
		answer := b.doInShortSteps(replica.BuildIndexes{})
		isDone = answer.(replica.WorkAnswer).Done
	}
	b.equal("entries", b.termEntries(), taggedObjects*tagsEach)
}

// Bulk writes that arrive together don't add up to one long step.
func TestBulkWritesWaitForAnotherStep(t *testing.T) {
	b := withVersions(t, 0)
	b.do(set("loaded", "v"))
	var events []vnode.Event
	for i := range 200 {
		keys := make([]string, 64)
		for j := range keys {
			keys[j] = fmt.Sprint(i, "-", j)
		}
		events = append(events, b.address(setNew(keys...)))
	}
	written := 0
	for fx := range vnodetest.Steps(b.machine, b.now, b.disk, b.noteRead, events...) {
		if fx.Batch == nil {
			continue
		}
		if fx.Batch.Len() > stepOpsMax {
			t.Errorf("a step has made %d changes", fx.Batch.Len())
		}
		_, err := b.disk.Apply(fx.Batch)
		noError(t, err)
		for _, a := range fx.Answers {
			written += len(a.Envelope.Message.(replica.Prepared).Taken)
		}
	}
	b.equal("written keys", written, 200*64)
}

// A vnode that indexes its kept objects must not take a full batch for the end of its last page.
func TestKeptObjectsWithManyEntriesAreAllIndexed(t *testing.T) {
	b := newOwner(t)
	b.withTagged()
	b.assign(0, fourth, 5)
	entries := b.termEntries()
	b.tamper(func(changes *storage.Batch) { changes.DeleteRange(storage.TermsRange(uint32(partition))) })
	b.lose()
	b.assign(0, self, 6)
	b.do(replica.TakeSlot{Move: 6})
	b.equal("entries", b.termEntries(), entries)
}

// A crash or a read between two steps would find half of an update.
func TestPartsOfACRDTAreStoredInOneStep(t *testing.T) {
	b := newOwner(t)
	large := strings.Repeat("v", 2<<20)
	m := storeBoth(replicated("a", large, foreign(1)), replicated("b", large, foreign(2)))
	m.Key = counterPart(crdt.Folded())
	m.Also[0].Key = counterPart(crdt.Record(causal.NewRequestID(b.now, [10]byte{})))
	b.do(set("loaded", "v"))
	b.equal("failures", b.step(b.address(m))["r"], []replica.Message(nil))
	b.equal("batches", len(b.open), 1)
}
