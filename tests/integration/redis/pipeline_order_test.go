package redis_test

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// numbered returns format n times, filled with the numbers below n.
func numbered(format string, n int) []string {
	lines := make([]string, n)
	for i := range lines {
		lines[i] = fmt.Sprintf(format, i)
	}
	return lines
}

// pipelined sends all lines at once, and returns their replies.
func pipelined(conn *redistest.Conn, lines []string) []string {
	conn.Send(lines...)
	replies := make([]string, len(lines))
	for i := range replies {
		replies[i] = conn.Next()
	}
	return replies
}

// oneByOne sends each line after the reply to the one before.
func oneByOne(conn *redistest.Conn, lines []string) []string {
	replies := make([]string, len(lines))
	for i, line := range lines {
		replies[i] = conn.Do(line)
	}
	return replies
}

type sender func(conn *redistest.Conn, lines []string) (replies []string)

// testOrder has one client increment some keys in turn, while another reads them in the opposite order. No
// read may find less than the one before it.
func (c cluster) testOrder(t *testing.T, keys, rounds int, write, read sender) {
	writer, reader := c.dial(t, "m1"), c.dial(t, "m2")
	key := t.Name() + "%d"
	pipelined(writer, numbered("SET "+key+" 0", keys))
	writes, reads := numbered("INCR "+key, keys), numbered("GET "+key, keys)
	slices.Reverse(reads)
	var isDone atomic.Bool
	var reading sync.WaitGroup
	defer reading.Wait()
	defer isDone.Store(true)
	reading.Go(func() {
		for !isDone.Load() {
			found, before := read(reader, reads), 0
			for _, reply := range found {
				count, err := strconv.Atoi(reply)
				if err != nil || count < before {
					t.Errorf("from the last key to the first, the reader has found %v", found)
					return
				}
				before = count
			}
		}
	})
	for round := 1; round <= rounds && !t.Failed(); round++ {
		if got := write(writer, writes); !slices.Equal(got, slices.Repeat([]string{strconv.Itoa(round)}, keys)) {
			t.Fatalf("round %d has the replies %v", round, got)
		}
	}
}

func TestAPipelineKeepsItsOrder(t *testing.T) {
	c := startWith(t, 5, "")
	t.Run("few writes", func(t *testing.T) { c.testOrder(t, 3, 400, pipelined, oneByOne) })
	t.Run("joined writes", func(t *testing.T) { c.testOrder(t, 16, 150, pipelined, oneByOne) })
	t.Run("few reads", func(t *testing.T) { c.testOrder(t, 3, 400, oneByOne, pipelined) })
	t.Run("joined reads", func(t *testing.T) { c.testOrder(t, 4, 600, oneByOne, pipelined) })
	t.Run("a refused command among joined ones", c.testRefusalAmongJoinedWrites)
	t.Run("a hot key", c.testHotKeyInPipelines)
}

func (c cluster) testRefusalAmongJoinedWrites(t *testing.T) {
	writes := numbered("INCR among%d => 1", 16)
	refused := []string{"SETRANGE among0 20000000 x => -ERR ...", "INCR among0 => 2"}
	c.dial(t, "m1").Talk(strings.Join(slices.Insert(writes, 8, refused...), "\n"))
}

// Each pipeline is long enough to be joined, and all of them increment one key.
func (c cluster) testHotKeyInPipelines(t *testing.T) {
	const clients, rounds = 15, 10
	var running sync.WaitGroup
	for i := range clients {
		conn := c.dial(t, fmt.Sprint("m", 1+i%5))
		lines := slices.Insert(numbered(fmt.Sprint("INCR client", i, ":%d"), 16), i, "INCR hot")
		running.Go(func() {
			for range rounds {
				for _, reply := range pipelined(conn, lines) {
					if _, err := strconv.Atoi(reply); err != nil {
						t.Errorf("client %d: got %s", i, reply)
						return
					}
				}
			}
		})
	}
	running.Wait()
	c.dial(t, "m1").Talk(fmt.Sprint("GET hot => ", clients*rounds))
}

func TestNoWriteOfAPipelineFollowsAnUnknownOutcome(t *testing.T) {
	c := membertest.StartCluster(t, 3)
	membertest.AwaitRedisType(t, c.Members...)
	gateway := membertest.StartWith(t, "gateway", func(config *member.Config) {
		config.Role = state.RoleGateway
		config.Redis = "127.0.0.1:0"
	}, c.Members[0].Endpoints().GRPC)
	membertest.Share(t, append(c.Members, gateway)...)
	wait.Until(t, "the gateway serves", func() bool { return redistest.Dial(t, gateway.Endpoints().Redis).Do("SET first 1") == "OK" })
	for _, f := range c.Filters {
		f.Set(t, func(env replica.Envelope, _ peer.Answerer) bool {
			batch, ok := env.Message.(replica.RedisBatch)
			return ok && bytes.Contains(batch.Body, []byte("unanswered"))
		})
	}

	// Each line has 32 bytes, so the port's buffer ends between two commands several times. The GETs keep
	// the other writes out of the call that has no answer.
	lines := []string{"SET before 1", "GET first", "SET unanswered 1", "GET first", "SET later 1", "PUBLISH news later", "BLMOVE from later LEFT LEFT 1", "WATCH later"}
	lines = append(lines, slices.Repeat([]string{"SET later 1"}, 500)...)
	for i := range lines {
		lines[i] = fmt.Sprintf("%-30s", lines[i])
	}
	conn := redistest.Dial(t, gateway.Endpoints().Redis)
	conn.Send(lines...)
	conn.Expect("OK")
	conn.Expect("1")
	conn.Expect("-UNKNOWN ...")
	for range lines[3:] {
		conn.Expect("-UNAVAILABLE the command was not applied, because an earlier one of its pipeline ...")
	}
	conn.Talk("MGET before later => [1 nil]")
}
