package restoring

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

func typeOf(t *testing.T, text string) *ringdv1.BucketType {
	bucketType := new(ringdv1.BucketType)
	check(t, prototext.Unmarshal([]byte(`name:"t" `+text), bucketType))
	return bucketType
}

// The cluster has three replicas. The result is the type that the restore creates or updates, or nothing.
func TestBucketTypes(t *testing.T) {
	const feed, missing, stops = " feed_retention{seconds:60}", "missing", "stops"
	overwrite := Selection{Overwrite: true}
	c := newTarget(t)
	for _, row := range []struct {
		choice               Selection
		saved, present, want string
	}{
		{Selection{}, "n:2 w{number:2} data:DATA_KIND_SET", missing, "n:2 w{number:2} data:DATA_KIND_SET"},
		{Selection{BucketType: "t", Buckets: []string{"b"}}, "n:3", missing, "n:3"},
		{Selection{}, "n:5 r{number:4} w{number:5} pr{number:4} pw{number:4} dw{number:4}", missing, "n:3 r{number:3} w{number:3} pr{number:3} pw{number:3} dw{number:3}"},
		{Selection{}, "n:5 r{number:2} w{symbol:ALL}", missing, "n:3 r{number:2} w{symbol:ALL}"},
		{Selection{}, "n:1 everywhere:true", missing, "n:3 everywhere:true"},
		{Selection{}, "n:3 sloppy:false", "n:3 sloppy:true", ""},
		{overwrite, "n:3 sloppy:false", "n:3 sloppy:false", ""},
		{overwrite, "n:3 sloppy:false", "n:3 sloppy:true", "n:3 sloppy:false"},
		{overwrite, "n:3 everywhere:true w{number:3}", "n:2", "n:2 w{number:2}"},
		{overwrite, "n:3 sloppy:false", "n:3 sloppy:true" + feed, "n:3 sloppy:false" + feed},
		{Selection{BucketType: "t", Overwrite: true}, "n:3 sloppy:false", "n:3 sloppy:true", "n:3 sloppy:false"},
		{Selection{BucketType: "t", Buckets: []string{"b"}, Overwrite: true}, "n:3 sloppy:false", "n:3 sloppy:true", ""},
		{overwrite, "n:3 sloppy:true", "n:3 strict:true", ""},
		{overwrite, "n:3 strict:true", "n:3", stops},
		{Selection{}, "n:3 strict:true", "n:3 strict:true shared:true home_elsewhere:true", stops},
		{overwrite, "n:3", "n:3 ordered:true", ""},
		{overwrite, "n:3", "n:3 shared:true", ""},
		{overwrite, "n:3 data:DATA_KIND_SET", "n:3", stops},
		{Selection{}, "n:3 data:DATA_KIND_HYPER_LOG_LOG precision:10", "n:3 data:DATA_KIND_HYPER_LOG_LOG precision:14", stops},
	} {
		b := backup{records: recordsOf("t/b/k")}
		b.Cluster, b.Settings = fakecluster.ClusterID, map[string]string{"siblings_max": "7"}
		b.BucketTypes = backupfile.BucketTypes{{Name: "before", N: 3}, typeOf(t, row.saved)}
		var got *ringdv1.BucketType
		changes := 0
		c.Selection = row.choice
		_, err := c.restore(b, func(request any) (any, error) {
			switch r := request.(type) {
			case *ringdv1.ListBucketTypesRequest:
				if row.present == missing {
					return new(ringdv1.ListBucketTypesResponse), nil
				}
				return &ringdv1.ListBucketTypesResponse{BucketTypes: []*ringdv1.BucketType{typeOf(t, row.present)}}, nil
			case interface{ GetBucketType() *ringdv1.BucketType }:
				_, isCreation := r.(*ringdv1.CreateBucketTypeRequest)
				if changes++; r.GetBucketType().Name == "t" && isCreation == (row.present == missing) {
					got = r.GetBucketType()
				}
				return new(ringdv1.CreateBucketTypeResponse), nil
			case *ringdv1.UpdateSettingsRequest:
				changes++
				return new(ringdv1.UpdateSettingsResponse), nil
			}
			return nil, nil
		})
		switch {
		case row.want == stops:
			if !strings.Contains(fmt.Sprint(err), "can't be changed") || changes+len(c.requests) > 0 {
				t.Errorf("%+v: %v, after %d changes and %d batches", row, err, changes, len(c.requests))
			}
		case err != nil || (got == nil) != (row.want == "") || got != nil && !proto.Equal(got, typeOf(t, row.want)):
			t.Errorf("%+v: got %v, %v", row, got, err)
		}
	}
}

