package objects

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

// A call of S3 fails when it stalls, never because of its age: a part may have 256 MiB, and a listing
// millions of objects.
const (
	// stepBytes is how much a call has to send or receive to make progress.
	stepBytes = 1 << 20
	// stepWithin is how long a call, with all its attempts, may go without progress.
	stepWithin = 5 * time.Minute
)

var errStalled = fmt.Errorf("the call has neither ended nor transferred %d MiB in %v", stepBytes>>20, stepWithin)

type (
	callKey     struct{}
	progressKey struct{}
)

// WithProgress returns a context in which a long call of S3 calls progress after each MiB that it has
// transferred. The function must be safe for concurrent use.
func WithProgress(ctx context.Context, progress func()) context.Context {
	return context.WithValue(ctx, progressKey{}, progress)
}

// call is the state of one call with all its attempts and pages. It is safe for concurrent use.
type call struct {
	timeout  *time.Timer
	progress func() // may be nil
	bytes    atomic.Int64
	// isThrottled is true if the store has throttled an attempt. The S3 library discards the store's
	// responses when a call times out.
	isThrottled atomic.Bool
}

// beginCall returns the context for one call.
func beginCall(ctx context.Context) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	c := &call{timeout: time.AfterFunc(stepWithin, func() { cancel(errStalled) })}
	c.progress, _ = ctx.Value(progressKey{}).(func())
	return context.WithValue(ctx, callKey{}, c), func() {
		c.timeout.Stop()
		cancel(nil)
	}
}

// callOf returns the call of a context that comes from beginCall, and nil for any other.
func callOf(ctx context.Context) *call {
	c, _ := ctx.Value(callKey{}).(*call)
	return c
}

// count adds n transferred bytes.
func (c *call) count(n int64) {
	total := c.bytes.Add(n)
	if total/stepBytes == (total-n)/stepBytes {
		return
	}
	c.timeout.Reset(stepWithin)
	if c.progress != nil {
		c.progress()
	}
}

// callRecorder records in a call what happens to its requests.
type callRecorder struct{ http.RoundTripper }

func (t callRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	c := callOf(r.Context())
	if c == nil {
		return t.RoundTripper.RoundTrip(r)
	}
	if r.Body != nil && r.Body != http.NoBody {
		r = r.Clone(r.Context())
		r.Body = countedBody{r.Body, c}
	}
	answer, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if isBusyStatus(answer.StatusCode) {
		c.isThrottled.Store(true)
	}
	answer.Body = countedBody{answer.Body, c}
	return answer, nil
}

// countedBody counts the bytes of a request or a response for its call.
type countedBody struct {
	io.ReadCloser
	call *call
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.call.count(int64(n))
	return n, err
}
