package service_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/service"
)

var (
	tills   = service.Strict[int]("tills", service.Options{SendsMessages: true})
	addCash = service.Handle(tills, "add", func(_ context.Context, e *service.Entity[int], n int) (int, error) {
		e.State += n
		return e.State, nil
	})
	payCash = service.Receive(tills, "pay", func(_ context.Context, e *service.Entity[int], _ service.Envelope, n int) error {
		e.State += n
		return nil
	})
)

func init() {
	tills.OnTimer(func(_ context.Context, e *service.Entity[int], _ string) error {
		cash := e.State
		e.Delete()
		return payCash.Send(e, "shop", cash)
	})
}

// startTills starts a cluster, and waits until it has created its bucket types.
func startTills(t *testing.T, members int) (_ *client.Client, address string) {
	cluster, err := devcluster.Start(patient(t), devcluster.Config{Dir: t.TempDir(), Members: devcluster.Alike(members, tills)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cluster.Close() })
	m := cluster.Member("m1")
	patiently.Until(t, "the service starts", func() bool {
		_, err := addCash.Call(patient(t), m.Client(), "shop", 0, client.Deliver(client.AtMostOnce))
		return err == nil
	})
	return m.Client(), m.Endpoints().GRPC
}

func TestSecondRestoreRepeatsMessagesOnlyIfItOverwrites(t *testing.T) {
	t.Parallel()
	for name, sender := range map[string]string{
		"in the outbox": `{"ringd_entity":2,"outbox":[{"id":"01","to":"tills/shop","name":"pay","body":1}]}`,
		"from a timer":  `{"ringd_entity":1,"state":1,"timers":{"close":1}}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, _ := startTills(t, 1)
			restore := func(overwrite bool, want ringdv1.RestoreResponse_Outcome) {
				t.Helper()
				got, err := ringdv1.NewRecordsClient(c.Conn()).Restore(patient(t), &ringdv1.RestoreRequest{
					BucketType: "services",
					Overwrite:  overwrite,
					Records: []*ringdv1.Record{{
						Key:      &ringdv1.Key{BucketType: "services", Bucket: []byte("tills"), Key: []byte("order")},
						Siblings: []*ringdv1.Sibling{{Value: []byte(sender)}},
					}},
				})
				if err != nil || got.Results[0].Outcome != want {
					t.Fatalf("the restore answers %v, %v, want %v", got, err, want)
				}
			}
			restore(false, ringdv1.RestoreResponse_WRITTEN)
			patiently.Until(t, "the message arrives", func() bool {
				n, _ := addCash.Call(patient(t), c, "shop", 0)
				return n == 1
			})
			patiently.Until(t, "the sender removes the message", func() bool {
				found, err := c.BucketType("services").Bucket("tills").Get(patient(t), "order")
				return err == nil && !strings.Contains(string(found.Siblings[0].Value), "outbox")
			})
			restore(false, ringdv1.RestoreResponse_KEPT)
			restore(true, ringdv1.RestoreResponse_WRITTEN)
		})
	}
}

// In each round, the write begins a little later, so that some fall between the check for keys and
// the deletion.
func TestDeletionOfAnEmptyTypeLosesNoWrite(t *testing.T) {
	t.Parallel()
	const rounds = 12
	for name, write := range map[string]func(context.Context, *client.Client, string, client.Delivery) error{
		"services": func(ctx context.Context, c *client.Client, key string, delivery client.Delivery) error {
			_, err := addCash.Call(ctx, c, key, 1, client.Deliver(delivery))
			return err
		},
		"plain": func(ctx context.Context, c *client.Client, key string, _ client.Delivery) error {
			_, err := c.BucketType("plain").Bucket("tills").Put(ctx, key, []byte("1"), client.W(1))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, _ := startTills(t, 3)
			bucketType := c.BucketType(name)
			create := &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: name, Strict: name == "services"}}
			for round := range rounds {
				patiently.Until(t, "the type exists", func() bool {
					_, _ = c.Admin().CreateBucketType(patient(t), create)
					_, err := c.Admin().DescribeBucketType(patient(t), &ringdv1.DescribeBucketTypeRequest{Name: name})
					return err == nil
				})
				deleting, stop := context.WithCancel(patient(t)) // a call would be retried until its deadline
				deleted := make(chan error, 1)
				go func() {
					defer stop()
					_, err := bucketType.Delete(patient(t))
					deleted <- err
				}()
				for range round * round {
					_, _ = c.Bucket("other").Get(patient(t), "key")
				}
				key := fmt.Sprint(round)
				writeErr := write(deleting, c, key, client.AtMostOnce)
				deleteErr := <-deleted
				if deleteErr == nil && writeErr == nil {
					t.Fatalf("round %d: the type was deleted with an acknowledged write", round)
				}
				if deleteErr == nil || errors.Is(deleteErr, client.ErrUnknown) { // a busy machine may lose the raft leader
					continue
				}
				if !errors.Is(deleteErr, client.ErrPrecondition) {
					t.Fatal(deleteErr)
				}
				// The cancelled write may still land, which would abort a call that is at most once.
				if err := write(patient(t), c, key, client.ExactlyOnce); err != nil {
					t.Fatalf("round %d: after a refused deletion: %v", round, err)
				}
				if err := bucketType.Bucket("tills").Drop(patient(t)); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

func TestStandbyThatRunsTheServiceCanBeLinked(t *testing.T) {
	t.Parallel()
	east, address := startTills(t, 1)
	west, _ := startTills(t, 1)
	if _, err := addCash.Call(patient(t), east, "shop", 7, once); err != nil {
		t.Fatal(err)
	}
	for _, inUse := range []string{"services", "service-timers"} {
		if _, err := east.BucketType(inUse).DeleteWithKeys(patient(t)); !errors.Is(err, client.ErrPrecondition) {
			t.Fatalf("deleting %s at the site with entities: %v", inUse, err)
		}
	}
	patiently.Until(t, "the standby's empty type is deleted", func() bool {
		waitsFor, err := west.BucketType("services").Delete(patient(t))
		if err != nil {
			t.Fatal(err)
		}
		return len(waitsFor) == 0
	})
	link := &ringdv1.LinkSiteRequest{Site: "east", Addresses: []string{address}, BucketTypes: []string{"services"}}
	if _, err := ringdv1.NewSitesClient(west.Conn()).LinkSite(patient(t), link); err != nil {
		t.Fatal(err)
	}
	patiently.Until(t, "the standby runs the entity", func() bool {
		n, _ := addCash.Call(patient(t), west, "shop", 0)
		return n == 7
	})
}
