package feed

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringd/ringd/replica"
)

// bench is a small store on a fake clock. Each change there is one in each of 8 partitions.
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
	admin = User{ReadsType: true}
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

// gets checks how many changes a reader gets in each partition. A new group begins now.
func (b bench) gets(id GroupID, want int, prepare ...func(*streamOf)) {
	b.Helper()
	r := b.join(id, true, prepare...)
	b.must(r.finish(b.T))
	wantHandledOnce(b.T, want*smallSource.Partitions, r)
}

// beginsAnew deletes a group, and checks that it then gets all changes.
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

const keysOfGroup = 8 + 1
