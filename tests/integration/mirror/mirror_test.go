package mirror_test

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

func TestMirror(t *testing.T) {
	small, large := startCluster(t, 8), startCluster(t, 32)
	var all sync.WaitGroup
	defer all.Wait()
	run := func(name string, home, other *member.Member, test func(t *testing.T, home, standby site)) {
		all.Go(func() {
			t.Run(name, func(t *testing.T) { test(t, share(t, home, name, false), share(t, other, name, true)) })
		})
	}
	run("to-more-partitions", small, large, testFollows)
	run("to-fewer-partitions", large, small, testFollows)
	run("first-copy", large, small, testFirstCopyResumes)
	run("long-absence", small, large, testAbsenceBeyondRetention)
	run("slow-copier", small, large, testSlowCopier)
	run("hanging-change", small, large, testCheckpointWhileAChangeHangs)
	run("hanging-first-copy", small, large, testCheckpointWhileTheFirstCopyHangs)
	run("rounds", small, large, testRoundsOverlap)
	run("backlog", small, large, testBacklog)
	run("late-copier", small, large, testCopierAfterPromotion)
	run("handover", small, large, testHandoverAndBack)
	run("transaction", small, large, testHandoverAwaitsTransactions)
	run("verify", small, large, testVerify)
	run("read-only", small, large, testClientsCannotWrite)
}

func testFollows(t *testing.T, home, standby site) {
	big := strings.Repeat("x", 1<<20)
	home.put("old", "1", client.WithTTL(time.Hour), client.ContentType("text/plain"), client.Metadata(map[string]string{"by": "ann"}))
	home.put("big", big)
	standby.copyFrom(home).awaitCaughtUp()
	got, want := standby.get("old"), home.get("old")
	if got.Version = want.Version; !reflect.DeepEqual(got, want) {
		t.Errorf("the mirror has %+v, want %+v", got, want)
	}
	standby.await("big", big)
	for _, value := range []string{"1", "2", "1"} {
		home.put("new\xff", value)
		standby.await("new\xff", value)
	}
	home.delete("old")
	standby.await("old", "")
	home.put("old", "again")
	standby.await("old", "again")
	must(t, errOf(home.bucket("b").Expire(t.Context(), "old", 100*time.Millisecond)))
	standby.await("old", "")
}

// fill writes keys of several buckets into one partition, so that they take several pages.
func fill(t *testing.T, home site, keys int) {
	agreed := home.member.State()
	for _, bucket := range []string{"a", "b", "c"} {
		for i, left := 0, keys/3; left > 0; i++ {
			if key := fmt.Sprint(i); agreed.Partition(replica.Key{Type: home.name, Bucket: bucket, Key: key}) == 0 {
				must(t, errOf(home.bucket(bucket).Put(t.Context(), key, []byte(key))))
				left--
			}
		}
	}
}

func testFirstCopyResumes(t *testing.T, home, standby site) {
	const keys = 600
	fill(t, home, keys)
	var answers atomic.Int64
	throttled := standby
	throttled.throttle = func(time.Time, int) time.Duration { return time.Duration(answers.Add(1)-1) * time.Hour }
	first := throttled.copyFrom(home)
	var copied int64
	wait.Until(t, "the rate holds up one section", func() bool {
		isHeld, status := answers.Load() == 2, first.status.Load()
		if status != nil {
			copied = status.SentKeys
		}
		return isHeld && copied > 0 && status.Unsettled == status.Cells/8
	})
	first.stop()
	if rest := standby.copyFrom(home).awaitCaughtUp().status.Load().SentKeys; rest == 0 || copied+rest > keys {
		t.Errorf("%d of %d keys were copied at first, and %d afterwards", copied, keys, rest)
	}
	if verdict, _ := standby.verify(home); verdict.Keys != keys || verdict.Differing+verdict.CellsLeft != 0 {
		t.Errorf("got %+v", verdict)
	}
	if again := standby.copyFrom(home).awaitCaughtUp().status.Load(); again.Comparisons+again.SentKeys != 0 {
		t.Errorf("a new copier repeats work: %+v", again)
	}
}

// later is a member for which more than the feed's retention has passed.
type later struct{ *member.Member }

func (l later) TimeOfDay() clock.Span {
	now := l.Member.TimeOfDay()
	now.Earliest = now.Earliest.Add(2 * time.Hour)
	return now
}

func testAbsenceBeyondRetention(t *testing.T, home, standby site) {
	for _, key := range []string{"deleted", "changed", "same"} {
		home.put(key, "1")
	}
	standby.copyFrom(home).awaitCaughtUp().stop()
	home.delete("deleted")
	home.put("changed", "2")
	home.through = later{home.member}
	if status := standby.copyFrom(home).awaitCaughtUp().status.Load(); status.Comparisons != 8 || status.SentKeys != 2 {
		t.Errorf("got %+v, want a comparison of each section, and two keys", status)
	}
	standby.has("deleted", "")
	standby.has("changed", "2")
	standby.has("same", "1")
}

// stalled is a member whose copier stops for good before its first write of a key.
type stalled struct {
	*member.Member
	held atomic.Pointer[replica.Write]
}

func (s *stalled) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	if w.Mirrored == nil {
		return s.Member.Write(ctx, w)
	}
	s.held.Store(&w)
	<-ctx.Done()
	return quorum.Result{}, ctx.Err()
}

