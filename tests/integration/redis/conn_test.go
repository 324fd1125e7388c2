package redis_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/feature/redis/command"
)

var dialogues = map[string]string{
	"handshake": `
		HELLO => [server redis version 7.2.4 proto 2 id ... mode standalone role master modules []]
		HELLO 4 => -NOPROTO unsupported protocol version
		HELLO 3 AUTH x => -ERR Syntax error in HELLO option 'AUTH'
		HSET hello a 1 => 1
		HGETALL hello => [a 1]
		HELLO 3 AUTH default any SETNAME shop => {...proto 3...}
		HGETALL hello => {a 1}
		CLIENT SETINFO LIB-NAME lib => OK
		CLIENT SETNAME "a\nb" => -ERR Client names cannot contain spaces, newlines or special characters.
		CLIENT SETNAME => -ERR wrong number of arguments for 'client|setname' command
		CLIENT MAINT_NOTIFICATIONS ON => -ERR unknown subcommand 'MAINT_NOTIFICATIONS'. Try CLIENT HELP.
		CLIENT TRACKING ON => -ERR ringd does not support CLIENT TRACKING
		PUBSUB CHANNELS a b => -ERR unknown subcommand or wrong number of arguments for 'CHANNELS'. Try PUBSUB HELP.
		PUBLISH "" x => 0
		SELECT 32 => -ERR DB index is out of range
		SELECT 3 => OK
		EXISTS hello => 0
		CLIENT LIST TYPE normal => ... name=shop ... db=3 ... user=default resp=3 lib-name=lib ...
		RESET => RESET
		CLIENT GETNAME => nil
		HGETALL hello => [a 1]
		QUIT => OK => (closed)`,
	"server": `
		INFO => ...redis_version:7.2.4...maxmemory_policy:noeviction...loading:0...role:master...cluster_enabled:0...
		INFO cluster => # Cluster...
		CONFIG GET maxmemory* DATABASES => [databases 32 maxmemory 0 maxmemory-policy noeviction]
		CONFIG SET notify-keyspace-events Ex => -ERR ringd does not support CONFIG SET
		CLUSTER SLOTS => -ERR This instance has cluster support disabled
		SENTINEL masters => -ERR unknown command...
		PFADD seen 0 => -ERR unknown command 'PFADD': ringd does not support...
		ROLE => [master 0 []]
		WAIT 1 -1 => -ERR timeout is negative
		WAITAOF 1 0 0 => [1 0]`,
	"transaction": `
		EXEC => -ERR EXEC without MULTI
		MULTI => OK
		EXEC => []
		MULTI => OK
		MULTI => -ERR MULTI calls can not be nested
		WATCH a => -ERR WATCH inside MULTI is not allowed
		SET a x => QUEUED
		CLIENT GETNAME => QUEUED
		INCR a => QUEUED
		SELECT 2 => QUEUED
		INCR a => QUEUED
		EXEC => [OK nil -ERR value is not an integer or out of range OK 1]
		MULTI => OK
		INCR a => QUEUED
		GET => -ERR wrong number of arguments for 'get' command
		EXEC => -EXECABORT Transaction discarded because of previous errors.
		MULTI => OK
		INCR a => QUEUED
		DISCARD => OK
		INCR a => 2
		MULTI => OK
		INCR a => QUEUED
		INCR a => QUEUED
		EXEC => [3 4]
		INCR a => 5`,
	"watch": `
		WATCH w => OK
		INCR w => 1
		MULTI => OK
		EXEC => nil
		WATCH w => OK
		INCR w => 2
		UNWATCH => OK
		WATCH w => OK
		MULTI => OK
		INCR w => QUEUED
		EXEC => [3]`,
	"a pipeline sees its own writes": `
		SELECT 5 => OK
		SET a 1 => OK
		SET b 2 => OK
		MGET a b => [1 2]
		RENAME a c => OK
		INCR c => 2
		DBSIZE => 2
		EVAL "return 1" 1 a => 1
		EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 b => 1
		FLUSHDB => OK
		GET b => nil`,
	"subscribed in RESP2": `
		UNSUBSCRIBE => [unsubscribe nil 0]
		SUBSCRIBE a b a => [subscribe a 1] => [subscribe b 2] => [subscribe a 2]
		PSUBSCRIBE a* => [psubscribe a* 3]
		SSUBSCRIBE a => [ssubscribe a 1]
		GET a => -ERR Can't execute 'get': only ...
		PING x => [pong x]
		UNSUBSCRIBE => [unsubscribe a 2] => [unsubscribe b 1]
		PUNSUBSCRIBE other a* => [punsubscribe other 1] => [punsubscribe a* 0]
		SUNSUBSCRIBE => [sunsubscribe a 0]
		SUBSCRIBE "" => -ERR ...
		SUBSCRIBE news __keyevent@0__:expired => -ERR ...change feed...
		SSUBSCRIBE __keyspace@0__:k => -ERR ...change feed...
		PSUBSCRIBE __keyspace*:routes/* => -ERR ...change feed...
		PSUBSCRIBE __key*__:* => -ERR ...change feed...
		PING => PONG`,
}

func TestConnections(t *testing.T) {
	c := start(t, 1)
	for name, dialogue := range dialogues {
		t.Run(name, func(t *testing.T) { c.dial(t, "m1").Talk(dialogue) })
	}
	t.Run("a long pipeline", func(t *testing.T) {
		var dialogue strings.Builder
		for i := range 3000 {
			fmt.Fprintf(&dialogue, "INCR long%d => %d\n", i%7, 1+i/7)
		}
		c.dial(t, "m1").Talk(dialogue.String())
	})
	t.Run("a push does not overtake the writes before it", func(t *testing.T) {
		const jobs = 100
		producer, consumer := c.dial(t, "m1"), c.dial(t, "m1")
		var lines []string
		for i := range jobs {
			lines = append(lines, fmt.Sprintf("SET job%d x\nRPUSH jobs job%[1]d", i))
		}
		producer.Send(lines...)
		for newest, tries := "", 0; newest != fmt.Sprint("job", jobs-1); tries++ {
			if newest = consumer.Do("LINDEX jobs -1"); newest != "nil" || tries > 1e5 {
				consumer.Talk("GET " + newest + " => x")
			}
		}
	})
	t.Run("any number of arguments gets a reply", func(t *testing.T) {
		for _, row := range command.All() {
			for n := 0; n < 5 && row.Place == command.Connection; n++ {
				if reply := c.once(t, "m1", row.Name+strings.Repeat(" 2", n)); reply == "(closed)" || strings.Contains(reply, "unknown command") {
					t.Errorf("%s with %d arguments: %s", row.Name, n, reply)
				}
			}
		}
	})
	t.Run("writes to the same groups are joined", c.testJoinedWrites)
	t.Run("limits", c.testLimits)
}
