package everything

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// useFeedOverHTTP is useFeed for a reader that changes from Go to HTTP once all members run the present release.
func useFeedOverHTTP(group string) func(*place) usage {
	return func(p *place) usage {
		f := useFeed(group)(p).(*feed)
		f.prefersHTTP = true
		return f
	}
}

func (w *world) isUpgraded() bool {
	return !slices.ContainsFunc(w.Members, func(m *proctest.Process) bool { return m.Program != w.present.program("shop") })
}

// httpChange is the data of an event, or an element of a poll's changes.
type httpChange struct {
	Kind, Key string
	Siblings  []struct{ Value string }
}

func (f *feed) apply(c httpChange) {
	if delete(f.copied, c.Key); c.Kind == "written" {
		f.copied[c.Key] = c.Siblings[0].Value
	}
}

// catchUpOverHTTP is catchUp with ids or with polls.
func (f *feed) catchUpOverHTTP(ctx context.Context) (err error) {
	from := "from=now"
	if f.isAtStart {
		from = "from=start"
	}
	if f.group != "" {
		err = f.poll(ctx, from)
	} else {
		err = f.readUpToNow(ctx, from)
	}
	f.isAtStart = f.isAtStart && err != nil
	return err
}

func (f *feed) readUpToNow(ctx context.Context, from string) error {
	method, query, id := http.MethodGet, "?follow=false&"+from, ""
	if !f.position.IsZero() {
		method, query, id = http.MethodPost, "?follow=false", f.position.String()
	}
	events, err := f.ask(ctx, method, "/changes"+query, id, "{\"caught_up\":true}\n\n")
	for line := range strings.Lines(events) {
		var c httpChange
		if data, ok := strings.CutPrefix(line, "data: "); ok && json.Unmarshal([]byte(data), &c) == nil && c.Kind != "" {
			f.apply(c)
		} else if id, ok := strings.CutPrefix(line, "id: "); ok {
			f.position, err = client.ParsePosition(id)
		}
	}
	return err
}

func (f *feed) poll(ctx context.Context, from string) error {
	var batch struct {
		Changes  []httpChange
		Receipt  string
		CaughtUp bool `json:"caught_up"`
	}
	post := func(route string) (string, error) {
		return f.ask(ctx, http.MethodPost, "/groups/"+f.group+route, fmt.Sprintf(`{"receipt":%q}`, batch.Receipt), "}\n")
	}
	for !batch.CaughtUp {
		answer, err := post("/poll?reader=r&wait=0s&ttl=10s&" + from)
		if err != nil {
			return err
		}
		batch.Changes = nil
		if err := json.Unmarshal([]byte(answer), &batch); err != nil {
			return err
		}
		for _, c := range batch.Changes {
			f.apply(c)
		}
	}
	_, err := post("/leave?reader=r")
	return err
}

// ask sends a request about the bucket to one member after the other, until an answer has the given end, or is a lasting refusal.
func (f *feed) ask(ctx context.Context, method, route, body, end string) (answer string, final error) {
	web, err := f.w.webClient(appUser)
	if err != nil {
		return "", err
	}
	err = wait.Poll(ctx, askEvery, func() error {
		at := f.w.Members[rand.N(len(f.w.Members))].At.HTTP
		r, err := http.NewRequestWithContext(ctx, method, "https://"+at+"/v1/types/"+f.feature.bucketType+"/buckets/"+f.name()+route, strings.NewReader(body))
		if err != nil {
			return err
		}
		response, err := web.Do(r)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		got, err := io.ReadAll(response.Body)
		switch {
		case response.StatusCode == http.StatusForbidden:
			final = fmt.Errorf("%w: %s", client.ErrDenied, got)
		case response.StatusCode == http.StatusPreconditionFailed && !strings.Contains(string(got), "first upgrade"): // the news may be on its way
			final = fmt.Errorf("%w: %s", client.ErrPrecondition, got)
		case err != nil || response.StatusCode != http.StatusOK || !strings.HasSuffix(string(got), end):
			return errors.Join(err, fmt.Errorf("%s %s: %s %s", method, r.URL, response.Status, got))
		default:
			answer = string(got)
		}
		return nil
	})
	return answer, errors.Join(final, err)
}
