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
	c := start(t, 3)
	c.testSentinel(t)
	c.testChannels(t)
	c.testSwitch(t)
	c.testStop(t)
	c.testNoMajority(t)
}

// If each command waited in turn, go-redis would time out, and send the whole pipeline again.
func TestATimeoutEndsItsPipeline(t *testing.T) {
	c := startWith(t, 3, "")
	conn := c.dial(t, "m1")
	c.Cut("m1")
	conn.Send("INCR first", "PING", "INCR later")
	if reply := conn.Next(); !strings.HasPrefix(reply, "-UNKNOWN") && !strings.HasPrefix(reply, "-UNAVAILABLE") {
		t.Fatalf("without a majority, the reply is %s", reply)
	}
	conn.Expect("PONG")
	conn.Expect("-UNAVAILABLE ... its pipeline has timed out")
	if err := c.Heal(t.Context()); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the connection serves again", func() bool { return conn.Do("GET later") == "nil" })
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

	// The reply to a PUBLISH must not wait for the rest of the next command.
	if _, err := publisher.Write([]byte("PUBLISH a* early\r\nPI")); err != nil {
		t.Fatal(err)
	}
	publisher.Expect("2")
	first.Expect("[message a* early]")
	if _, err := publisher.Write([]byte("NG\r\n")); err != nil {
		t.Fatal(err)
	}
	publisher.Expect("PONG")

	if _, err := c.Member("m3").Client().Publish(t.Context(), "a\xff", []byte("from Go")); err != nil {
		t.Fatal(err)
	}
	first.Expect("[message a\xff from Go]")
	_ = first.Close()
	wait.Until(t, "the end of a subscription", func() bool { return publisher.Do("PUBSUB NUMSUB a*") == "[a* 1]" })
}

func (c cluster) testSentinel(t testing.TB) {
	sentinel := c.dialSentinel(t, "m2")
	port := c.portOf(c.agreedMaster(t))
	for _, other := range []string{"m1", "m3"} {
		_, port, _ := net.SplitHostPort(c.Member(other).Endpoints().RedisSentinel)
		wait.Until(t, "gossip of "+other, func() bool { return strings.Contains(sentinel.Do("SENTINEL sentinels shop"), "port "+port) })
	}
	sentinel.Talk(`
		SENTINEL get-master-addr-by-name shop => [127.0.0.1 ` + port + `]
		SENTINEL masters => [[name ringd ip 127.0.0.1 port ` + port + ` ... num-other-sentinels 2 ...]]
		SENTINEL master "ringd a 1 b 2" => -ERR No such master with that name
		ROLE => [sentinel ...]
		GET first => -ERR unknown command 'GET': this is the port of Sentinel...
		SUBSCRIBE +switch-master => [subscribe +switch-master 1]`)
	c.dial(t, "m2").Talk("PUBLISH +switch-master forged => 0")
}

func (c cluster) portOf(member string) string {
	_, port, _ := net.SplitHostPort(c.Member(member).Endpoints().Redis)
	return port
}

// agreedMaster waits until the Sentinels of all three members name the same one.
func (c cluster) agreedMaster(t testing.TB) string { return c.masterAmong(t, "m1", "m2", "m3") }

// masterAmong waits until the Sentinels of some members name the same one of these members.
func (c cluster) masterAmong(t testing.TB, members ...string) (master string) {
	wait.Until(t, "one master", func() bool {
		named := map[string]bool{}
		for _, member := range members {
			sentinel := c.dialSentinel(t, member)
			named[sentinel.Do("SENTINEL get-master-addr-by-name ringd")] = true
			_ = sentinel.Close()
		}
		for _, master = range members {
			if named["[127.0.0.1 "+c.portOf(master)+"]"] {
				return len(named) == 1
			}
		}
		return false
	})
	return master
}

