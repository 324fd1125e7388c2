package client_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// A proxy has passed the client's stream to a member that is frozen or isolated, and passes all other calls to healthy ones.
func TestStreamToAFailedMemberBehindAProxyIsReplaced(t *testing.T) {
	for name, failed := range map[string]hook{
		"frozen":             after(time.Hour, timedOut),
		"isolated":           after(0, unavailable),
		"isolated just then": after(4*time.Second, timedOut),
	} {
		t.Run(name, func(t *testing.T) {
			with(t, 1, func(t *testing.T, f *cluster) {
				c := f.client(t, nil)
				defer c.Close()
				var once sync.Once
				var first context.Context
				f.setHook(func(stream context.Context, m *member, r *request) *response {
					once.Do(func() { first = stream })
					if stream == first {
						return failed(stream, m, r)
					}
					return nil
				})
				_, _ = c.Bucket("b").Get(t.Context(), "k") // this one may fail
				is(t, errOf(c.Bucket("b").Put(t.Context(), "k", nil)), nil)
			})
		})
	}
}

func TestAnswersToOtherCallsExtendNoTimeout(t *testing.T) {
	for name, call := range map[string]func(context.Context, *client.Client){
		"unary": func(ctx context.Context, c *client.Client) { _, _ = c.Admin().Ring(ctx, &ringdv1.RingRequest{}) },
		"stream": func(ctx context.Context, c *client.Client) {
			if stream, err := c.Admin().Verify(ctx, &ringdv1.VerifyRequest{}); err == nil {
				_, _ = read(stream)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			with(t, 1, func(t *testing.T, f *cluster) {
				c := f.client(t, nil)
				defer c.Close()
				f.setHook(func(ctx context.Context, _ *member, r *request) *response {
					if r != nil {
						<-ctx.Done()
					}
					return nil
				})
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()
				go func() {
					for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
						call(ctx, c)
					}
				}()
				_, err := c.Bucket("b").Get(t.Context(), "k")
				if !errors.Is(err, client.ErrUnknown) || ctx.Err() != nil {
					t.Errorf("the read has outlasted its timeout, or ended with %v", err)
				}
				cancel()
				time.Sleep(time.Second)
			})
		})
	}
}
