package monitor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/monitor/alarm"
)

const (
	// postWithin is the timeout of a POST to the webhook. postAgainAfter is the delay before a failed
	// POST is retried.
	postWithin     = 5 * time.Second
	postAgainAfter = 5 * time.Second
	// Several members may raise the same alarm. To avoid duplicate posts, each waits postStagger
	// for every reachable member whose name sorts before its own, up to postStaggersMax times. It
	// then posts the alarm unless another member has.
	postStagger     = 3 * time.Second
	postStaggersMax = 10
	// askAgainAfter is how often a member checks that the member which posted an alarm still tracks it.
	// If the poster is gone, it can't post that the alarm has cleared, so this member takes over.
	askAgainAfter = 30 * time.Second
)

// webhook keeps the receiver at Config.Webhook informed of a member's alarms. It has no queue. It
// compares the alarms that are raised with those that it has posted, and posts the difference. Only
// one goroutine uses it.
type webhook struct {
	m      *Monitor
	client http.Client
	// failed is when the last post failed.
	failed time.Time
	// failedAt has that time for each alarm that is raised, or still has to be posted as cleared.
	failedAt map[alarm.ID]time.Time
	// elsewhere holds the alarms that another member has posted, with the time of the last check.
	elsewhere map[alarm.ID]time.Time
}

// notification is the body of a post.
type notification struct {
	// Text is a one-line summary. Chat programs such as Slack and Mattermost show it.
	Text     string    `json:"text"`
	Status   string    `json:"status"` // "raised" or "cleared"
	Alarm    string    `json:"alarm"`
	Member   string    `json:"member"`
	Severity string    `json:"severity"`
	Detail   string    `json:"detail"`
	Action   string    `json:"action"`
	Since    time.Time `json:"since"`
	Cluster  string    `json:"cluster"`
	Sender   string    `json:"sender"`
}

func newWebhook(m *Monitor) *webhook {
	w := &webhook{m: m, failedAt: make(map[alarm.ID]time.Time), elsewhere: make(map[alarm.ID]time.Time)}
	// Don't follow redirects. Most would turn the POST into a GET without a body, which would look like
	// a successful delivery.
	w.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	w.client.Timeout = postWithin
	return w
}

// update posts the alarms that were raised or cleared since they were last posted. It stops at the first failure.
// The alarm that has failed last comes last, so that one which the receiver always refuses holds up no other.
func (w *webhook) update(ctx context.Context) {
	if !w.failed.IsZero() && time.Since(w.failed) < postAgainAfter {
		return
	}
	w.m.mu.Lock()
	raised, posted := w.m.mu.alarms, maps.Clone(w.m.mu.posted)
	w.m.mu.Unlock()
	isOver := func(id alarm.ID) bool {
		return !slices.ContainsFunc(raised, func(a alarm.Alarm) bool { return a.ID() == id })
	}
	maps.DeleteFunc(w.elsewhere, func(id alarm.ID, _ time.Time) bool { return isOver(id) })
	all := slices.Clone(raised)
	for id, a := range posted {
		if isOver(id) {
			all = append(all, a)
		}
	}
	maps.DeleteFunc(w.failedAt, func(id alarm.ID, _ time.Time) bool {
		_, isPosted := posted[id]
		return isOver(id) && !isPosted
	})
	slices.SortStableFunc(all, func(a, b alarm.Alarm) int { return w.failedAt[a.ID()].Compare(w.failedAt[b.ID()]) })
	for _, a := range all {
		_, isPosted := posted[a.ID()]
		switch {
		case isOver(a.ID()):
			if !w.post(ctx, a, "cleared") {
				return
			}
			w.setPosted(a, false)
		case !isPosted && w.isDue(a) && !w.isPostedElsewhere(ctx, a.ID()):
			w.setPosted(a, true) // before posting, so that no other member posts it while the receiver is slow
			if !w.post(ctx, a, "raised") {
				w.setPosted(a, false)
				return
			}
		}
	}
}

// isDue reports whether this member should post an alarm now.
func (w *webhook) isDue(a alarm.Alarm) bool {
	if checked, ok := w.elsewhere[a.ID()]; ok {
		// Another member has posted this alarm. If its condition no longer holds, don't post it
		// again: that member may just have posted it as cleared.
		return !a.Clearing && time.Since(checked) >= askAgainAfter
	}
	now, staggers := w.m.latest(), 0
	for _, p := range now.Peers {
		if a.Member != now.Name() && p.Reachable() && p.Name < now.Name() {
			staggers++
		}
	}
	return time.Since(a.Since) >= postStagger*time.Duration(min(staggers, postStaggersMax))
}

func (w *webhook) isPostedElsewhere(ctx context.Context, id alarm.ID) bool {
	// Ignore errors: posting an alarm twice is better than not posting it.
	health, _ := NewService(w.m).Health(ctx, new(ringdv1.HealthRequest))
	for _, a := range health.GetAlarms() {
		if a.Posted && a.Name == id.Name && a.Member == id.Member {
			w.elsewhere[id] = clock.Now()
			return true
		}
	}
	delete(w.elsewhere, id)
	return false
}

func (w *webhook) setPosted(a alarm.Alarm, is bool) {
	w.m.mu.Lock()
	defer w.m.mu.Unlock()
	if is {
		w.m.mu.posted[a.ID()] = a
	} else {
		delete(w.m.mu.posted, a.ID())
	}
}

// post sends a notification, and reports whether the receiver has accepted it.
func (w *webhook) post(ctx context.Context, a alarm.Alarm, status string) bool {
	now := w.m.latest()
	n := notification{
		Text:     "ringd: cleared: " + titleOf(a.Rule.Name, a.Member),
		Status:   status,
		Alarm:    a.Rule.Name,
		Member:   a.Member,
		Severity: string(a.Rule.Severity),
		Detail:   a.Detail,
		Action:   a.Rule.Action,
		Since:    a.Since.UTC().Truncate(time.Second),
		Cluster:  now.State.ClusterID,
		Sender:   now.Name(),
	}
	if status == "raised" {
		n.Text = fmt.Sprintf("ringd: %s: %s: %s. %s", n.Severity, titleOf(n.Alarm, n.Member), n.Detail, n.Action)
	}
	err := w.send(ctx, n)
	if err != nil && ctx.Err() == nil {
		w.failed = clock.Now()
		w.failedAt[a.ID()] = w.failed
		event.WebhookFailed.Report(w.m.log, "alarm", a.Rule.Name, "error", err)
	}
	return err == nil
}

func (w *webhook) send(ctx context.Context, n notification) error {
	body, err := json.Marshal(n)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, w.m.config.Webhook, bytes.NewReader(body))
	if err != nil {
		return withoutURL(err)
	}
	request.Header.Set("Content-Type", "application/json")
	request.Close = true // posts are rare
	response, err := w.client.Do(request)
	if err != nil {
		return withoutURL(err)
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("posting the alarm: the answer has status %d", response.StatusCode)
	}
	return nil
}

// withoutURL unwraps a *url.Error, whose text would quote the URL, which may contain a secret.
func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}