// Each kind of listener hears of the new master, and the old one does not take its clients back when it returns.
func (c cluster) testSwitch(t testing.TB) {
	old := c.agreedMaster(t)
	next := map[string]string{"m1": "m2", "m2": "m3", "m3": "m1"}
	other, oldPort := next[old], c.portOf(old)
	jedis, late, goRedis, lettuce := c.dialSentinel(t, other), c.dialSentinel(t, other), c.dialSentinel(t, other), c.dialSentinel(t, other)
	jedis.Talk("SENTINEL get-master-addr-by-name orders => ... \n SUBSCRIBE +switch-master => ...")
	late.Talk("SENTINEL get-master-addr-by-name orders => ...")
	goRedis.Talk("HELLO 3 => ... \n SUBSCRIBE +switch-master => ...")
	lettuce.Talk("PSUBSCRIBE * => ...")
	if err := c.Stop(old); err != nil {
		t.Fatal(err)
	}
	master := c.masterAmong(t, other, next[other])
	// follow reads announcements until they have led to the new master, and skips those of other names. There may be two
	// switches: in a cluster this young, gossip may not have told a Sentinel of all candidates yet.
	follow := func(listener *redistest.Conn, start string) {
		for port := oldPort; port != c.portOf(master); {
			event := listener.Next()
			if rest, ok := strings.CutPrefix(event, start+" 127.0.0.1 "+port+" 127.0.0.1 "); ok {
				port = rest[:len(rest)-1]
			} else if event == redistest.Closed {
				t.Fatal("the listener was disconnected")
			}
		}
	}
	follow(jedis, "[message +switch-master orders")
	late.Talk("SUBSCRIBE +switch-master => ...")
	follow(late, "[message +switch-master orders")
	follow(goRedis, "<message +switch-master orders")
	follow(lettuce, "[pmessage * +switch-master mymaster")
	if err := c.Restart(t.Context(), old); err != nil {
		t.Fatal(err)
	}
	if after := c.agreedMaster(t); after != master {
		t.Fatalf("the restart of %s has moved the master from %s to %s", old, master, after)
	}
	wait.Until(t, "a write at the restarted member", func() bool { return c.once(t, old, "SET first 1") == "OK" })
}

// A member that stops answers exactly the commands that it has applied. Subscribers elsewhere stay connected, and
// miss nothing while it stops and starts again.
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
	late := c.dial(t, "m2")
	late.Talk("SUBSCRIBE news => ...")
	if err := c.Restart(t.Context(), "m3"); err != nil {
		t.Fatal(err)
	}
	c.dial(t, "m3").Talk("PUBLISH news again => 2")
	if err := c.Stop("m3"); err != nil {
		t.Fatal(err)
	}
	c.dial(t, "m2").Talk("PUBLISH news last => 2")
	for _, s := range []*redistest.Conn{subscriber, late} {
		s.Expect("[message news again]")
		s.Expect("[message news last]")
	}
}

// A member that is cut off refuses commands, and sends the clients of Sentinel to other members. Only the subscribers that have
// nothing but lossy channels stay connected elsewhere.
func (c cluster) testNoMajority(t testing.TB) {
	subscriber, celery := c.dial(t, "m2"), c.dial(t, "m2")
	subscriber.Talk("SUBSCRIBE news rq:pubsub:worker => ... => ...")
	celery.Talk("PSUBSCRIBE /0.celery.pidbox /0.celeryev/worker.* => ... => ...")
	c.Cut("m1")
	subscriber.Expect(redistest.Closed)
	c.dial(t, "m2").Talk("PUBLISH /0.celery.pidbox ping => 1")
	celery.Expect("[pmessage /0.celery.pidbox /0.celery.pidbox ping]")
	sentinel := c.dialSentinel(t, "m1")
	wait.Until(t, "a refusal", func() bool { return strings.HasPrefix(sentinel.Do("SENTINEL masters"), "-LOADING") })
	c.dial(t, "m1").Talk("GET first => -UNAVAILABLE ... => (closed)")
}