func TestBucketTypeThatAppearsDuringTheRestore(t *testing.T) {
	c := newTarget(t)
	// Each key is the type that the cluster has once it has refused the creation, and each value a part of the outcome.
	for appears, want := range map[string]string{"n:3": "<nil>", "n:3 data:DATA_KIND_SET": "another data type", "": "refused"} {
		b := backup{records: recordsOf("t/b/k")}
		b.Cluster, b.BucketTypes = fakecluster.ClusterID, backupfile.BucketTypes{typeOf(t, "n:3")}
		var isRefused atomic.Bool
		_, err := c.restore(b, func(request any) (any, error) {
			switch request.(type) {
			case *ringdv1.ListBucketTypesRequest:
				if !isRefused.Load() || appears == "" {
					return new(ringdv1.ListBucketTypesResponse), nil
				}
				return &ringdv1.ListBucketTypesResponse{BucketTypes: []*ringdv1.BucketType{typeOf(t, appears)}}, nil
			case *ringdv1.CreateBucketTypeRequest:
				isRefused.Store(true)
				return nil, fakecluster.Refusal(codes.FailedPrecondition, "refused")
			}
			return nil, nil
		})
		if !strings.Contains(fmt.Sprint(err), want) || (err == nil) != (len(c.requests) > 0) {
			t.Errorf("with the type %q: %v, after %d batches; want %s", appears, err, len(c.requests), want)
		}
	}
}

func TestSettings(t *testing.T) {
	// Each name says what the cluster and the backup have: the default, or a value of their own.
	present := &ringdv1.GetSettingsResponse{Settings: []*ringdv1.Setting{
		{Name: "default/default", Value: "0", DefaultValue: "0"},
		{Name: "default/own", Value: "0", DefaultValue: "0"},
		{Name: "own/default", Value: "1", DefaultValue: "0"},
		{Name: "own/own", Value: "1", DefaultValue: "0"},
		{Name: "own/same", Value: "1", DefaultValue: "0"},
		{Name: "backup_keep", Value: "0s", DefaultValue: "336h"}, // it always stays
	}}
	b, all := backup{records: recordsOf("t/b/k")}, map[string]string{"default/own": "2", "own/default": "0", "own/own": "2"}
	b.Settings = map[string]string{"default/own": "2", "own/own": "2", "own/same": "1", "unknown": "2"}
	c := newTarget(t)
	for _, row := range []struct {
		cluster string
		choice  Selection
		want    map[string]string
	}{
		{fakecluster.ClusterID, Selection{}, nil},
		{"other", Selection{}, map[string]string{"default/own": "2"}},
		{fakecluster.ClusterID, Selection{Overwrite: true}, all},
		{"other", Selection{Overwrite: true}, all},
		{"other", Selection{BucketType: "t", Overwrite: true}, nil},
	} {
		var got map[string]string
		b.Cluster, c.Selection = row.cluster, row.choice
		_, err := c.restore(b, func(request any) (any, error) {
			switch r := request.(type) {
			case *ringdv1.GetSettingsRequest:
				return present, nil
			case *ringdv1.UpdateSettingsRequest:
				if got = r.Values; len(c.requests) > 0 {
					t.Error("records came before the settings, whose limits they may need")
				}
				return new(ringdv1.UpdateSettingsResponse), nil
			}
			return nil, nil
		})
		if !maps.Equal(got, row.want) || err != nil || c.noted(`"unknown" is left out`) != row.choice.isWhole() {
			t.Errorf("%+v: got %v, %v, and the notes %q", row, got, err, c.notes)
		}
	}
}