func testSlowCopier(t *testing.T, home, standby site) {
	for _, newer := range []string{"", "new", "newer"} {
		home.put("k", "stale")
		slow, through := standby, &stalled{Member: standby.member}
		slow.through = through
		first := slow.copyFrom(home)
		wait.Until(t, "the slow copier has read the home", func() bool { return through.held.Load() != nil })
		first.stop()
		if newer == "" {
			standby.has("k", "") // the placeholder is no value
			home.delete("k")
		} else {
			home.put("k", newer)
		}
		standby.copyFrom(home).awaitCaughtUp().stop()
		if _, err := standby.member.Write(t.Context(), *through.held.Load()); replica.KindOf(err) != replica.KindPrecondition {
			t.Errorf("the late write: got %v, want a failed condition", err)
		}
		standby.has("k", newer)
	}
}

func testCopierAfterPromotion(t *testing.T, home, standby site) {
	late := standby.copyFrom(home).awaitCaughtUp()
	standby.moveHome(0)
	standby.put("k", "promoted")
	home.put("k", "late")
	if err := late.awaitEnd(); replica.KindOf(err) != replica.KindAborted {
		t.Errorf("the copier has ended with %v", err)
	}
	standby.has("k", "promoted")
}

func testHandoverAndBack(t *testing.T, home, standby site) {
	hasTakenOver := func() bool {
		job := standby.job(home, nil)
		has, err := mirror.HasTakenOver(t.Context(), job.Member, job.Type, job.Link, 1)
		must(t, err)
		return has
	}
	home.put("same", "1")
	standby.copyFrom(home).awaitCaughtUp().stop()
	home.put("last", "1")
	if home.moveHome(1); hasTakenOver() {
		t.Error("the mirror has taken over without the last write")
	}
	if err := home.copyFrom(standby).awaitEnd(); replica.KindOf(err) != replica.KindPrecondition {
		t.Errorf("copying from a mirror that is behind: got %v", err)
	}
	last := standby.copyFrom(home)
	wait.Until(t, "the mirror has taken over", hasTakenOver)
	last.stop()
	standby.has("last", "1")
	standby.moveHome(0)
	standby.delete("last")
	if copied := home.copyFrom(standby).awaitCaughtUp().status.Load().SentKeys; copied != 1 {
		t.Errorf("the former home has copied %d keys, want only the changed one", copied)
	}
	home.has("last", "")
}

func testVerify(t *testing.T, home, standby site) {
	const keys = 200
	for i := range keys {
		home.put(fmt.Sprint(i), "1")
	}
	standby.copyFrom(home).awaitCaughtUp().stop()
	if verdict, bytes := home.verify(standby); verdict.Keys != keys || verdict.Differing != 0 || bytes > 2*keys {
		t.Errorf("equal sites: got %+v for %d bytes", verdict, bytes)
	}
	home.delete("0")
	home.put("1", "2")
	home.put("new", "1")
	verdict, _ := standby.verify(home)
	got := make(map[string][2]bool)
	for _, d := range verdict.Examples {
		got[d.Key.Key] = [2]bool{d.Here != 0, d.There != 0}
	}
	if want := (map[string][2]bool{"0": {true, false}, "1": {true, true}, "new": {false, true}}); verdict.Differing != 3 || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", verdict)
	}
	standby.has("0", "1")
}

func testClientsCannotWrite(t *testing.T, home, standby site) {
	home.put("k", "1")
	standby.copyFrom(home).awaitCaughtUp()
	ctx, b, value, conn := t.Context(), standby.bucket("b"), []byte("2"), standby.member.Client().Conn()
	key := &ringdv1.Key{BucketType: standby.name, Bucket: []byte("b"), Key: []byte("k")}
	for what, err := range map[string]error{
		"put":          errOf(b.Put(ctx, "k", value)),
		"overwrite":    errOf(b.Put(ctx, "k", value, client.Overwrite())),
		"at most once": errOf(ringdv1.NewKVClient(conn).Put(ctx, &ringdv1.PutRequest{Key: key, Options: &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_AT_MOST_ONCE}})),
		"delete":       errOf(b.Delete(ctx, "k")),
		"expire":       errOf(b.Expire(ctx, "k", time.Millisecond)),
		"batch":        b.BatchPut(ctx, []client.PutItem{{Key: "x", Value: value}, {Key: "y", Value: value}})[1].Err,
		"drop":         b.Drop(ctx),
		"lock":         errOf(ringdv1.NewLocksClient(conn).Acquire(ctx, &ringdv1.AcquireLockRequest{Key: key})),
		"renewal":      errOf(ringdv1.NewLocksClient(conn).Renew(ctx, &ringdv1.RenewLockRequest{Key: key, LeaseId: "l", Token: 1})),
		"release":      errOf(ringdv1.NewLocksClient(conn).Release(ctx, &ringdv1.ReleaseLockRequest{Key: key, LeaseId: "l", Token: 1})),
		"if absent":    errOf(b.Put(ctx, "k", value, client.IfAbsent())),
		"restore":      errOf(ringdv1.NewRecordsClient(conn).Restore(ctx, &ringdv1.RestoreRequest{BucketType: standby.name})),
		"the member":   errOf(standby.member.Write(ctx, replica.Write{Key: replica.Key{Type: standby.name, Bucket: "b", Key: "k"}})),
	} {
		if err == nil || !strings.Contains(err.Error(), "write at its home site, or promote") {
			t.Errorf("%s: got %v", what, err)
		}
	}
	standby.has("k", "1")
}
