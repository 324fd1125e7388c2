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

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// newThreeMembers returns a target whose three members own all partitions.
func newThreeMembers(t *testing.T, options ...grpc.ServerOption) (*target, *fakecluster.Cluster) {
	c := newTarget(t)
	cluster := fakecluster.New(t, 3, append(options, grpc.ChainUnaryInterceptor(
		func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, member grpc.UnaryHandler) (any, error) {
			if response, err := c.serve(ctx, request); response != nil || err != nil {
				return response, err
			}
			return member(ctx, request)
		}))...)
	config := client.DefaultConfig()
	config.Timeout = time.Minute // for a busy machine
	var err error
	c.Cluster.Client, err = client.DialConfig(t.Context(), config, cluster.Addresses()...)
	check(t, err)
	t.Cleanup(func() { _ = c.Cluster.Client.Close() })
	return c, cluster
}

func TestARestoreEndsWithARepairOfWhatItHasStored(t *testing.T) {
	for keys, want := range map[int]string{0: "", 1: "t in one", 500: "t in all"} {
		c, cluster := newThreeMembers(t)
		c.BucketType = "t"
		_, err := c.restore(backup{records: numbered("t/b/", keys)}, func(request any) (any, error) {
			if r, ok := request.(*ringdv1.RingRequest); ok && r.Partition != nil && keys > 1 {
				return &ringdv1.RingResponse{Partitions: 64, Seed: 1}, nil
			}
			return nil, nil
		})
		check(t, err)
		var asked []string
		for _, m := range cluster.Asked() {
			r := m.(*ringdv1.RepairRequest)
			asked = append(asked, fmt.Sprint(r.GetBucketType(), map[bool]string{true: " in all", false: " in one"}[r.Partition == nil]))
			if own := c.Cluster.Client.BucketType("t").Bucket("b").Partition("0000"); r.Partition != nil && int(*r.Partition) != own {
				t.Errorf("partition %d was repaired instead of %d", *r.Partition, own)
			}
		}
		if len(asked) != 3*min(keys, 1) || strings.Join(slices.Compact(asked), "") != want {
			t.Errorf("after %d keys, the members were asked for %q", keys, asked)
		}
	}
}

// One key is restored, so one session is needed between the two members that are up.
func TestOnlySessionsWithMembersThatAreDownMayFail(t *testing.T) {
	for _, row := range []struct {
		isOneDown  bool
		done       uint64
		isComplete bool
	}{{false, 5, false}, {true, 0, false}, {true, 1, true}} {
		c, cluster := newThreeMembers(t)
		c.Journal = filepath.Join(t.TempDir(), "journal")
		cluster.SetRepairs(fakecluster.Repairs{Repair: []*ringdv1.RepairProgress{{SessionsDone: row.done, SessionsFailed: 1, LastError: "no space"}}})
		cluster.SetMembership(fakecluster.Membership{Change: func(all []*ringdv1.Member) {
			if row.isOneDown {
				all[2].Liveness = ringdv1.Member_DEAD
			}
		}})
		b := backup{records: recordsOf("t/b/k")}
		_, err := c.restore(b, nil)
		if row.isComplete {
			if err != nil || !c.noted("node2") {
				t.Errorf("%+v: %v, and the notes %q", row, err, c.notes)
			}
			continue
		}
		if _, missing := os.Stat(c.Journal); !strings.Contains(fmt.Sprint(err), "no space") || missing != nil {
			t.Errorf("%+v: %v, and the journal has %v", row, err, missing)
		}
		cluster.SetRepairs(fakecluster.Repairs{})
		c.Resume = true
		before := len(cluster.Asked())
		if report, err := c.restore(b, nil); report != (Report{Resumed: 1}) || err != nil || len(cluster.Asked()) == before {
			t.Errorf("%+v, resumed: %+v, %v", row, report, err)
		}
	}
}

func TestAUserWhoMayNotRepairIsTold(t *testing.T) {
	c, _ := newThreeMembers(t, grpc.StreamInterceptor(func(any, grpc.ServerStream, *grpc.StreamServerInfo, grpc.StreamHandler) error {
		return fakecluster.Failure(codes.PermissionDenied, "only for administrators")
	}))
	if _, err := c.restore(backup{records: recordsOf("t/b/k")}, nil); err != nil || !c.noted("when an administrator runs") {
		t.Errorf("%v, and the notes %q", err, c.notes)
	}
}

func TestALongRepairIsExplained(t *testing.T) {
	c, cluster := newThreeMembers(t)
	waiting, noted := context.WithTimeout(t.Context(), time.Minute)
	defer noted()
	cluster.SetRepairs(fakecluster.Repairs{Hold: waiting.Done()})
	c.repairNoteAfter = time.Millisecond
	c.Note = func(text string) {
		if strings.Contains(text, "waiting for anti-entropy") {
			noted()
		}
	}
	if _, err := c.restore(backup{records: recordsOf("t/b/k")}, nil); err != nil || !errors.Is(waiting.Err(), context.Canceled) {
		t.Errorf("%v, and the wait for a note has ended with %v", err, waiting.Err())
	}
}
