package everything

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"uuid"

	"github.com/ringd/ringd/internal/testing/wait"
)

// retryHeaders returns the headers of a new write's first and second attempt, as the libraries for Python and TypeScript
// send them by default (sdk/DESIGN.md).
type retryHeaders func() (first, second http.Header)

// requestID is the retryHeaders of simple writes.
func requestID() (first, second http.Header) {
	id := uuid.NewV7().String()
	return http.Header{"Ringd-Request-Id": {id}}, http.Header{"Ringd-Request-Id": {id}, "Ringd-Resent": {"true"}}
}

// idempotencyKey is the retryHeaders of all other writes.
func idempotencyKey() (first, second http.Header) {
	header := http.Header{"Idempotency-Key": {rand.Text()}}
	return header, header
}

// library checks that the first attempt of a library's write undoes no later write, if it arrives after the second.
type library struct {
	values
	headers retryHeaders
}

func useLibrary(headers retryHeaders) func(*place) usage {
	return func(p *place) usage { return library{values{p}, headers} }
}

func (l library) store(ctx context.Context) error { return l.put(ctx, kept, "signed") }

func (l library) check(ctx context.Context) error {
	web, err := l.w.webClient(appUser)
	if err != nil {
		return err
	}
	var key string
	put := func(value string, header http.Header) error {
		_, err := webRequest{http.MethodPut, l.url(l.w.anyMember()) + "/keys/" + key, value, header}.send(ctx, web)
		return err
	}
	// A request that fails leaves the value unknown, so the writes then begin again with another key.
	err = wait.Poll(ctx, askEvery, func() error {
		key = rand.Text()
		first, second := l.headers()
		if err := put("draft", second); err != nil {
			return err
		}
		later, _ := l.headers()
		if err := put("final", later); err != nil {
			return err
		}
		_ = put("draft", first) // its client has stopped waiting, so any answer is right
		return nil
	})
	_, undone := l.has(ctx, key, "final")
	_, lost := l.has(ctx, kept, "signed")
	return errors.Join(err, undone, lost)
}
