package service_test

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
)

// subscribe returns a subscription whose member reaches all others.
func subscribe(t *testing.T, c *client.Client, pattern string) *client.Subscription {
	t.Helper()
	probe := newKey()
	s, err := c.Subscribe(patient(t), probe)
	check(err)
	defer s.Close()
	publish(t, c, probe, "")
	for m := next(t, s); m.Gap != nil; m = next(t, s) {
		if m.Gap.Ongoing {
			awaitGap(t, s, false)
			break
		}
	}
	s, err = c.Subscribe(patient(t), pattern)
	check(err)
	t.Cleanup(s.Close)
	return s
}

func publish(t *testing.T, c *client.Client, topic, message string) (receivers int) {
	t.Helper()
	receivers, err := c.Publish(patient(t), topic, []byte(message))
	if err != nil {
		t.Fatal(err)
	}
	return receivers
}

func next(t *testing.T, s *client.Subscription) client.Message {
	t.Helper()
	m, err := s.Next(patient(t))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// wantMessage skips gaps, which a busy machine may cause without any loss.
func wantMessage(t *testing.T, s *client.Subscription, topic, data string) {
	t.Helper()
	m := next(t, s)
	for m.Gap != nil {
		m = next(t, s)
	}
	if m.Topic != topic || string(m.Data) != data {
		t.Fatalf("got %.40q in %q, want %.40q in %q", m.Data, m.Topic, data, topic)
	}
}

func awaitGap(t *testing.T, s *client.Subscription, ongoing bool) {
	t.Helper()
	for m := next(t, s); m.Gap == nil || m.Gap.Ongoing != ongoing; {
		m = next(t, s)
	}
}

func TestTopicsThroughEveryMember(t *testing.T) {
	topic := newKey() + "\xff*?[\\"
	all := []*client.Subscription{subscribe(t, remote, client.QuoteTopic(topic)), subscribe(t, clientOf(gateway), topic[:len(topic)-4]+"*")}
	for i, member := range members {
		message := string(bytes.Repeat([]byte{byte(i)}, i<<18)) // from empty to the limit
		if n := publish(t, clientOf(member), topic, message); n != len(all) {
			t.Errorf("%s has counted %d receivers", member, n)
		}
		for _, s := range all {
			wantMessage(t, s, topic, message)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := all[0].Next(ended)
	wantError(t, err, context.Canceled, "no message")
	all[0].Close()
	_, err = all[0].Next(patient(t))
	wantError(t, err, client.ErrClosed, "")
}

func TestTopicsKeepTheOrderAroundWrongMessages(t *testing.T) {
	const messages = 5000
	prefix, p, ctx := newKey(), remote.NewPublisher(), patient(t)
	s := subscribe(t, clientOf("m2"), prefix+"*")
	for i := range messages {
		topic := fmt.Sprint(prefix, i/7)
		check(p.Send(ctx, topic, fmt.Append(nil, i)))
		if i == 100 {
			check(p.Send(ctx, topic, make([]byte, 1<<20+1)))
			check(p.Send(ctx, "", nil))
		}
	}
	wantError(t, p.Flush(ctx), client.ErrInvalid, "above the limit")
	check(p.Flush(ctx))
	for i := range messages {
		wantMessage(t, s, fmt.Sprint(prefix, i/7), fmt.Sprint(i))
	}
}

func TestTopicsBeyondTheStreamsOfOneConnection(t *testing.T) {
	const subscriptions = 520
	topic, ctx := newKey(), patient(t)
	for range subscriptions {
		s, err := remote.Subscribe(ctx, topic)
		check(err)
		defer s.Close()
	}
	if n := publish(t, remote, topic, ""); n != subscriptions {
		t.Errorf("%d receivers", n)
	}
}

func TestTopicsReportCutsAndLostMembers(t *testing.T) {
	c, err := client.Dial(patient(t), cluster.Member("m4").Endpoints().GRPC)
	check(err)
	defer c.Close()
	topic := newKey()
	s := subscribe(t, c, topic)
	heal := cut(t, "m1")
	awaitGap(t, s, true)
	heal()
	awaitGap(t, s, false)
	publish(t, clientOf("m1"), topic, "healed")
	wantMessage(t, s, topic, "healed")

	t.Run("its member stops", func(t *testing.T) {
		stop(t, "m4")
		awaitGap(t, s, true)
	})
	awaitGap(t, s, false)
	publish(t, c, topic, "moved")
	wantMessage(t, s, topic, "moved")
}

func TestTopicsHearOnlyOfStoredChanges(t *testing.T) {
	key := newKey()
	s := subscribe(t, remote, key)
	for _, todo := range []script{{End: "refuse"}, {Ballast: 1 << 20}} {
		todo.Add, todo.Publish = 100, true
		if _, err := accounts.do.Call(patient(t), remote, key, todo); err == nil {
			t.Fatalf("%+v has succeeded", todo)
		}
	}
	const calls = 20 // at once, so that they share writes
	var all sync.WaitGroup
	for range calls {
		all.Go(func() { accounts.call(t, remote, key, script{Add: 1, Publish: true}) })
	}
	all.Wait()
	for n := range calls {
		wantMessage(t, s, key, fmt.Sprint(n+1))
	}
	accounts.call(t, remote, key, script{Timers: map[string]time.Duration{"publish": 0}})
	wantMessage(t, s, key, "timer")
}

// Otherwise a retry at another member would publish again.
func TestACallThatOnlyPublishesIsRemembered(t *testing.T) {
	key := newKey()
	accounts.call(t, remote, key, script{Publish: true})
	found, err := remote.BucketType("services").Bucket(accounts.Name()).Get(patient(t), key)
	if err != nil || len(found.Siblings) != 1 {
		t.Errorf("the entity has stored %v, %v", found.Siblings, err)
	}
}
