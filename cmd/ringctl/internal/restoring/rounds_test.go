package restoring

import (
	"path/filepath"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

func TestLargeRestoreSendsPartitionsTogether(t *testing.T) {
	const n = 8000
	b, c := backup{records: numbered("t/a/", n)}, newTarget(t)
	c.Cluster.Workers = 3
	report, err := c.restore(b, func(request any) (any, error) {
		r, ok := request.(*ringdv1.RestoreRequest)
		if !ok {
			return nil, nil
		}
		out := allWritten(r)
		for i, record := range r.Records {
			if textOf(record) == "t/a/7000" {
				out.Results[i] = &ringdv1.RestoreResponse_Result{Outcome: ringdv1.RestoreResponse_KEPT}
			}
		}
		return out, nil
	})
	if err != nil || report != (Report{Written: n - 1, Kept: 1}) || !c.noted("7000") {
		t.Fatalf("%+v, %v, notes %q", report, err, c.notes)
	}
	bucket, sent, together := c.Cluster.Client.BucketType("t").Bucket("a"), make(map[string]bool), 0
	for _, r := range c.requests {
		partitions := make(map[int]bool)
		for _, record := range r.Records {
			sent[textOf(record)], partitions[bucket.Partition(string(record.Key.Key))] = true, true
		}
		if len(partitions) == 1 {
			together += len(r.Records)
		}
	}
	if len(sent) != n || together < n/3 {
		t.Errorf("%d of %d records were sent, and %d in calls of one partition", len(sent), n, together)
	}

	// A round that has failed in part is repeated as a whole.
	c.Journal = filepath.Join(t.TempDir(), "state")
	if _, err := c.restore(b, failAt("t/a/7000")); err == nil {
		t.Fatal("the restore has succeeded")
	}
	c.Resume = true
	if report, err = c.restore(b, nil); err != nil || report.Resumed < n/2 || report.Resumed > 7000 || report.Resumed+report.Written != n {
		t.Errorf("%+v, %v", report, err)
	}
}
