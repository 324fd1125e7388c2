package restoring

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/spotcheck"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// lacking returns a script for a cluster that lacks the keys with one of the given prefixes, like "t/b/00".
func lacking(prefixes ...string) func(any) (any, error) {
	return func(request any) (any, error) {
		r, ok := request.(*ringdv1.GetRequest)
		if ok && slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(textOf(&ringdv1.Record{Key: r.Key}), p) }) {
			return new(ringdv1.GetResponse), nil
		}
		return nil, nil
	}
}

// withStatus returns a script for a cluster whose members all have the given generation and uptime.
func withStatus(generation, uptimeSeconds uint64) func(any) (any, error) {
	return func(request any) (any, error) {
		if _, ok := request.(*ringdv1.StatusRequest); !ok {
			return nil, nil
		}
		return &ringdv1.StatusResponse{
			ClusterId: fakecluster.ClusterID, Replicas: 3, Epoch: &ringdv1.Epoch{Generation: generation}, UptimeSeconds: uptimeSeconds,
		}, nil
	}
}

// inTurn returns a script that asks before until the first records arrive, and after from then on. Either may be nil.
func inTurn(before, after func(any) (any, error)) func(any) (any, error) {
	return func(request any) (any, error) {
		if _, ok := request.(*ringdv1.RestoreRequest); ok {
			before = after
		}
		if before == nil {
			return nil, nil
		}
		return before(request)
	}
}

// either returns a script that asks b what a leaves open.
func either(a, b func(any) (any, error)) func(any) (any, error) {
	return func(request any) (any, error) {
		if response, err := a(request); response != nil || err != nil {
			return response, err
		}
		return b(request)
	}
}

func expiring(all []*ringdv1.Record, at time.Time) []*ringdv1.Record {
	for _, r := range all {
		r.Siblings = []*ringdv1.Sibling{{ExpiryUnixMs: at.UnixMilli()}}
	}
	return all
}

func TestAResumeSkipsOnlyWhatTheClusterStillHas(t *testing.T) {
	past := time.Now().Add(-time.Minute)
	b := backup{records: slices.Concat(
		numbered("t/b/", 300), expiring(numbered("t/expired/", 9), past), recordsOf("t/one/k"),
		expiring(numbered("t/partly/", 9), past), recordsOf("t/partly/stays"), numbered("u/b/", 9),
	)}
	usual := withStatus(1, 3600)
	for name, row := range map[string]struct {
		script     func(any) (any, error)
		startsOver string
	}{
		"nothing has happened":          {usual, ""},
		"clients have deleted two keys": {lacking("t/b/0000", "t/b/0001"), ""},
		"keys have expired":             {lacking("t/expired/", "t/partly/0"), ""},
		"a drop":                        {lacking("t/b/"), "bucket b of type t has lost keys"},
		"a drop, and a new write":       {lacking("t/b/0001", "t/b/0002", "t/b/0003", "t/b/0004"), "bucket b of"},
		"a drop of one key":             {lacking("t/one/"), "bucket one of"},
		"a drop after an expiry":        {lacking("t/partly/"), "bucket partly of"},
		"a recovery":                    {withStatus(2, 3600), "in a recovery"},
		"a restart of all members":      {withStatus(1, 0), "disk snapshots"},
	} {
		c := newTarget(t)
		c.Journal, c.Resume = filepath.Join(t.TempDir(), "journal"), true
		if _, err := c.restore(b, either(failAt("u/b/0000"), usual)); err == nil {
			t.Fatal("the first run has succeeded")
		}
		after := usual
		if name == "a recovery" {
			after = row.script
		}
		report, err := c.restore(b, inTurn(either(row.script, usual), after))
		want := Report{Resumed: 320, Written: 9}
		if row.startsOver != "" {
			want = Report{Written: 329}
		}
		if report != want || err != nil || !c.noted(row.startsOver) {
			t.Errorf("%s: %+v, %v, and the notes %q", name, report, err, c.notes)
		}
	}
}

