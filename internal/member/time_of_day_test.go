package member_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A member that starts while the only other one is down tells its upkeep so, and lets it delete no expired values.
func TestUpkeepOfAMemberThatIsAlone(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a, b := c.Members[0], c.Members[1]
	wait.Until(t, "both clocks are known", func() bool {
		_, deletes := a.MaintenanceInput().ExpiredBy()
		return deletes
	})
	membertest.Stop(t, b)
	membertest.Stop(t, a)
	config := a.Config
	config.StartWithin = 0
	look := membertest.StartConfig(t, config).MaintenanceInput()
	_, deletes := look.ExpiredBy()
	expect.Equal(t, "deletes expired values", deletes, false)
	expect.Equal(t, "the other member is up", look.Up(b.ID), false)
	expect.Equal(t, "overloaded", look.Overloaded, false)
}

// A member that has met no other since its start can't tell whether its clock is right. Values that have expired by that
// clock stay, whatever clients ask, until a second member confirms the time.
func TestUnconfirmedClockDestroysNothing(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a, b := c.Members[0], c.Members[1]
	wait.Until(t, "the members know the time", func() bool { return a.TimeOfDay().Known() && b.TimeOfDay().Known() })
	expect.NoError(t, membertest.CreateStrict(t, a, "strict", 1))
	front := membertest.StartWith(t, fmt.Sprint("front", membertest.Serial.Add(1)), func(c *member.Config) { c.Role = state.RoleGateway }, a.Endpoints().GRPC)
	wait.Until(t, "the gateway knows the time", func() bool { return front.TimeOfDay().Known() })
	membertest.Share(t, a, b, front)
	p := ring.PartitionID(0)
	for c.Owner(p, 0) != a {
		p++
	}
	ctx := t.Context()
	kv := func() ringdv1.KVServer { return servicesOf(a).kv } // a is started again below
	var keys []*ringdv1.Key
	for _, k := range []replica.Key{membertest.KeyIn(a, "strict", p), membertest.KeyIn(a, "lone", p)} {
		keys = append(keys, &ringdv1.Key{BucketType: k.Type, Bucket: []byte(k.Bucket), Key: []byte(k.Key)})
	}
	for _, k := range keys {
		past := time.Now().Add(-time.Hour).UnixMilli()
		expect.NoError(t, expect.ErrOf(kv().Put(ctx, &ringdv1.PutRequest{Key: k, Value: []byte("{}"), ExpiryUnixMs: &past})))
	}
	membertest.Stop(t, b)
	membertest.Stop(t, a)
	config := a.Config
	config.StartWithin, config.SweepEvery = 0, time.Minute
	a = membertest.StartConfig(t, config)

	for _, k := range keys {
		expect.RefusedWith(t, expect.ErrOf(kv().Get(ctx, &ringdv1.GetRequest{Key: k})), codes.Unavailable, "whether the value has expired")
		expect.RefusedWith(t, expect.ErrOf(kv().Put(ctx, &ringdv1.PutRequest{Key: k, Ttl: membertest.Patient})), codes.Unavailable, "when the ttl ends")
		if names, err := a.List(ctx, p, replica.List{Type: k.BucketType, Bucket: string(k.Bucket), Limit: 10}, replica.Options{}); !strings.Contains(fmt.Sprint(err), "whether the value has expired") {
			t.Errorf("a listing gives %+v, %v", names, err)
		}
		for _, bucket := range [][]byte{k.Bucket, nil} {
			_, err := servicesOf(a).records.Scan(ctx, &ringdv1.ScanRequest{BucketType: k.BucketType, Bucket: bucket, Partition: uint32(p)})
			expect.RefusedWith(t, err, codes.Unavailable, "whether the value has expired")
		}
	}
	expect.RefusedWith(t, expect.ErrOf(kv().Put(ctx, &ringdv1.PutRequest{Key: keys[0], IfAbsent: true})), codes.FailedPrecondition, "already has a value")
	patch := &ringdv1.PatchRequest{Key: keys[0], Patch: []byte("{}")}
	expect.RefusedWith(t, expect.ErrOf(ringdv1.NewWritesClient(a.Client().Conn()).Patch(ctx, patch)), codes.Unavailable, "whether the value has expired")

	// The gateway knows the time, but only the leader of a strict key may let its value expire.
	wait.Until(t, "the gateway is refused by the leader", func() bool {
		r, err := servicesOf(front).kv.Get(ctx, &ringdv1.GetRequest{Key: keys[0]})
		if err == nil {
			t.Fatalf("the gateway answers %v", r)
		}
		return strings.Contains(err.Error(), "whether the value has expired")
	})

	config = b.Config
	config.Join = []string{a.Endpoints().GRPC}
	membertest.StartConfig(t, config)
	for _, k := range keys {
		wait.Until(t, "the value has expired", func() bool {
			r, err := kv().Get(ctx, &ringdv1.GetRequest{Key: k})
			return err == nil && !r.Found
		})
	}
}

// The only member that stores data goes by its own clock, also while its gateway is away.
func TestOnlyMemberKnowsTheTime(t *testing.T) {
	t.Parallel()
	a := membertest.Start(t, "a")
	front := membertest.StartWith(t, fmt.Sprint("front", membertest.Serial.Add(1)), func(c *member.Config) { c.Role = state.RoleGateway }, a.Endpoints().GRPC)
	expect.Equal(t, "the gateway knows the time when it begins to serve", front.TimeOfDay().Known(), true)
	membertest.Stop(t, front)
	membertest.Stop(t, a)
	expect.Equal(t, "the member knows the time", membertest.StartConfig(t, a.Config).TimeOfDay().Known(), true)
}

// dataServices are gRPC services of one member. Unlike a client, a direct call never fails over to another member.
type dataServices struct {
	kv      ringdv1.KVServer
	records ringdv1.RecordsServer
}

func servicesOf(m *membertest.Member) *dataServices {
	s := new(dataServices)
	grpcfront.Register(s, m.Core)
	return s
}

// RegisterService implements grpc.ServiceRegistrar.
func (s *dataServices) RegisterService(_ *grpc.ServiceDesc, service any) {
	switch service := service.(type) {
	case ringdv1.KVServer:
		s.kv = service
	case ringdv1.RecordsServer:
		s.records = service
	}
}
