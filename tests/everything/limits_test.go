package everything

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
)

const (
	quotaBytes = 20_000
	// limitedRate is low enough for a busy machine to exceed it. A lower one would hold up backups.
	limitedRate = 20
)

// quota checks that a full quota refuses writes, and that a deletion frees it.
type quota struct{ values }

func useQuota(p *place) usage { return quota{values{p}} }

func (q quota) store(ctx context.Context) error { return q.put(ctx, kept, "photo") }

// putSoon repeats a put until it is accepted. Members learn of freed space one by one.
func (q quota) putSoon(ctx context.Context, key, value string) error {
	return wait.Poll(ctx, askEvery, func() error { return q.put(ctx, key, value, client.Overwrite()) })
}

func (q quota) check(ctx context.Context) error {
	const large = "large"
	if err := q.putSoon(ctx, large, strings.Repeat("x", quotaBytes)); err != nil {
		return err
	}
	err := wait.Poll(ctx, askEvery, func() error {
		err := q.put(ctx, used, "more", client.Overwrite())
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Field != "quota" {
			return fmt.Errorf("a put beyond the quota ends with %v", err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	_, lost := q.has(ctx, kept, "photo")
	_, err = q.bucket().Delete(ctx, large)
	return errors.Join(lost, err, q.putSoon(ctx, used, "more"))
}

func (q quota) spoil(ctx context.Context) error { return q.putSoon(ctx, kept, "mistake") }

// rateLimit checks that a user is refused above a rate, and is served again afterwards.
type rateLimit struct {
	values
	user string
	// setting is the name of the limit in a refusal.
	setting string
}

func useRate(user, setting string) func(*place) usage {
	return func(p *place) usage { return rateLimit{values{p}, user, setting} }
}

func (r rateLimit) store(ctx context.Context) error { return r.put(ctx, kept, "figures") }

func (r rateLimit) check(ctx context.Context) error {
	web, err := r.w.webClient(r.user)
	if err != nil {
		return err
	}
	url := r.url(r.w.anyMember())
	batch := webRequest{method: http.MethodPost, url: url + "/batch/get", body: batchOf(3*limitedRate, `{"key":"%d"}`)}
	err = wait.Poll(ctx, askEvery, func() error {
		answer, err := batch.send(ctx, web)
		if !strings.Contains(fmt.Sprint(answer, err), r.setting) {
			return errors.Join(err, fmt.Errorf("the %s refuses nothing", r.setting))
		}
		return nil
	})
	if err != nil {
		return err
	}
	return wait.Poll(ctx, askEvery, func() error {
		value, err := webRequest{url: url + "/keys/" + kept}.send(ctx, web)
		return errors.Join(err, same("the value", value, "figures"))
	})
}

// batchOf returns the body of a batch of n items. The format makes an item from its number.
func batchOf(n int, format string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf(format, i)
	}
	return `{"items":[` + strings.Join(items, ",") + `]}`
}
