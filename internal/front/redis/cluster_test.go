package redis_test

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// A stall of three seconds is a gap, which disconnects the subscribers.
func TestThreeMembers(t *testing.T) {
	despiteStalls(t, func(t testing.TB) {
		c := start(t, 3)
		c.testSentinel(t)
		c.testChannels(t)
		c.testStop(t)
		c.testNoMajority(t)
	})
}

func (c cluster) testChannels(t testing.TB) {
	first, second, publisher := c.dial(t, "m1"), c.dial(t, "m2"), c.dial(t, "m3")
	first.Talk(`SUBSCRIBE a* "a\xff" => ... => ...`)
	second.Talk("HELLO 3 => ... \n PSUBSCRIBE a[^*] => <psubscribe a[^*] 1> \n SSUBSCRIBE ab => ... \n SUBSCRIBE a* => ... \n GET first => 1")
	publisher.Talk(`
		PUBSUB NUMSUB a* ab => [a* 2 ab 0]
		PUBSUB SHARDNUMSUB a* ab => [a* 0 ab 1]
		PUBSUB CHANNELS ?[*] => [a*]
		PUBSUB SHARDCHANNELS => [ab]
		PUBSUB NUMPAT => 1
		WAIT 1 0 => 1`)
	for i := range 20 {
		publisher.Talk(fmt.Sprintf("PUBLISH ab %d => 1 \n SPUBLISH ab %[1]d => 1 \n PUBLISH a* %[1]d => 2", i))
	}
	for i := range 20 {
		first.Expect(fmt.Sprintf("[message a* %d]", i))
		second.Expect(fmt.Sprintf("<pmessage a[^*] ab %d>", i))
		second.Expect(fmt.Sprintf("<smessage ab %d>", i))
		second.Expect(fmt.Sprintf("<message a* %d>", i))
	}
	publisher.Talk("MULTI => OK \n SET told 1 => QUEUED \n PUBLISH a* told => QUEUED \n EXEC => [OK 2]")
	first.Expect("[message a* told]")

	if _, err := c.Member("m3").Client().Publish(t.Context(), "a\xff", []byte("from Go")); err != nil {
		t.Fatal(err)
	}
	first.Expect("[message a\xff from Go]")
	_ = first.Close()
	wait.Until(t, "the end of a subscription", func() bool { return publisher.Do("PUBSUB NUMSUB a*") == "[a* 1]" })
}

func (c cluster) testSentinel(t testing.TB) {
	sentinel := c.dialSentinel(t, "m2")
	_, port, _ := net.SplitHostPort(c.Member("m2").Endpoints().Redis)
	for _, other := range []string{"m1", "m3"} {
		_, port, _ := net.SplitHostPort(c.Member(other).Endpoints().RedisSentinel)
		wait.Until(t, "gossip of "+other, func() bool { return strings.Contains(sentinel.Do("SENTINEL sentinels shop"), "port "+port) })
	}
	sentinel.Talk(`
		SENTINEL get-master-addr-by-name shop => [127.0.0.1 ` + port + `]
		SENTINEL masters => [[name ringd ip 127.0.0.1 port ` + port + ` ... num-other-sentinels 2 ...]]
		ROLE => [sentinel ...]
		GET first => -ERR unknown command 'GET': this is the port of Sentinel...
		SUBSCRIBE +switch-master => [subscribe +switch-master 1]`)
	c.dial(t, "m2").Talk("PUBLISH +switch-master forged => 0")
}

// A member that stops answers exactly the commands that it has applied. Subscribers elsewhere notice the gap, and can
// subscribe again.
func (c cluster) testStop(t testing.TB) {
	subscriber, busy := c.dial(t, "m1"), c.dial(t, "m3")
	subscriber.Talk("SUBSCRIBE news => ...")
	busy.Send(strings.Repeat("INCR stop\nWAIT 0 0\n", 2000))
	last := busy.Next()
	if err := c.Stop("m3"); err != nil {
		t.Fatal(err)
	}
	for busy.Next() != redistest.Closed {
		if reply := busy.Next(); reply != redistest.Closed {
			last = reply
		}
	}
	if _, err := strconv.Atoi(last); err != nil {
		t.Fatal(last)
	}
	c.dial(t, "m1").Talk("GET stop => " + last)
	subscriber.Expect(redistest.Closed)
	subscriber = c.dial(t, "m1")
	subscriber.Talk("SUBSCRIBE news => ...")
	c.dial(t, "m2").Do("PUBLISH news again")
	subscriber.Expect("[message news again]")
}

// A member that is cut off refuses commands, and sends the clients of Sentinel to other members.
func (c cluster) testNoMajority(t testing.TB) {
	c.Cut("m1")
	sentinel := c.dialSentinel(t, "m1")
	wait.Until(t, "a refusal", func() bool { return strings.HasPrefix(sentinel.Do("SENTINEL masters"), "-LOADING") })
	c.dial(t, "m1").Talk("GET first => -UNAVAILABLE ... => (closed)")
}
