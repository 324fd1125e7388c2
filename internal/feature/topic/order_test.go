package topic

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/peer/peerpb"
)

// publishInOrder publishes as over HTTP, and returns how long the answer takes.
func (n *node) publishInOrder(topic, message string) time.Duration {
	n.w.t.Helper()
	began := time.Now()
	var acks PendingAcks
	_, err := n.Publish(Batch{Topic: []byte(topic), Messages: [][]byte{[]byte(message)}}, &acks)
	equal(n.w.t, "the error of Publish", err, nil)
	acks.Wait()
	return time.Since(began)
}

func TestAnAnsweredMessageIsAheadOfLaterOnes(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, c *node) {
		s := a.subscribe("t", "")
		time.AfterFunc(acknowledgeWithin/2, b.freeze())
		equal(t, "the wait", b.publishInOrder("t", "1"), acknowledgeWithin/2)
		c.publishInOrder("t", "2")
		a.publishInOrder("t", "3")
		equal(t, "the messages", drain(s), "1 2 3")
	})
}

func TestAnAnswerWaitsForEverySubscribersMember(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, c *node) {
		a.subscribe("prompt", "")
		c.subscribe("slow", "")
		thaw := b.hold(func(frame any) bool {
			f, ok := frame.(*peerpb.Deliveries)
			return ok && len(f.Deliveries) > 0 && string(f.Deliveries[0].Topic) == "slow"
		})
		time.AfterFunc(acknowledgeWithin/2, thaw)
		began := time.Now()
		var acks PendingAcks
		for _, topic := range []string{"prompt", "slow"} {
			_, err := b.Publish(Batch{Topic: []byte(topic), Messages: [][]byte{[]byte("1")}}, &acks)
			equal(t, "the error of Publish", err, nil)
		}
		acks.Wait()
		equal(t, "the wait", time.Since(began), acknowledgeWithin/2)
	})
}

func TestAnAnswerWaitsForAllItsFramesAndForNoLaterOne(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		const perFrame = acknowledgeWithin / 5
		s := a.subscribe("t", "")
		b.hold(func(frame any) bool {
			if is[peerpb.Deliveries](frame) {
				time.Sleep(perFrame)
			}
			return false
		})
		fullFrame := strings.Repeat(" ", pageBytes)
		time.AfterFunc(3*perFrame/2, func() { b.publishInOrder("t", "later"+fullFrame) })
		began := time.Now()
		var all, one PendingAcks
		for _, m := range []string{"1", "2", "3"} {
			_, err := b.Publish(Batch{Topic: []byte("t"), Messages: [][]byte{[]byte(m + fullFrame)}}, &one)
			equal(t, "the error of Publish", err, nil)
			all.Take(&one)
			synctest.Wait()
		}
		all.Wait()
		equal(t, "the wait", time.Since(began), 3*perFrame)
		equal(t, "the messages at the answer", drain(s), "1 2 3")
		time.Sleep(perFrame)
		equal(t, "the later message", drain(s), "later")
	})
}

func TestALateMemberDelaysOnceAndCausesAGap(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, c *node) {
		mixed, single := a.subscribe("t", ""), a.subscribe("u", "")
		thaw := b.freeze()
		equal(t, "the first wait", b.publishInOrder("t", "1"), acknowledgeWithin)
		equal(t, "the second wait", b.publishInOrder("t", "2"), 0)
		b.publishInOrder("u", "x")
		b.publishInOrder("u", "y")
		c.publishInOrder("t", "3")
		thaw()
		equal(t, "the messages of two members", drain(mixed), "3 )")
		equal(t, "the messages of one member", drain(single), "x y")

		time.AfterFunc(acknowledgeWithin/2, b.freeze())
		equal(t, "the wait after the recovery", b.publishInOrder("t", "4"), acknowledgeWithin/2)
		c.publishInOrder("t", "5")
		equal(t, "the messages after the recovery", drain(mixed), "4 5")
	})
}

