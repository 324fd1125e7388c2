package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica/register"
)

const buyers, ordersEach = 4, 9

// stock is the value for which the buyers compete.
type stock struct {
	Left int
}

// buyer changes the stock over HTTP, and asks another member each time.
type buyer struct {
	t       *testing.T
	web     *http.Client
	members []string
	turn    int
}

// send returns the status 0 if there was no answer.
func (b *buyer) send(ctx context.Context, method string, body []byte, header http.Header) (status int, etag string, answer []byte) {
	b.turn++
	url := "http://" + b.members[b.turn%len(b.members)] + "/v1/types/stock/buckets/shop/keys/milk"
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		panic(err)
	}
	r.Header = header
	response, err := b.web.Do(r)
	if err != nil {
		return 0, "", []byte(err.Error())
	}
	defer response.Body.Close()
	if answer, err = io.ReadAll(response.Body); err != nil {
		return 0, "", []byte(err.Error())
	}
	return response.StatusCode, response.Header.Get("ETag"), answer
}

func (b *buyer) read(ctx context.Context) (s stock, etag string, err error) {
	err = wait.Poll(ctx, time.Millisecond, func() error {
		status, tag, body := b.send(ctx, http.MethodGet, nil, http.Header{})
		if etag = tag; status != http.StatusOK {
			return fmt.Errorf("a read got %d %s", status, body)
		}
		return json.Unmarshal(body, &s)
	})
	return s, etag, err
}

// rewrite makes the key forget its recent writes.
func (b *buyer) rewrite(ctx context.Context) {
	for range register.RecentMax + 4 {
		s, etag, _ := b.read(ctx)
		body, _ := json.Marshal(s)
		b.send(ctx, http.MethodPut, body, http.Header{"If-Match": {etag}})
	}
}

// try takes one item by one compare-and-set, and reports whether that was applied. Of three orders, one loses its answer, and
// one hangs up as soon as it is sent.
func (b *buyer) try(ctx context.Context, order int) (isApplied bool, err error) {
	s, etag, err := b.read(ctx)
	if err != nil {
		return false, err
	}
	s.Left--
	body, _ := json.Marshal(s)
	header := http.Header{"If-Match": {etag}, "Idempotency-Key": {rand.Text()}}
	switch order % 3 {
	case 1:
		if status, _, _ := b.send(ctx, http.MethodPut, body, header); status == http.StatusNoContent {
			b.rewrite(ctx)
		}
	case 2:
		brief, hangUp := context.WithCancel(ctx)
		b.send(httptrace.WithClientTrace(brief, &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { hangUp() }}), http.MethodPut, body, header)
		hangUp()
	}
	err = wait.Poll(ctx, time.Millisecond, func() (err error) {
		switch status, _, answer := b.send(ctx, http.MethodPut, body, header); {
		case status == http.StatusNoContent, status == http.StatusPreconditionFailed:
			isApplied = status == http.StatusNoContent
		default:
			err = fmt.Errorf("a write got %d %s", status, answer)
		}
		return err
	})
	return isApplied, err
}

func TestStockIsExactAlthoughAnswersAreLostAndAMemberIsKilled(t *testing.T) {
	t.Parallel()
	c := proctest.StartPartitioned(t, 3, 8)
	proctest.MustChange(t, codes.FailedPrecondition, func(ctx context.Context) (any, error) {
		return proctest.Admin(t, c.Members[0]).CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "stock", Strict: true}})
	})
	shop := buyer{t: t, web: &http.Client{Transport: new(http.Transport)}}
	defer shop.web.CloseIdleConnections()
	for _, m := range c.Members {
		shop.members = append(shop.members, m.At.HTTP)
	}
	wait.For(t, "the stock to be stored", func(ctx context.Context) error {
		if status, _, body := shop.send(ctx, http.MethodPut, []byte(`{"Left":100}`), http.Header{"Idempotency-Key": {"opening"}}); status != http.StatusNoContent {
			return fmt.Errorf("got %d %s", status, body)
		}
		return nil
	})

	ctx, cancel := context.WithTimeout(t.Context(), 4*proctest.Within)
	defer cancel()
	var sold atomic.Int32
	var all sync.WaitGroup
	for range buyers {
		b := shop
		all.Go(func() {
			for order := 1; order <= ordersEach; {
				isApplied, err := b.try(ctx, order)
				if err != nil {
					t.Error(err)
					return
				}
				if !isApplied {
					continue
				}
				if order++; sold.Add(1) == buyers*ordersEach/2 {
					c.Members[0].Kill()
				}
			}
		})
	}
	all.Wait()
	if s, _, err := shop.read(ctx); err != nil || s.Left != 100-buyers*ordersEach {
		t.Errorf("%d of 100 are left after %d orders, %v", s.Left, buyers*ordersEach, err)
	}
}