func TestAResumeRepeatsATypeThatMayHaveLostKeysWithMembers(t *testing.T) {
	// withMembers returns a script for a cluster in which type t has n replicas.
	withMembers := func(n uint32, members []*ringdv1.Member) func(any) (any, error) {
		return func(request any) (any, error) {
			if _, ok := request.(*ringdv1.ListBucketTypesRequest); ok {
				return &ringdv1.ListBucketTypesResponse{BucketTypes: []*ringdv1.BucketType{{Name: "t", N: n}, {Name: "u", N: 3}}}, nil
			}
			response, err := withStatus(1, 3600)(request)
			if status, ok := response.(*ringdv1.StatusResponse); ok {
				status.Members = members
			}
			return response, err
		}
	}
	x, y, z := &ringdv1.Member{Id: "x"}, &ringdv1.Member{Id: "y"}, &ringdv1.Member{Id: "z"}
	b := backup{records: append(numbered("t/b/", 300), recordOf("u/b/k"))}
	for _, row := range []struct {
		n          uint32
		left       []*ringdv1.Member
		startsOver bool
	}{
		{1, []*ringdv1.Member{x, y, z}, false},
		{1, []*ringdv1.Member{x, y, {Id: "new"}}, true},
		{1, []*ringdv1.Member{x, y, {Id: "z", State: "gone"}}, true},
		{3, []*ringdv1.Member{x, y}, false},
		{3, []*ringdv1.Member{x}, true},
	} {
		c := newTarget(t)
		c.Journal, c.Resume = filepath.Join(t.TempDir(), "journal"), true
		if _, err := c.restore(b, either(failAt("u/b/k"), withMembers(row.n, []*ringdv1.Member{x, y, z}))); err == nil {
			t.Fatal("the first run has succeeded")
		}
		report, err := c.restore(b, withMembers(row.n, row.left))
		if (report.Resumed == 0) != row.startsOver || err != nil {
			t.Errorf("%v: %+v, %v, and the notes %q", row, report, err, c.notes)
		}
	}
}

func TestAResumeRepeatsOnlyTheTypeThatHasLostKeys(t *testing.T) {
	s := newLarge(t, &ringdv1.BucketType{Name: "t", N: 3}, numbered("t/b/", 80))
	other := newLarge(t, &ringdv1.BucketType{Name: "u", N: 3}, numbered("u/b/", 70)).chain[0]
	whole := s.chain[0]
	whole.BucketTypes = append(whole.BucketTypes, other.BucketTypes...)
	whole.Layers[0].Sections = append(whole.Layers[0].Sections, other.Layers[0].Sections...)
	c := newTarget(t)
	c.Journal, c.Resume = filepath.Join(t.TempDir(), "journal"), true
	if _, err := c.restoreChain(s.chain, withSeed(5, lacking("u/"))); err == nil || !c.noted("records of the bucket types u") {
		t.Fatalf("the first run: %v, and the notes %q", err, c.notes)
	}
	report, err := c.restoreChain(s.chain, withSeed(5, inTurn(lacking("u/"), nil)))
	if report != (Report{Resumed: 80, Written: 70}) || err != nil {
		t.Errorf("the second run: %+v, %v", report, err)
	}
}

// The keys that expire last are those that the restore writes after the drop.
func TestARestoreNoticesADropOfKeysThatExpireEarlier(t *testing.T) {
	records := numbered("t/b/", 20)
	for i := range records {
		expiring(records[i:i+1], time.Now().Add(time.Duration(i+1)*time.Hour))
	}
	_, err := newTarget(t).restore(backup{records: records}, either(lacking("t/b/000"), withStatus(1, 3600)))
	if !strings.Contains(fmt.Sprint(err), "restored keys are gone from bucket b of type t:") {
		t.Errorf("the restore ends with %v", err)
	}
}

// The second run writes the sampled keys again, and is interrupted before its journal counts anything.
func TestProgressThatWasLostStaysForgotten(t *testing.T) {
	for _, resumes := range []bool{true, false} {
		c, b := interrupted(t, Selection{})
		c.Resume = resumes
		if _, err := c.restore(b, either(lacking("t/"), failAt("t/b/k/0001"))); err == nil {
			t.Fatal("the second run has succeeded")
		}
		c.Resume = true
		if report, err := c.restore(b, nil); report.Resumed > 0 || err != nil {
			t.Errorf("after a run with resume %t: %+v, %v", resumes, report, err)
		}
	}
}

func TestAResumeRepeatsATypeWithTooManyBucketsToCheck(t *testing.T) {
	var b backup
	for i := range 1200 {
		b.records = append(b.records, recordOf(fmt.Sprintf("t/%04d/%s", i, strings.Repeat("k", 1000))))
	}
	b.records = append(b.records, recordOf("u/b/k"))
	c := newTarget(t)
	c.Journal, c.Resume = filepath.Join(t.TempDir(), "journal"), true
	if _, err := c.restore(b, failAt("u/b/k")); err == nil {
		t.Fatal("the first run has succeeded")
	}
	if report, err := c.restore(b, nil); report != (Report{Written: 1201}) || err != nil || !c.noted("too many buckets") {
		t.Errorf("%+v, %v, and the notes %q", report, err, c.notes)
	}
}

