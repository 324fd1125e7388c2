package feed

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringd/ringd/replica"
)

// bench is a test with a small fake store and a fake clock. The store has 8 partitions, and change(n) makes n changes
// in each of them.
type bench struct {
	*testing.T
	*store
}

func onBench(t *testing.T, name string, test func(bench)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(bench{t, newSmallStore()}) })
	})
}

var (
	shop  = GroupID{Type: "t", Bucket: "shop", Name: "g"}
	admin = User{AdministersBucket: true, AdministersType: true}
)

func named(name string) GroupID      { return GroupID{Type: "t", Bucket: "shop", Name: name} }
func inBucket(bucket string) GroupID { return GroupID{Type: "t", Bucket: bucket, Name: "g"} }

func as(user string) func(*streamOf) { return func(r *streamOf) { r.user = User{Name: user} } }

func resuming(r *streamOf) { r.resumes = true }

func (b bench) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b bench) join(id GroupID, fromNow bool, prepare ...func(*streamOf)) *streamOf {
	source := Source{Type: id.Type, Bucket: id.Bucket, Feed: b.State().BucketTypes[id.Type].Feed, Partitions: smallSource.Partitions, FromNow: fromNow}
	return b.follow(b.T, source, id.Name, func(r *streamOf) {
		for _, p := range prepare {
			p(r)
		}
	})
}

// gets runs a reader of the group until it has caught up, and checks that it got want changes per partition. If the
// group is new, it skips the earlier changes.
func (b bench) gets(id GroupID, want int, prepare ...func(*streamOf)) {
	b.Helper()
	r := b.join(id, true, prepare...)
	b.must(r.finish(b.T))
	wantHandledOnce(b.T, want*smallSource.Partitions, r)
}

// beginsAnew deletes a group, and checks that a new group of the same name gets all changes from the start.
func (b bench) beginsAnew(id GroupID, by User) {
	b.Helper()
	b.delete(id, by, true)
	r := b.join(id, false)
	b.must(r.finish(b.T))
	wantHandledOnce(b.T, int(b.written[0])*smallSource.Partitions, r)
}

func (b bench) delete(id GroupID, by User, wantFound bool) {
	b.Helper()
	if found, err := b.groups().Delete(b.Context(), id, by); found != wantFound || err != nil {
		b.Fatalf("deleting %v: %v, %v", id, found, err)
	}
}

func (b bench) wantRefusal(err error, words string) {
	b.Helper()
	if replica.KindOf(err) != replica.KindPrecondition || !strings.Contains(err.Error(), words) {
		b.Fatalf("got %v; want a refusal with %q", err, words)
	}
}

func (b bench) isRefused(id GroupID, why string, prepare ...func(*streamOf)) {
	b.Helper()
	for _, fromNow := range []bool{true, false} {
		b.wantRefusal(b.join(id, fromNow, prepare...).finish(b.T), why)
	}
}

func (b bench) switchOffAndOn() {
	feed := b.State().BucketTypes["t"].Feed
	feed.ID++
	b.setFeed("t", feed)
}

func (b bench) hasKeys(want int) {
	b.Helper()
	if keys := b.keys(); len(keys) != want {
		b.Errorf("the store has %d keys, want %d: %v", len(keys), want, keys)
	}
}

// keysOfGroup is how many keys a group stores: a position for each partition, and the list of its readers.
const keysOfGroup = 8 + 1
