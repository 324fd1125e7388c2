package restoring

import (
	"path/filepath"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/format/redisrecord"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

func TestRunsOfARedisKeyAreRestoredTogether(t *testing.T) {
	b := backup{Header: backupfile.Header{ID: "A", BucketTypes: backupfile.BucketTypes{{Name: redisrecord.Type, N: 3}}}}
	add := func(e *ringdv1.Entry) {
		b.records = append(b.records, &ringdv1.Record{Key: recordOf("redis/0/group").Key, Entry: e})
	}
	add(redisrecord.KeyEntry(1, "small"))
	for from := range 3 * batchRecords {
		add(redisrecord.RunEntry(2, "large", from))
	}
	add(redisrecord.KeyEntry(2, "large"))

	c := newTarget(t)
	c.Journal, c.Resume, c.Cluster.Workers = filepath.Join(t.TempDir(), "journal"), true, 4
	// restore expects the records from next on in order, and fails after so many requests.
	restore := func(next, requests int) (Report, error) {
		return c.restore(b, func(request any) (any, error) {
			switch r := request.(type) {
			case *ringdv1.StatusRequest:
				return &ringdv1.StatusResponse{ClusterId: fakecluster.ClusterID, UptimeSeconds: 3600}, nil
			case *ringdv1.RestoreRequest:
				if requests--; requests < 0 {
					return nil, fakecluster.Failure(codes.Unavailable, "injected")
				}
				if textOf(r.Records[0]) != textOf(b.records[next]) {
					t.Errorf("a request begins with %q, and not with record %d", textOf(r.Records[0]), next)
				}
				next += len(r.Records)
			}
			return nil, nil
		})
	}
	if report, err := restore(0, 2); err == nil || report.Written != 2*batchRecords {
		t.Fatalf("the interrupted restore: %+v, %v", report, err)
	}
	journal := c.Journal
	c = newTarget(t) // the first cluster may still get a request that was cancelled
	c.Journal, c.Resume, c.Cluster.Workers = journal, true, 4
	if report, err := restore(1, 4); err != nil || report.Resumed != 1 {
		t.Errorf("the resumed restore: %+v, %v", report, err)
	}
}
