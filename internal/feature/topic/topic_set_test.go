package topic

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringd/ringd/internal/peer/peerpb"
)

// overflowLinks publishes more than the links of a frozen member hold, twice over.
func (n *node) overflowLinks(topic string) {
	for i := range 9 {
		n.publish(topic, large(i))
		synctest.Wait()
	}
}

func TestABurstCausesGapsOnlyInTheTopicsThatLoseMessages(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		b.subscribe("burst", "")
		quiet, dropped := b.subscribe("quiet", ""), b.subscribe("drop*", "")
		thaw := a.freeze()
		a.publish("burst", "in flight")
		synctest.Wait()
		a.publish("dropped", "1")
		a.overflowLinks("burst")
		thaw()
		equal(t, "the topic that has lost a message", drain(dropped), ")")
		equal(t, "the quiet topic", drain(quiet), "")
	})
}

func TestADropOfManyTopicsIsAGapForAll(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		b.subscribe("burst*", "")
		s := b.subscribe("t", "")
		thaw := a.freeze()
		for i := range topicSetBytesMax / 500 {
			a.publish(fmt.Sprint("burst", i, strings.Repeat(" ", 1000)), "m")
			synctest.Wait()
		}
		a.publish("t", "1")
		a.overflowLinks("burst")
		thaw()
		equal(t, "received", drain(s), ")")
	})
}

func TestADroppedGapOfAQueueStillArrives(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		leaving := a.subscribe("jobs", "workers")
		a.publish("jobs", "1")
		b.subscribe("burst", "")
		staying := b.subscribe("jobs", "workers")
		thaw := a.hold(is[peerpb.Deliveries])
		a.publish("burst", "in flight")
		synctest.Wait()
		leaving.Close()
		a.overflowLinks("burst")
		thaw()
		equal(t, "received", drain(staying), ")")
	})
}

func TestALateMessageCausesAGapOnlyInItsTopic(t *testing.T) {
	for name, overflows := range map[string]bool{"alone": false, "before a burst": true} {
		t.Run(name, func(t *testing.T) {
			withThree(t, func(t *testing.T, a, b, c *node) {
				a.w.lacksTime.Store(true)
				a.subscribe("burst", "")
				late, other := a.subscribe("late", ""), a.subscribe("other", "")
				b.publishInOrder("other", "1")
				c.publishInOrder("other", "2")
				thaw := b.freeze()
				b.publishInOrder("late", "1")
				c.publishInOrder("late", "2")
				if overflows {
					b.overflowLinks("burst")
				}
				thaw()
				equal(t, "the late topic", drain(late), "2 1 )")
				equal(t, "the other topic", drain(other), "1 2")
			})
		})
	}
}
