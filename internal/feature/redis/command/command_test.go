package command

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/testing/reference"
)

// These tests cover what tests/integration/differential can't compare with Redis.

func newExecution() *Execution {
	return &Execution{Keyspace: MemoryKeyspace{}, Now: time.UnixMilli(1_000_250)}
}

func run(t *testing.T, x *Execution, line string) resp.Reply {
	t.Helper()
	reply, err := x.Run(strings.Fields(line))
	if own, ok := errors.AsType[OwnRefusal](err); ok {
		return own.Reply()
	}
	if err != nil {
		t.Fatalf("%.60s: %v", line, err)
	}
	return reply
}

// talk runs lines of the form "command => words with which its reply begins".
func talk(t *testing.T, x *Execution, dialogue string) {
	t.Helper()
	for line := range strings.Lines(dialogue) {
		request, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		if got := strings.ReplaceAll(string(run(t, x, request).Append(nil, resp.Version3)), "\r\n", " "); !strings.HasPrefix(got, want+" ") {
			t.Errorf("%.60s: got %.200s, want %s", request, got, want)
		}
	}
}

func TestTimeIsAnArgument(t *testing.T) {
	talk(t, newExecution(), `TIME => *2 $4 1000 $6 250000
		SET k v EX 1 => +OK
		PEXPIRETIME k => :1001250
		PEXPIRE k 1499 => :1
		TTL k => :1
		PSETEX k 1500 v => +OK
		TTL k => :2
		GETEX k PX 1 => $1 v
		PTTL k => :1
		PEXPIREAT k 1000250 => :1
		EXISTS k => :0`)
}

func TestOnlyTheKeyspaceExpiresKeys(t *testing.T) {
	x := newExecution()
	run(t, x, "SET k 1 PX 1")
	x.Now = x.Now.Add(time.Second)
	talk(t, x, "INCR k => :2\nSET k 5 KEEPTTL => +OK\nINCR k => :6\nPTTL k => :0")
}

func TestRangesOfNamesIgnoreScores(t *testing.T) {
	talk(t, newExecution(), `ZADD z 0 a 1 b 2 c 3 d 4 e => :5
		ZRANGEBYLEX z [b (d => *2 $1 b $1 c
		ZREMRANGEBYLEX z [e + => :1`)
}

// refusingKeyspace keyspace lacks the key "far", and has no room in the key "full".
type refusingKeyspace struct{ MemoryKeyspace }

var errFar = errors.New("not loaded")

func (p refusingKeyspace) Get(key Key) (Entry, error) {
	if key.Name == "far" {
		return Entry{}, errFar
	}
	return p.MemoryKeyspace.Get(key)
}

func (p refusingKeyspace) Apply(changes []Change) error {
	if slices.ContainsFunc(changes, func(c Change) bool { return c.Name == "full" }) {
		return Refusal("ERR full")
	}
	return p.MemoryKeyspace.Apply(changes)
}

func TestCommandsTakeEffectWhollyOrNotAtAll(t *testing.T) {
	x := &Execution{Keyspace: refusingKeyspace{MemoryKeyspace{}}}
	run(t, x, "RPUSH list a")
	for _, line := range []string{"RPOPLPUSH list %s", "RENAME list %s", "MSET list 1 %s 2"} {
		if reply, err := x.Run(strings.Fields(fmt.Sprintf(line, "far"))); !errors.Is(err, errFar) {
			t.Errorf("%s: got %v, %v", line, reply, err)
		}
		talk(t, x, fmt.Sprintf(line, "full")+" => -ERR full\nLLEN list => :1")
	}
}

func TestRights(t *testing.T) {
	x := newExecution()
	x.User = "ann"
	x.Allowed = func(db int, need Rights, channel string) bool {
		return channel != "secret" && (db == 0 || need == ReadRight)
	}
	talk(t, x, `SET k v => +OK
		MOVE k 1 => -NOPERM User ann has no permissions to run the 'move' command
		COPY k k DB 1 => -NOPERM
		PUBLISH secret x => -NOPERM
		SPUBLISH news x => :0
		SELECT 1 => +OK
		SET k v => -NOPERM
		EVAL x 0 => -NOPERM
		GET k => _`)
	if want := []Message{{"news", "x", true}}; !slices.Equal(x.Messages, want) {
		t.Errorf("the messages are %v, want %v", x.Messages, want)
	}
}