func TestUsers(t *testing.T) {
	c, b := newTarget(t), backup{records: recordsOf("t/b/k")}
	b.Accounts, b.AccountsOn = []byte("users"), true
	for _, row := range []struct {
		choice                     Selection
		own, all, skip, on, wanted bool
	}{
		{wanted: true},
		{choice: Selection{Overwrite: true}, on: true, wanted: true},
		{skip: true},
		{choice: Selection{BucketType: "t", Overwrite: true}},
		{choice: Selection{Overwrite: true}, own: true},
		{choice: Selection{Overwrite: true}, own: true, all: true, wanted: true},
	} {
		c.Selection, c.AllUsers, c.SkipUsers = row.choice, row.all, row.skip
		if row.own {
			b.Cluster = fakecluster.ClusterID
		}
		_, err := c.restore(b, func(request any) (any, error) {
			switch request.(type) {
			case *ringdv1.ExportAccountsRequest:
				return &ringdv1.ExportAccountsResponse{Enabled: row.on}, nil
			case *ringdv1.RestoreRequest:
				if len(c.imports) > 0 {
					t.Error("users came before the records, for which they may take the rights away")
				}
			}
			return nil, nil
		})
		want := &ringdv1.ImportAccountsRequest{Accounts: b.Accounts, Overwrite: row.all, SkipRemoved: !row.all}
		if check(t, err); (len(c.imports) == 1 && proto.Equal(c.imports[0], want)) != row.wanted || c.noted("anybody can read") == row.on {
			t.Errorf("%+v: the imports are %v, and the notes %q", row, c.imports, c.notes)
		}
	}
}

// No step fails unnoticed. Records are written only after the bucket types and settings are in place.
func TestEachStepFails(t *testing.T) {
	b := backup{records: recordsOf("t/b/k")}
	b.Accounts, b.Settings = []byte("users"), map[string]string{"siblings_max": "700"}
	b.BucketTypes = backupfile.BucketTypes{{Name: "default", N: 3, RequestRate: new(uint32(9))}, {Name: "t", N: 3}}
	for step, batches := range map[string]int{
		"Status": 0, "ListBucketTypes": 0, "GetSettings": 0, "UpdateSettings": 0, "CreateBucketType": 0, "UpdateBucketType": 0, "Restore": 1, "ImportAccounts": 1,
	} {
		c := newTarget(t)
		c.Overwrite = true
		_, err := c.restore(b, func(request any) (any, error) {
			if fmt.Sprintf("%T", request) == "*ringdv1."+step+"Request" {
				return nil, fakecluster.Failure(codes.FailedPrecondition, "injected")
			}
			return nil, nil
		})
		if !errors.Is(err, client.ErrPrecondition) || len(c.requests) != batches {
			t.Errorf("%s fails: %v, after %d batches", step, err, len(c.requests))
		}
	}
}

// The type default of the target is empty. Only in another cluster does that show that nobody has chosen its options.
func TestAnEmptyDefaultTypeTakesTheOptionsOnlyInAnotherCluster(t *testing.T) {
	for _, row := range []struct {
		bucketType, cluster string
		takes               bool
	}{{"default", "other", true}, {"default", fakecluster.ClusterID, false}, {"t", "other", false}} {
		c, b, takes := newTarget(t), backup{}, false
		b.Cluster, b.BucketTypes = row.cluster, backupfile.BucketTypes{{Name: row.bucketType, N: 3, RequestRate: new(uint32(9))}}
		_, err := c.restore(b, func(request any) (any, error) {
			switch request.(type) {
			case *ringdv1.ListBucketTypesRequest:
				return &ringdv1.ListBucketTypesResponse{BucketTypes: []*ringdv1.BucketType{{Name: row.bucketType, N: 3}}}, nil
			case *ringdv1.UpdateBucketTypeRequest:
				takes = true
			}
			return nil, nil
		})
		if takes != row.takes || err != nil {
			t.Errorf("%+v: got %t, %v", row, takes, err)
		}
	}
}
