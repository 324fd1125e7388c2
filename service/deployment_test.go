package service_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/service"
)

// Two versions of one service. Only the gateway, which owns no key, has the new one.
var (
	outdated = newScripted(service.Strict[state]("deployed", service.Options{Timeout: patience}))
	updated  = newScripted(service.Strict[state]("deployed", service.Options{Timeout: patience}))
	double   = service.Handle(updated.Service, "double", func(_ context.Context, e *service.Entity[state], _ struct{}) (int, error) {
		e.State.N *= 2
		return e.State.N, nil
	})
	countPartitions = service.HandleAll(updated.Service, "partitions",
		func(context.Context, *service.Partition[state], struct{}) (int, error) { return 1, nil }, func(a, b int) int { return a + b })
)

func TestANewMethodRunsAtTheMemberThatHasIt(t *testing.T) {
	for _, via := range []*client.Client{remote, clientOf("m1"), clientOf(gateway)} {
		key := newKey()
		outdated.call(t, via, key, script{Add: 3})
		if n, err := double.Call(patient(t), via, key, struct{}{}, once); err != nil || n != 6 {
			t.Errorf("the new method returns %d, %v", n, err)
		}
		wantN(t, outdated.call(t, via, key, script{Add: 1}), 7)
		if n, err := countPartitions.Call(patient(t), via, struct{}{}); err != nil || n != partitions {
			t.Errorf("the new method of all partitions returns %d, %v", n, err)
		}
	}

	cut(t, gateway)
	patiently.Until(t, "the member says that it can't ask the gateway", func() bool {
		soon, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		_, err := double.Call(soon, clientOf("m1"), newKey(), struct{}{})
		if err == nil || errors.Is(err, client.ErrInvalid) {
			t.Fatalf("while the member with the method is away, the error is %v", err)
		}
		return errors.Is(err, client.ErrUnavailable) && strings.Contains(err.Error(), "may have it")
	})
}

func TestAMemberHasRoomForThirtyServices(t *testing.T) {
	start := func(n int) error {
		var all []ringd.Service
		for i := range n {
			all = append(all, newScripted(service.Strict[state](fmt.Sprintf("service-%04d", i), service.Options{})))
		}
		c, err := devcluster.Start(patient(t), devcluster.Config{Dir: t.TempDir(), Partitions: partitions, Members: devcluster.Alike(1, all...)})
		if err != nil {
			return err
		}
		return c.Close()
	}
	if err := start(30); err != nil {
		t.Error(err)
	}
	if err := start(32); err == nil || !strings.Contains(err.Error(), "too many services") {
		t.Errorf("with 32 services, the error is %v", err)
	}
}

func TestOptionsAndTheirDefaults(t *testing.T) {
	for want, o := range map[string]service.Options{
		"services {30s 5m0s 5m0s 256 4096 100000}": {},
		"own {1s 2s 3m0s 4 5 6}":                   {BucketType: "own", Timeout: time.Second, IdleAfter: 2 * time.Second, OnceWindow: 3 * time.Minute, QueueMax: 4, CallsMax: 5, EntitiesMax: 6},
	} {
		if d := service.Strict[int]("s", o).Definition(); fmt.Sprint(d.BucketType, " ", d.Limits) != want {
			t.Errorf("the service has %s and %v, want %s", d.BucketType, d.Limits, want)
		}
	}
	if got := service.Merging("s", service.Options{}).Definition().BucketType; got != "service-maps" {
		t.Errorf("a merging service has the type %s", got)
	}
}

func TestAMemberIsNotAffectedByLaterChangesOfItsService(t *testing.T) {
	s := service.Strict[int]("s", service.Options{})
	d := s.Definition()
	service.Handle(s, "one", func(context.Context, *service.Entity[int], int) (int, error) { return 0, nil })
	service.HandleAll(s, "all", func(context.Context, *service.Partition[int], int) (int, error) { return 0, nil }, nil)
	if len(d.Methods)+len(d.PartitionMethods) != 0 {
		t.Error("the definition has changed")
	}
}