func TestShortRequestsCannotTakeMuch(t *testing.T) {
	x := newExecution()
	x.BytesMax = 1 << 20
	for i := range 3000 {
		run(t, x, fmt.Sprint("SADD set ", i))
	}
	talk(t, x, `SETRANGE k 16777215 x => :16777216
		APPEND k x => -ERR string exceeds
		SETRANGE k 9223372036854775807 x => -ERR string exceeds
		SETBIT k 134217728 1 => -ERR string exceeds
		BITFIELD k SET u2 134217727 1 => -ERR string exceeds
		LCS k k => -ERR String too long
		INCRBYFLOAT n 1e2000000000 => -ERR value is not a valid float
		SRANDMEMBER set -9000000000 => -ERR the reply is too large:
		MGET`+strings.Repeat(" k", 200)+` => -ERR the reply is too large:
		SUNION`+strings.Repeat(" set", 2000)+` => -ERR the sets are too large`)
}

func TestLargeCommandsLookAtTheTime(t *testing.T) {
	var many strings.Builder
	for i := range 2 * stepsPerTimeCheck {
		fmt.Fprint(&many, " ", i, " ", i)
	}
	x := newExecution()
	lines := []string{"SADD s" + many.String(), "HSET h" + many.String(), "ZADD z" + many.String(), "RPUSH l" + strings.Repeat(" 1", 4*stepsPerTimeCheck)}
	for _, line := range lines {
		run(t, x, line)
	}
	x.IsTimeUp = func() bool { return true }
	for _, line := range append(lines, "SREM s"+many.String(), "MSET"+many.String(), "SPOP s 9000", "SUNION s", "SDIFF s s", "ZINTER 2 z s",
		"LPOP l 9000", "LREM l 0 1", "LPOS l 2", "ZPOPMIN z 9000", "ZREMRANGEBYRANK z 0 5000") {
		if _, err := x.Run(strings.Fields(line)); !errors.Is(err, ErrTimeUp) {
			t.Errorf("%.20s: got %v", line, err)
		}
	}
	// These take no time for each element that they remove.
	talk(t, x, "LTRIM l 9000 -1 => +OK \n LTRIM l 0 1 => +OK \n LLEN l => :2 \n ZREMRANGEBYRANK z 0 -1 => :8192")
}

func TestSamplesAreFairAndFollowTheSeed(t *testing.T) {
	const rounds, pairs = 2400, 4 * 3
	for fill, draw := range map[string]string{
		"SADD k a b c d": "SPOP k 2", "SADD k d c b a": "SRANDMEMBER k 2",
		"HSET k a 1 b 1 c 1 d 1": "HRANDFIELD k 2", "ZADD k 1 a 1 b 1 c 1 d": "ZRANDMEMBER k 2",
	} {
		drawWith := func(seed uint64) string {
			x := &Execution{Keyspace: MemoryKeyspace{}, Seed: seed}
			run(t, x, fill)
			drawn := run(t, x, draw).Elements
			pair := drawn[0].Text + " " + drawn[1].Text
			if draw == "SPOP k 2" {
				talk(t, x, "SADD k "+pair+" => :2")
			}
			return pair
		}
		counts := map[string]int{}
		for seed := range uint64(rounds) {
			pair := drawWith(seed)
			if counts[pair]++; drawWith(seed) != pair {
				t.Fatalf("%s differs with the same seed", draw)
			}
		}
		if len(counts) != pairs || slices.Min(slices.Collect(maps.Values(counts))) < rounds/pairs*3/4 {
			t.Errorf("%s draws %v", draw, counts)
		}
	}
}

func TestRefusalsNameTheCommand(t *testing.T) {
	talk(t, newExecution(), `PFADD s a => -ERR unknown command 'PFADD': ringd does not support HyperLogLog
		MEMORY STATS => -ERR ringd does not support MEMORY STATS
		XGROUP HELP => *5 +XGROUP CREATE key
		CLIENT ID => -ERR ringd does not support 'client' inside`)
}

func commandsPage() string {
	var page strings.Builder
	line := func(heading string, names []string) {
		fmt.Fprintf(&page, "| %s | `%s` |\n", heading, strings.ToUpper(strings.Join(names, "` `")))
	}
	page.WriteString(`<!-- "make generate" writes this page from internal/feature/redis/command. -->
# The commands of the Redis port

Commands on keys have all options of Redis 7.2. [redis.md](redis.md) says what differs.

| family | commands |
|---|---|
`)
	for _, family := range table {
		var names []string
		for _, row := range family.rows {
			names = append(names, row.Name)
		}
		line(family.name, names)
	}
	page.WriteString("\n## Not supported\nThese commands get an error that names them, and the connection stays open.\n\n| feature | commands |\n|---|---|\n")
	for _, u := range unsupported {
		line(u.feature, strings.Fields(u.names))
	}
	return page.String()
}

func TestReferencePages(t *testing.T) {
	reference.Check(t, "../../../../docs/redis-commands.md", commandsPage())
}
