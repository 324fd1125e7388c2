package restoring

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// The target has 5 GB free.
func TestStricterSettingsComeAfterTheRecords(t *testing.T) {
	present := &ringdv1.GetSettingsResponse{Settings: []*ringdv1.Setting{
		{Name: "size", Kind: ringdv1.Setting_BYTES, Value: "1MiB", DefaultValue: "1MiB"},
		{Name: "count", Kind: ringdv1.Setting_COUNT, Value: "100", DefaultValue: "100"},
		{Name: diskReserveSetting, Kind: ringdv1.Setting_BYTES, Value: "512MiB", DefaultValue: "512MiB"},
	}}
	c := newTarget(t)
	for want, saved := range map[string]map[string]string{
		"map[count:1000] records map[size:4KiB]":       {"size": "4KiB", "count": "1000"},
		"map[size:2MiB] records map[count:7]":          {"size": "2MiB", "count": "7"},
		"map[count:7 size:31MiB] records map[count:7]": {"size": "31MiB", "count": "7"},
		"map[disk_reserve_bytes:1MiB] records":         {diskReserveSetting: "1MiB"},
		"records map[disk_reserve_bytes:1GiB]":         {diskReserveSetting: "1GiB"},
		"records":                                      {diskReserveSetting: "30GiB"},
	} {
		b := backup{records: recordsOf("t/b/k")}
		b.Settings = saved
		var steps []string
		_, err := c.restore(b, func(request any) (any, error) {
			switch r := request.(type) {
			case *ringdv1.GetSettingsRequest:
				return present, nil
			case *ringdv1.RestoreRequest:
				steps = append(steps, "records")
			case *ringdv1.UpdateSettingsRequest:
				if r.Values["size"] == "31MiB" && r.Values["count"] == "" {
					return nil, fakecluster.Failure(codes.InvalidArgument, "too large together")
				}
				if r.Values[versionFloorSetting] == "" { // the floor is raised by a request of its own
					steps = append(steps, fmt.Sprint(r.Values))
				}
				return new(ringdv1.UpdateSettingsResponse), nil
			}
			return nil, nil
		})
		if got := strings.Join(steps, " "); got != want || err != nil || c.noted("stays as it is") != (want == "records") {
			t.Errorf("got %s, %v, and the notes %q; want %s", got, err, c.notes, want)
		}
	}
}

func TestARequestRateComesAfterTheRecords(t *testing.T) {
	for _, name := range []string{"t", DefaultBucketType} {
		for _, resume := range []bool{false, true} {
			c := newTarget(t)
			c.Journal = filepath.Join(t.TempDir(), "journal")
			c.Resume = resume
			b := backup{records: recordsOf(name + "/b/k")}
			b.BucketTypes = backupfile.BucketTypes{{Name: name, N: 3, RequestRate: new(uint32(20))}}
			rate := func() uint32 {
				got, err := c.Cluster.Client.Admin().DescribeBucketType(t.Context(), &ringdv1.DescribeBucketTypeRequest{Name: name})
				check(t, err)
				return got.BucketType.GetRequestRate()
			}
			if _, err := c.restore(b, failAt(name+"/b/k")); err == nil || rate() != 0 {
				t.Errorf("type %s has the rate %d while it lacks records: %v", name, rate(), err)
			}
			if _, err := c.restore(b, nil); err != nil || rate() != 20 {
				t.Errorf("type %s has the rate %d after a second run with resume %t: %v", name, rate(), resume, err)
			}
		}
	}
}

func TestALimitThatCannotBeSetFailsTheRestore(t *testing.T) {
	b := backup{records: recordsOf("t/b/k")}
	b.Settings = map[string]string{"siblings_max": "7"}
	b.BucketTypes = backupfile.BucketTypes{{Name: "t", N: 3, RequestRate: new(uint32(20))}}
	for _, step := range []string{"UpdateSettings", "UpdateBucketType"} {
		report, err := newTarget(t).restore(b, func(request any) (any, error) {
			if fmt.Sprintf("%T", request) == "*ringdv1."+step+"Request" {
				return nil, fakecluster.Failure(codes.FailedPrecondition, "injected")
			}
			return nil, nil
		})
		if err == nil || report.Written != 1 {
			t.Errorf("%s fails: %+v, %v", step, report, err)
		}
	}
}
