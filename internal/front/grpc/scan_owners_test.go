package grpc

import (
	"context"
	"fmt"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// scanning gives a fixture the method Scan. Each bucket is empty.
type scanning struct{ *fixture }

func (s scanning) Scan(ctx context.Context, _ ring.PartitionID, _ replica.Parts, o replica.Options) (quorum.Parts, error) {
	return quorum.Parts{Done: true}, s.record(ctx, listCall{Options: o})
}

// A scan asks all owners that are up, so that it finds writes with w=1. If that fails, a majority has to do.
func TestScanAsksAllOwnersThatAreUp(t *testing.T) {
	const all, majority = replica.Count(3), replica.Quorum
	for name, c := range map[string]struct {
		prepare func(*fixture)
		want    []replica.Count // of the listing of buckets, and of the reads of two buckets
		fails   bool
	}{
		"all are up":         {prepare: func(*fixture) {}, want: []replica.Count{all, all, all}},
		"no owner is away":   {prepare: func(f *fixture) { f.dead["d"] = true }, want: []replica.Count{all, all, all}},
		"an owner is away":   {prepare: func(f *fixture) { f.dead["c"] = true }, want: []replica.Count{majority, majority, majority}},
		"two are away":       {prepare: func(f *fixture) { f.dead["b"], f.dead["c"] = true, true }, want: []replica.Count{majority, majority, majority}},
		"the listing fails":  {prepare: func(f *fixture) { f.failAt = 1 }, want: []replica.Count{all, majority, majority, majority}},
		"a read fails":       {prepare: func(f *fixture) { f.failAt = 2 }, want: []replica.Count{all, all, majority, majority}},
		"the majority fails": {prepare: func(f *fixture) { f.dead["c"], f.failAt = true, 2 }, want: []replica.Count{majority, majority}, fails: true},
		"n is 2": {
			prepare: func(f *fixture) { f.setType("default", func(b *replica.BucketType) { b.N = 2 }) },
			want:    []replica.Count{majority, majority, majority},
		},
		"strict keys": {
			prepare: func(f *fixture) { f.setType("default", func(b *replica.BucketType) { b.Linearizable = true }) },
			want:    []replica.Count{majority, majority, majority},
		},
		"counters": {
			prepare: func(f *fixture) { f.setType("default", func(b *replica.BucketType) { b.Data.Kind = crdt.Counter }) },
			want:    []replica.Count{all, all, all},
		},
	} {
		withFixture(t, func(t *testing.T, f *fixture) {
			f.names[0] = []string{"a", "b"}
			c.prepare(f)
			_, err := recordsOf(newKV(scanning{f}, f)).Scan(f.ctx, &ringdv1.ScanRequest{})
			equal(t, name+": the scan fails", err != nil, c.fails)
			var got []replica.Count
			for _, call := range f.calls {
				got = append(got, call.(listCall).R)
				equal(t, name+": fallbacks count", call.(listCall).Sloppy, replica.Off)
			}
			equal(t, name, got, c.want)
		})
	}
}

func TestASlowScanEndsItsPageAndGoesOn(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.names[0], f.latency = []string{"a", "b", "c"}, scanTime/3+time.Millisecond
		records := recordsOf(newKV(scanning{f}, f))
		page := must(records.Scan(f.ctx, &ringdv1.ScanRequest{}))
		wantMessage(t, page, `cursor{bucket:"b"}`)
		wantMessage(t, must(records.Scan(f.ctx, &ringdv1.ScanRequest{Cursor: page.Cursor})), "")
		equal(t, "the calls for two listings and three buckets", len(f.calls), 5)
	})
}

func TestScansAndRestoresAreRefusedUnderOverload(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.refusal = errBusy
		records := recordsOf(f.kv)
		_, err := records.Scan(f.ctx, &ringdv1.ScanRequest{})
		equal(t, "the scan", detailOf(err).GetMessage(), errBusy.Message)
		request := message[ringdv1.RestoreRequest](`bucket_type:"default" records{key{bucket_type:"default" bucket:"b" key:"k"} siblings{}}`)
		equal(t, "the record", must(records.Restore(f.ctx, request)).Results[0].Error.GetMessage(), errBusy.Message)
		f.wantCalls()

		f.refusal = nil
		release := f.fillWriteBudget()
		_, err = records.Restore(f.ctx, request)
		release()
		equal(t, fmt.Sprint("the request beyond the bytes for writes fails with ", err), detailOf(err).GetRetryAfter() != nil, true)
	})
}
