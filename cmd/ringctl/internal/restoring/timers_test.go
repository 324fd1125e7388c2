package restoring

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// The member gets none of the entities, as after a failover. It answers the last batch after two rounds of empty requests.
func TestAResumedRestoreKeepsNamingTheServicesWithTimers(t *testing.T) {
	const timed = `{"ringd_entity":1,"timers":{"t":1}}`
	b := backup{records: recordsOf("t/a/1 t/b/1 t/idle/1 t/json/1 u/plain/1")}
	b.BucketTypes = backupfile.BucketTypes{{Name: "t", N: 3, Strict: true}, {Name: "u", N: 3}}
	for i, value := range []string{timed, timed, `{"ringd_entity":1,"state":1}`, `{"timers":{"t":1}}`, timed} {
		b.records[i].Siblings = []*ringdv1.Sibling{{Value: []byte(value)}}
	}
	c := newTarget(t)
	c.Journal = filepath.Join(t.TempDir(), "journal")
	if _, err := c.restore(b, failAt("u/plain/1")); err == nil {
		t.Fatal("the restore was not interrupted")
	}

	named := make(chan string, 1000)
	c.Resume = true
	c.Cluster.Client = fakecluster.DialScripted(t, func(ctx context.Context, request any) (any, error) {
		r, ok := request.(*ringdv1.RestoreRequest)
		if ok && len(r.Records) == 0 {
			named <- r.BucketType + "/" + string(r.Bucket)
		}
		for times := map[string]int{}; ok && len(r.Records) > 0 && min(times["t/a"], times["t/b"]) < 2; {
			select {
			case bucket := <-named:
				if times[bucket]++; bucket != "t/a" && bucket != "t/b" {
					t.Errorf("an empty request names %s", bucket)
					ok = false
				}
			case <-time.After(time.Minute):
				t.Errorf("empty requests have named %v", times)
				ok = false
			}
		}
		return c.serve(ctx, request)
	})
	if report, err := c.restore(b, nil); err != nil || report.Resumed != 4 || report.Written != 1 {
		t.Errorf("got %+v, %v", report, err)
	}
}
