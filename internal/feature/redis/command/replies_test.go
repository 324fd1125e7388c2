package command

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/feature/redis/value"
)

func TestRepliesAreRefusedWhileTheyAreBuilt(t *testing.T) {
	const room, elements = 100 << 10, 300
	x, keys, long := newExecution(), newPagedKeyspace(t), strings.Repeat("x", 10<<10)
	x.Keyspace = keys
	run(t, x, "SET text "+strings.Repeat(long, 110))
	run(t, x, "APPEND text x")
	var members, pairs strings.Builder
	for i := range elements {
		fmt.Fprint(&members, " ", i, long)
		fmt.Fprint(&pairs, " ", i, " ", i, long)
	}
	for _, line := range []string{"SADD set" + members.String(), "HSET hash" + pairs.String(), "ZADD sorted" + pairs.String()} {
		run(t, x, line)
	}
	keys.store()
	for _, line := range []string{
		"MGET" + strings.Repeat(" text", 5), "HMGET hash" + strings.Repeat(" 7", elements), "HRANDFIELD hash -300 WITHVALUES",
		"HRANDFIELD hash 300 WITHVALUES", "SRANDMEMBER set -300", "ZRANDMEMBER sorted -300", "SPOP set 300", "ZPOPMIN sorted 300",
	} {
		var before, after runtime.MemStats
		x.repliesBytes = repliesBytesMax - room
		runtime.ReadMemStats(&before)
		talk(t, x, line+" => -ERR the reply is too large:")
		if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 25*room {
			t.Errorf("%.30s has allocated %d bytes", line, after.TotalAlloc-before.TotalAlloc)
		}
	}
}

func TestReadersGetABacklogInParts(t *testing.T) {
	const entries = 30
	x := newExecution()
	for i := range entries {
		if _, err := x.Run([]string{"XADD", "s", fmt.Sprint(i + 1), "f", strings.Repeat("x", 200<<10)}); err != nil {
			t.Fatal(err)
		}
	}
	talk(t, x, "XGROUP CREATE s g 0 => +OK")
	for _, read := range []string{"XREAD STREAMS s LAST", "XREADGROUP GROUP g ann STREAMS s >", "XREADGROUP GROUP g ann COUNT 99 STREAMS s LAST"} {
		first := run(t, x, strings.Replace(read, "LAST", "0", 1)).Elements[1].Elements
		if len(first) == entries {
			t.Fatalf("%s returns all at once", read)
		}
		second := run(t, x, strings.Replace(read, "LAST", fmt.Sprint(len(first)), 1)).Elements[1].Elements
		if len(first)+len(second) != entries {
			t.Errorf("%s returns %d entries, and then %d", read, len(first), len(second))
		}
	}
}

func TestReadOfSeveralStreamsIsCutOnlyIfItIsLarge(t *testing.T) {
	x := newExecution()
	for name, entries := range map[string]int{"short": 1, "middle": 15, "long": 30} {
		for i := range entries {
			run(t, x, fmt.Sprint("XADD ", name, " ", i+1, " f ", strings.Repeat("x", 200<<10)))
		}
	}
	for streams, want := range map[string]string{"middle short": "15 1", "long middle": "21 11"} {
		found := run(t, x, "XREAD STREAMS "+streams+" 0 0").Elements
		if got := fmt.Sprint(len(found[1].Elements), len(found[3].Elements)); got != want {
			t.Errorf("%s: %s entries, want %s", streams, got, want)
		}
	}
}

func TestConsumersDrainAFullStream(t *testing.T) {
	x, keys, key := newExecution(), newPagedKeyspace(t), Key{Name: "s"}
	x.Keyspace = keys
	run(t, x, "XADD s 1 f "+strings.Repeat("x", 1<<20))
	keys.store()
	// The stored form is rewritten so that it names the page of the one entry thousands of times.
	r := paged.Decoder{Rest: string(value.Append(nil, keys.MemoryKeyspace[key].Value)), Source: keys}
	form, size := r.Take(2), r.Int()
	counters := []int{r.Int(), r.Int(), r.Int(), r.Int(), r.Int(), r.Int()}
	entries := r.Seq()
	for ; size <= CollectionBytesMax; entries = entries.Concat(entries) {
		size += entries.Bytes()
	}
	full, err := value.Decode(append(entries.Append(paged.AppendNumbers(paged.AppendNumbers([]byte(form), size), counters...)), r.Rest...), keys)
	if err != nil {
		t.Fatal(err)
	}
	keys.MemoryKeyspace[key] = Entry{Value: full}
	talk(t, x, `XADD s 2 f v => -ERR the write would make the key larger than 8 GiB
		XGROUP CREATE s g 0 => +OK
		XREADGROUP GROUP g ann COUNT 1 STREAMS s > => %1
		XCLAIM s g bob 0 1 JUSTID => *1
		XACK s g 1 => :1`)
}
