package client_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// another is a second cluster that can be dialed beside f.
func another(f *cluster) *cluster {
	other := newCluster(1, false)
	other.id, other.members[0].id, other.members[0].address = "another", "00000000-0000-0000-0000-00000000000f", "10.9.9.9:7600"
	f.strangers = other.members
	return other
}

// namesBoth reports whether err says that f and other were both named, and where.
func namesBoth(err error, f, other *cluster) bool {
	for _, word := range []string{f.id, f.members[0].address, other.id, other.members[0].address} {
		if err == nil || !strings.Contains(err.Error(), word) {
			return false
		}
	}
	return errors.Is(err, client.ErrInvalid)
}

func TestDialRefusesTwoClusters(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		other := another(f)
		defer other.close()
		for range 10 { // whichever answers first
			config := client.DefaultConfig()
			config.DialOptions = []grpc.DialOption{grpc.WithContextDialer(f.dial)}
			c, err := client.DialConfig(t.Context(), config, other.members[0].address, f.members[0].address)
			if err == nil {
				c.Close()
			}
			if !namesBoth(err, f, other) {
				t.Fatalf("two clusters: %v", err)
			}
		}
	})
}

// TestSecondClusterAnswersLate: once a member of the second cluster answers, all requests fail, until its
// address leads to a member of the first cluster.
func TestSecondClusterAnswersLate(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		other := another(f)
		defer other.close()
		other.members[0].kill()
		// moved is a member that comes to the address of the other cluster's.
		moved := &member{c: f, id: f.members[0].id, address: other.members[0].address}
		f.strangers = append(f.strangers, moved)
		c := f.client(t, nil, f.members[0].address, other.members[0].address)
		defer c.Close()
		b := c.Bucket("b")
		if _, err := b.Put(t.Context(), "k", nil); err != nil {
			t.Fatal(err)
		}
		other.members[0].start(false)
		time.Sleep(2 * client.DefaultConfig().RingRefresh)
		before := len(f.log())
		_, put := b.Put(t.Context(), "k", nil)
		_, get := b.Get(t.Context(), "k")
		_, status := c.Admin().Status(t.Context(), &ringdv1.StatusRequest{})
		batch := b.BatchPut(t.Context(), slices.Repeat([]client.PutItem{{Key: "k"}}, 2))[0].Err
		var list error
		for _, err := range b.Keys(t.Context()) {
			list = err
		}
		for name, err := range map[string]error{"put": put, "get": get, "status": status, "list": list, "batch": batch} {
			if !namesBoth(err, f, other) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if len(f.log()) > before || len(other.log()) > 0 {
			t.Error("a cluster was asked")
		}
		other.members[0].kill()
		moved.start(false)
		defer moved.kill()
		began := time.Now()
		for {
			_, err := b.Put(t.Context(), "k", nil) // has the client look again
			if err == nil {
				break
			}
			if time.Since(began) > client.DefaultConfig().RingRefresh/2 {
				t.Fatalf("with addresses of one cluster: %v", err)
			}
			time.Sleep(time.Second)
		}
	})
}

// TestAddressTakenOver: a member of another cluster answers at the address of a former member. The client
// leaves out this address and goes on with its own cluster.
func TestAddressTakenOver(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		other := another(f)
		defer other.close()
		other.members[0].kill()
		other.members[0].address = f.members[1].address
		c := f.client(t, nil)
		defer c.Close()
		synctest.Wait()
		f.members[1].kill()
		other.members[0].start(false)
		time.Sleep(2 * client.DefaultConfig().RingRefresh)
		for range 20 {
			if _, err := c.Bucket("b").Put(t.Context(), "k", nil); err != nil {
				t.Fatal(err)
			}
		}
		if len(other.log()) > 0 {
			t.Error("the other cluster was asked")
		}
		// With no member left the error says why.
		f.members[0].kill()
		synctest.Wait()
		_, err := c.Bucket("b").Put(t.Context(), "k", nil)
		if !errors.Is(err, client.ErrUnavailable) || !strings.Contains(err.Error(), other.id) || !strings.Contains(err.Error(), f.id) {
			t.Errorf("only another cluster's member answers: %v", err)
		}
	})
}
