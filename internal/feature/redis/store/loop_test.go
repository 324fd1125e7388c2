package store

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/waves"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
)

func TestARunnerGivesUpOnADiskThatHangs(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.members[0].peekTakes.Store(int64(keyset.WriteWithin + time.Second))
		c.expect("incr k", "1")
		time.Sleep(keyset.WriteWithin)
		incoming := &c.members[0].store.incoming
		incoming.mu.Lock()
		c.equal("runners that wait", len(incoming.mu.waiting), 0)
		incoming.mu.Unlock()
		c.members[0].peekTakes.Store(0)
		time.Sleep(time.Minute) // the disk answers after all
		c.expect("incr k", "2")
	})
}

// slowest begins a call for each of many keys, and returns how long the slowest takes.
func (c *cluster) slowest(command string) time.Duration {
	var running sync.WaitGroup
	began := time.Now()
	for i := range 100 {
		call := callOf(fmt.Sprint(command, " k", i))
		running.Add(1)
		c.members[0].store.Begin(c.Context(), call, c, func(error) { running.Done() })
	}
	running.Wait()
	return time.Since(began)
}

func TestManyCallsWaitBrieflyForEachOther(t *testing.T) {
	for _, command := range []string{"incr", "get"} {
		inCluster(t, func(c *cluster) {
			began := time.Now()
			c.do(0, command+" k")
			lone := time.Since(began)
			time.Sleep(time.Second)
			crowd := c.slowest(command)
			c.equal("a crowd waits, but not for long", crowd > lone && crowd <= lone+waves.Within, true)
		})
	}
}

func TestOnlyShortWorkStaysInALoop(t *testing.T) {
	for lines, want := range map[string]bool{
		"set k v": true, "hgetall k; nonsense": true, "LCS a b": false, "eval return(1) 0": false, "srandmember k -9999999": false,
		"set k " + strings.Repeat("v", loopEffortMax): false, strings.Repeat("smembers k;", 300) + "get k": false,
	} {
		step := callOf(lines).step()
		if got := effortOf(&step, 1000) <= loopEffortMax; got != want {
			t.Errorf("%.40s: stays in the loop: %v", lines, got)
		}
	}
}