func TestWithoutClocksAGapFollowsTheOvertakenMessage(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, c *node) {
		a.w.lacksTime.Store(true)
		s := a.subscribe("t", "")
		thaw := b.freeze()
		b.publishInOrder("t", "1")
		c.publishInOrder("t", "2")
		thaw()
		equal(t, "the messages", drain(s), "2 1 )")
	})
}

func TestAMemberThatStaysSlowDelaysOnlyOnce(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		a.subscribe("t", "")
		b.hold(func(frame any) bool {
			if is[peerpb.Interests](frame) {
				time.Sleep(5 * acknowledgeWithin / 2)
			}
			return false
		})
		var waited time.Duration
		for range 200 {
			waited += b.publishInOrder("t", "m")
			time.Sleep(acknowledgeWithin / 10)
		}
		equal(t, "the sum of the waits", waited, acknowledgeWithin)
		time.Sleep(10 * acknowledgeWithin) // for the last acknowledgements
	})
}

func TestNobodyWaitsForABrokenLink(t *testing.T) {
	withThree(t, func(t *testing.T, a, _, c *node) {
		s := a.subscribe("t", "")
		c.freeze()
		time.AfterFunc(acknowledgeWithin/4, c.cut)
		equal(t, "the wait for a link that breaks", c.publishInOrder("t", "2"), acknowledgeWithin/4)
		equal(t, "its messages", drain(s), "(")
	})
}

func TestALossyChannelGetsLateMessagesWithoutAGap(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, c *node) {
		a.config.Lossy = []string{"t"}
		pattern, _ := Channel.Parse("t")
		l := a.Listen()
		defer l.Close()
		equal(t, "the error of Add", l.Add(t.Context(), "", pattern), nil)
		thaw := b.freeze()
		b.publishInOrder("t", "1")
		c.publishInOrder("t", "2")
		thaw()
		synctest.Wait()
		gap, heard := l.Take()
		equal(t, "the messages", len(heard), 2)
		equal(t, "the gap before them", gap, nil)
		gap, _ = l.Take()
		equal(t, "the gap after them", gap, nil)
	})
}

// publishPipeline publishes messages like "topic:text" while the member's link is busy, so that they share a frame.
func (n *node) publishPipeline(messages ...string) {
	thaw := n.freeze()
	var acks PendingAcks
	for _, m := range messages {
		topic, _, _ := strings.Cut(m, ":")
		_, err := n.Publish(Batch{Topic: []byte(topic), Messages: [][]byte{[]byte(m)}}, &acks)
		equal(n.w.t, "the error of Publish", err, nil)
		synctest.Wait()
	}
	thaw()
	acks.Wait()
}

func TestPipelinedMessagesKeepTheirTopics(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		first, second := a.subscribe("t", ""), a.subscribe("u", "")
		b.publishPipeline("t:0", "t:1", "t:2", "u:3", "u:4", "t:5")
		equal(t, "the messages of t", drain(first), "t:0 t:1 t:2 t:5")
		equal(t, "the messages of u", drain(second), "u:3 u:4")
	})
}

func TestPipelineOfMoreMessagesThanABatchMayHave(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		s := a.subscribe("t", "")
		messages := slices.Repeat([]string{"t:"}, MessagesMax+10)
		b.publishPipeline(messages...)
		equal(t, "the messages", drain(s), strings.Join(messages, " "))
	})
}

func TestOverlappingPatternsGetPipelinedMessagesInOrder(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		l := a.Listen()
		defer l.Close()
		for _, text := range []string{"t", "t*"} {
			pattern, err := ParsePattern(text)
			equal(t, "the error of the pattern", err, nil)
			equal(t, "the error of Add", l.Add(t.Context(), "", pattern), nil)
		}
		b.publishPipeline("t:0", "t:1", "t:2")
		var got []string
		_, heard := l.Take()
		for _, match := range heard {
			for _, m := range match.Messages {
				got = append(got, string(m))
			}
		}
		equal(t, "the messages", strings.Join(got, " "), "t:0 t:0 t:1 t:1 t:2 t:2")
	})
}
