package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

func fill(t *testing.T, b *client.Bucket, n int) (keys []string) {
	t.Helper()
	for i := range n {
		k := fmt.Sprintf("k%02d", i)
		keys = append(keys, k)
		if _, err := b.Put(t.Context(), k, []byte(k)); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

func collect(t *testing.T, b *client.Bucket, opts ...client.ListOption) (keys []string) {
	t.Helper()
	for k, err := range b.Keys(t.Context(), opts...) {
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, k)
	}
	return keys
}

func TestListings(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		keys := fill(t, c.Bucket("b"), 10)
		fill(t, c.Bucket("a"), 1)
		fill(t, c.BucketType("t").Bucket("other"), 1)
		if got := collect(t, c.Bucket("b")); !slices.Equal(got, keys) {
			t.Errorf("keys %v", got)
		}
		if got := collect(t, c.Bucket("none")); len(got) != 0 {
			t.Errorf("keys of an empty bucket: %v", got)
		}
		for range c.Bucket("b").Keys(t.Context()) {
			break
		}
		var cursor client.Cursor
		var first []string
		for p, err := range c.Bucket("b").KeyPages(t.Context(), client.R(2)) {
			if err != nil {
				t.Fatal(err)
			}
			first, cursor = p.Names, p.Cursor
			break
		}
		if got := collect(t, c.Bucket("b"), client.After(cursor)); !slices.Equal(append(first, got...), keys) {
			t.Errorf("first page %v, then %v", first, got)
		}
		var buckets []string
		for b, err := range c.Buckets(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			buckets = append(buckets, b)
		}
		if !slices.Equal(buckets, []string{"a", "b"}) {
			t.Errorf("buckets %v", buckets)
		}
	})
}

func TestListingGoesOnElsewhere(t *testing.T) {
	for name, trouble := range map[string]func(m *member) *ringdv1.PipelineResponse{
		"killed":  func(m *member) *ringdv1.PipelineResponse { go m.kill(); return nil },
		"refused": func(*member) *ringdv1.PipelineResponse { return refuse(codes.Unavailable) },
		"paused":  func(m *member) *ringdv1.PipelineResponse { m.pause(); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			with(t, 3, func(t *testing.T, f *cluster) {
				c := f.client(t, nil)
				defer c.Close()
				keys := fill(t, c.Bucket("b"), 20)
				var pages atomic.Int32
				f.setHook(func(_ context.Context, m *member, r *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
					if r == nil && pages.Add(1) == 3 {
						return trouble(m)
					}
					return nil
				})
				if got := collect(t, c.Bucket("b")); !slices.Equal(got, keys) {
					t.Errorf("keys %v", got)
				}
			})
		})
	}
}

func TestListingFails(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		fill(t, c.Bucket("b"), 1)
		for code, want := range map[codes.Code]error{codes.Unavailable: client.ErrUnavailable, codes.InvalidArgument: client.ErrInvalid} {
			f.setHook(func(context.Context, *member, *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
				return refuse(code)
			})
			var last error
			for _, err := range c.Bucket("b").Keys(t.Context()) {
				last = err
			}
			var e *client.Error
			if !errors.Is(last, want) || !errors.As(last, &e) || e.Op != "keys" || e.Bucket != "b" || (e.Attempts == 1) != (code == codes.InvalidArgument) {
				t.Errorf("ended with %v", last)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, m := range f.members {
			m.setHook(nil)
			m.pause()
		}
		for _, err := range c.Bucket("b").Keys(ctx) {
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("ended with %v", err)
			}
		}
	})
}

// TestListingOfTheSilentSaysSo: nobody cancelled anything.
func TestListingOfTheSilentSaysSo(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		fill(t, c.Bucket("b"), 1)
		f.setHook(func(ctx context.Context, _ *member, _ *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
			<-ctx.Done()
			return nil
		})
		for _, err := range c.Bucket("b").Keys(t.Context()) {
			if !errors.Is(err, client.ErrUnknown) || !strings.Contains(err.Error(), "sent nothing for 5s") || strings.Contains(err.Error(), "cancel") {
				t.Errorf("ended with %v", err)
			}
		}
	})
}

// A listing survives any number of failures while it gets pages in between, and waits as long as the member asks.
// Every request carries the options and the cursor.
func TestListingWithManyFailures(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		bucketType := c.BucketType("t")
		names := fill(t, bucketType.Bucket("k00"), 15*listPage)
		for _, name := range names {
			fill(t, bucketType.Bucket(name), 1)
		}
		var pages atomic.Int32
		f.setHook(func(context.Context, *member, *request) *response {
			if pages.Add(1)%2 == 0 {
				return refuse(codes.ResourceExhausted, retryAfter(time.Minute))
			}
			return nil
		})
		options := []client.ListOption{client.R(3), client.After(client.Cursor("k00"))}
		keys, buckets := bucketType.Bucket("k00").Keys(t.Context(), options...), bucketType.Buckets(t.Context(), options...)
		for _, listing := range []func(func(string, error) bool){keys, keys, buckets} {
			var got []string
			began, before := time.Now(), len(f.log())
			for name, err := range listing {
				is(t, err, nil)
				got = append(got, name)
			}
			same(t, results(got, time.Since(began) >= 14*time.Minute), names[1:], true)
			for _, r := range f.log()[before:] {
				same(t, results(r.via), "list r=3")
			}
		}
	})
}

// The time that the caller spends on a page does not count as silence of the member.
func TestSlowReaderOfAListing(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		fill(t, c.Bucket("b"), 4*listPage)
		f.setHook(after(4*time.Second, ``))
		before := len(f.log())
		for _, err := range c.Bucket("b").KeyPages(t.Context()) {
			is(t, err, nil)
			<-time.After(time.Minute)
		}
		same(t, results(len(f.log())-before), 1)
	})
}