func TestARestoreFailsIfTheClusterLosesItsRecordsMeanwhile(t *testing.T) {
	b := backup{records: append(numbered("t/b/", 300), recordOf("t/one/k"))}
	usual := withStatus(1, 3600)
	typeDeleted := func(request any) (any, error) {
		if _, ok := request.(*ringdv1.RingRequest); ok {
			return &ringdv1.RingResponse{Partitions: 8, Seed: 1, LastTypeDeletion: 1}, nil
		}
		return nil, nil
	}
	for name, row := range map[string]struct {
		script func(any) (any, error)
		want   string
	}{
		"clients delete keys":      {lacking("t/b/0000", "t/b/0001", "t/one/"), "<nil>"},
		"a drop":                   {lacking("t/b/00"), "keys are gone from bucket b of type t"},
		"a type is made again":     {either(lacking("t/one/"), typeDeleted), "keys are gone from bucket one of type t"},
		"a recovery":               {withStatus(2, 3600), "in a recovery"},
		"a restart of all members": {withStatus(1, 0), "disk snapshots"},
	} {
		c := newTarget(t)
		c.Journal = filepath.Join(t.TempDir(), "journal")
		_, err := c.restore(b, inTurn(usual, either(row.script, usual)))
		_, noJournal := os.Stat(c.Journal)
		if !strings.Contains(fmt.Sprint(err), row.want) || (noJournal == nil) != (err != nil) {
			t.Errorf("%s: %v, and the journal has %v", name, err, noJournal)
		}
	}
}

func TestARestoreChecksEveryBucket(t *testing.T) {
	var b backup
	for i := range 50 {
		b.records = append(b.records, numbered(fmt.Sprintf("t/b%02d/", i), 5)...)
	}
	_, err := newTarget(t).restore(b, inTurn(nil, lacking("t/")))
	if !strings.Contains(fmt.Sprint(err), "keys are gone from bucket b00 of type t and 49 other buckets") {
		t.Errorf("after a drop of 50 buckets: %v", err)
	}
}

func TestARecoveryStopsARestoreThatIsUnderWay(t *testing.T) {
	t.Parallel()
	c := newTarget(t)
	c.Cluster.Client = fakecluster.DialScripted(t, func(ctx context.Context, request any) (any, error) {
		response, err := c.serve(ctx, request)
		if _, ok := request.(*ringdv1.RestoreRequest); ok {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return response, err
	})
	_, err := c.restore(backup{records: recordsOf("t/b/k")}, inTurn(withStatus(1, 3600), withStatus(2, 3600)))
	if !errors.Is(err, spotcheck.ErrRolledBack) || !c.noted("anything that was restored") {
		t.Errorf("%v, and the notes %q", err, c.notes)
	}
}

func TestOneMemberThatKeepsRunningRulesOutSnapshots(t *testing.T) {
	c, cluster := newThreeMembers(t)
	_, err := c.restore(backup{records: recordsOf("t/b/k")}, inTurn(nil, func(any) (any, error) {
		cluster.SetMembership(fakecluster.Membership{Status: func(s *ringdv1.StatusResponse) {
			if s.Self.Name != "node1" {
				s.UptimeSeconds = 0
			}
		}})
		return nil, nil
	}))
	check(t, err)
}

func TestUsersDoNotWaitForALaggingOwner(t *testing.T) {
	c, cluster := newThreeMembers(t)
	cluster.SetRepairs(fakecluster.Repairs{Repair: []*ringdv1.RepairProgress{{SessionsFailed: 1, LastError: "no space"}}})
	b := backup{Header: backupfile.Header{Accounts: []byte("users")}, records: recordsOf("t/b/k")}
	if _, err := c.restore(b, nil); err == nil || len(c.imports) != 1 || c.noted("still to be restored") {
		t.Errorf("%v, %d imports of users, and the notes %q", err, len(c.imports), c.notes)
	}
}

func TestARestoreThatEndsEarlySaysWhatIsMissing(t *testing.T) {
	all := numbered("t/b/", 80)
	s := newLarge(t, &ringdv1.BucketType{Name: "t", N: 3, RequestRate: new(uint32(7))}, all)
	s.chain[0].Accounts = []byte("users")
	c := newTarget(t)
	c.AllUsers = true
	_, err := c.restoreChain(s.chain, withSeed(5, failAt(textOf(all[0]))))
	if err == nil || !c.noted("still to be restored: records of the bucket types t; the request_rate of t; users and roles") {
		t.Errorf("%v, and the notes %q", err, c.notes)
	}
	_, err = c.restoreChain(s.chain, withSeed(5, func(request any) (any, error) {
		if _, ok := request.(*ringdv1.ImportAccountsRequest); ok {
			return nil, fakecluster.Failure(codes.PermissionDenied, "only for administrators")
		}
		return nil, nil
	}))
	if err == nil || !c.noted("still to be restored: users and roles") {
		t.Errorf("%v, and the notes %q", err, c.notes)
	}
}
