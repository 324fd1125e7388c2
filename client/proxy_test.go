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

// hangFirstStream makes the members act as a proxy does that has passed the client's stream to a frozen
// member: that stream gets no answers, and all other calls do.
func hangFirstStream(f *cluster) {
	var once sync.Once
	var first context.Context
	f.setHook(func(ctx context.Context, _ *member, _ *request) *response {
		once.Do(func() { first = ctx })
		if ctx == first {
			<-ctx.Done()
		}
		return nil
	})
}

func TestStreamThatHangsBehindAProxyIsReplaced(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		hangFirstStream(f)
		is(t, errOf(c.Bucket("b").Get(t.Context(), "k")), client.ErrUnknown)
		is(t, errOf(c.Bucket("b").Put(t.Context(), "k", nil)), nil)
	})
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
