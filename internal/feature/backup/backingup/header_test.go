package backingup

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

func TestAHeaderIsCompleteOrFails(t *testing.T) {
	var failing atomic.Value
	failing.Store("")
	c := fakecluster.DialScripted(t, func(_ context.Context, request any) (any, error) {
		if fmt.Sprintf("%T", request) == failing.Load() {
			return nil, fakecluster.Failure(codes.FailedPrecondition, "injected")
		}
		switch request.(type) {
		case *ringdv1.ExportAccountsRequest:
			return &ringdv1.ExportAccountsResponse{Enabled: true, Accounts: []byte("users")}, nil
		case *ringdv1.ListBucketTypesRequest:
			return &ringdv1.ListBucketTypesResponse{BucketTypes: []*ringdv1.BucketType{{Name: "t", FeedRetention: new(durationpb.Duration)}}}, nil
		}
		return nil, nil
	})
	_, err := c.Admin().UpdateSettings(t.Context(), &ringdv1.UpdateSettingsRequest{Values: map[string]string{"siblings_max": "7"}})
	check(t, err)

	h, err := NewHeader(t.Context(), c)
	check(t, err)
	got := fmt.Sprintln(h.Number, h.Kind(), h.Cluster, h.Partitions, string(h.Accounts), h.AccountsOn, h.Settings, h.BucketTypes[0].Name, h.BucketTypes[0].FeedRetention == nil)
	if want := fmt.Sprintln("1 full", fakecluster.ClusterID, "8 users true map[siblings_max:7] t true"); got != want {
		t.Errorf("got %swant %s", got, want)
	}
	if next, _ := NewHeader(t.Context(), c); next.ID == h.ID {
		t.Error("two backups have the same id")
	}

	for _, request := range []any{new(ringdv1.ExportAccountsRequest), new(ringdv1.StatusRequest), new(ringdv1.ListBucketTypesRequest), new(ringdv1.GetSettingsRequest)} {
		failing.Store(fmt.Sprintf("%T", request))
		if _, err := NewHeader(t.Context(), c); err == nil {
			t.Errorf("the failure of a %T is ignored", request)
		}
	}
}

func TestWhateverMovesKeysBeginsANewChain(t *testing.T) {
	type placement struct {
		separator        string
		shared           bool
		seeds            map[string]uint64
		ofEarlierRelease bool
	}
	stored := func(p placement) (read backupfile.Header) {
		c := fakecluster.DialScripted(t, func(_ context.Context, request any) (any, error) {
			switch request.(type) {
			case *ringdv1.ExportAccountsRequest:
				return new(ringdv1.ExportAccountsResponse), nil
			case *ringdv1.ListBucketTypesRequest:
				return &ringdv1.ListBucketTypesResponse{BucketTypes: []*ringdv1.BucketType{{Name: "t", Separator: p.separator, Shared: p.shared}}}, nil
			}
			if r, ok := request.(*ringdv1.RingRequest); ok && r.Partition != nil {
				return &ringdv1.RingResponse{TypeSeeds: p.seeds}, nil
			}
			return nil, nil
		})
		h, err := NewHeader(t.Context(), c)
		check(t, err)
		if p.ofEarlierRelease {
			h.TypeSeeds = nil
		}
		encoded, err := json.Marshal(h)
		check(t, err)
		check(t, json.Unmarshal(encoded, &read))
		return read
	}
	foreign := placement{shared: true, seeds: map[string]uint64{"t": 7}}
	for _, row := range []struct {
		before, after placement
		isFull        bool
	}{
		{placement{ofEarlierRelease: true}, placement{shared: true}, false},
		{foreign, foreign, false},
		{placement{}, placement{separator: "/"}, true},
		{placement{shared: true}, foreign, true},
		{placement{shared: true, ofEarlierRelease: true}, placement{}, true},
	} {
		chain := backupfile.Chain{{Header: stored(row.before)}}
		if why := chain.WhyNoBase(stored(row.after)); (why != "") != row.isFull {
			t.Errorf("%+v: the reason for a full backup is %q", row, why)
		}
	}
}
