// Package waves starts the requests of many clients in batches, called waves, so that they share
// messages, network frames and fsyncs. Delaying the start of a request can't break linearizability.
package waves

import (
	"sync"
	"time"
)

const (
	// CheapInFlightMin is the argument of New for requests that save little by a batch, such as reads.
	CheapInFlightMin = 8
	// A batch of delayed requests starts once its size reaches SizeMax, or the number of requests in
	// flight divided by share. It does not wait for earlier batches to finish.
	share   = 2
	SizeMax = 256
	// Within is the maximum time for which a request is delayed.
	Within = 2 * time.Millisecond
)

// Batcher delays requests while many others are in flight, and starts them in batches. It is safe
// for concurrent use.
type Batcher[T any] struct {
	inFlightMin int
	begin       func([]T)

	mu struct {
		sync.Mutex
		held     []T
		inFlight int
		timer    *time.Timer // runs while requests are held
	}
}

// New returns a Batcher that starts each batch of requests by calling the given function. That
// function must not block, and may retain the slice. With fewer than inFlightMin requests in flight, the
// member has spare capacity, and requests start immediately.
func New[T any](inFlightMin int, begin func([]T)) *Batcher[T] {
	return &Batcher[T]{inFlightMin: inFlightMin, begin: begin}
}

// Add starts request, either immediately or as part of a later batch. The caller must call Done
// when the request has finished.
func (w *Batcher[T]) Add(request T) {
	w.mu.Lock()
	w.mu.held = append(w.mu.held, request)
	isDue := w.isDueLocked()
	switch {
	case isDue || len(w.mu.held) > 1:
	case w.mu.timer == nil:
		w.mu.timer = time.AfterFunc(Within, func() {
			w.mu.Lock()
			w.unlock(true)
		})
	default:
		w.mu.timer.Reset(Within)
	}
	w.unlock(isDue)
}

// Done records that n requests are no longer in flight. It may start a batch of delayed requests.
func (w *Batcher[T]) Done(n int) {
	w.mu.Lock()
	w.mu.inFlight -= n
	w.unlock(w.isDueLocked())
}

func (w *Batcher[T]) isDueLocked() bool {
	return w.mu.inFlight < w.inFlightMin || len(w.mu.held) >= min(w.mu.inFlight/share, SizeMax)
}

// unlock releases w.mu. If isDue is true, it then starts the delayed requests.
func (w *Batcher[T]) unlock(isDue bool) {
	wave := w.mu.held
	if !isDue || len(wave) == 0 {
		w.mu.Unlock()
		return
	}
	w.mu.held = make([]T, 0, len(wave))
	w.mu.inFlight += len(wave)
	if w.mu.timer != nil {
		w.mu.timer.Stop()
	}
	w.mu.Unlock()
	w.begin(wave)
}
