package command

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

func TestStreamIDsNeverGoBack(t *testing.T) {
	x := newExecution()
	talk(t, x, "XADD s * a 1 => $9 1000250-0\nXADD s * a 1 => $9 1000250-1\nXTRIM s MAXLEN 0 => :2\nTYPE s => +stream")
	x.Now = x.Now.Add(-time.Minute)
	talk(t, x, `XADD s * a 1 => $9 1000250-2
		XSETID s 1000250-18446744073709551615 => +OK
		XADD s 1000250-* a 1 => -ERR The ID specified in XADD is equal or smaller
		XADD s * a 1 => $9 1000251-0`)
}

func TestConsumersKnowTheirTimes(t *testing.T) {
	x := newExecution()
	const ann = "XINFO CONSUMERS s g => *1 %4 $4 name $3 ann $7 pending "
	talk(t, x, "XGROUP CREATE s g $ MKSTREAM => +OK\nXREADGROUP GROUP g ann STREAMS s > => _\n"+ann+":0 $4 idle :0 $8 inactive :-1")
	talk(t, x, "XADD s 1 a 1 => $3 1-0\nXREADGROUP GROUP g ann BLOCK 0 STREAMS s > => %1 $1 s *1 *2 $3 1-0")
	x.Now = x.Now.Add(time.Second) // too little for a write
	talk(t, x, "XREADGROUP GROUP g ann STREAMS s > => _\n"+ann+":1 $4 idle :1000 $8 inactive :1000")
	x.Now = x.Now.Add(4 * time.Second)
	talk(t, x, "XAUTOCLAIM s g ann 5001 - => *3 $3 0-0 *0 *0\n"+ann+":1 $4 idle :0 $8 inactive :5000")
	talk(t, x, "XPENDING s g IDLE 5001 - + 1 => *0\nXCLAIM s g bob 5000 1 JUSTID => *1 $3 1-0")
	x.Now = x.Now.Add(-time.Minute)
	talk(t, x, "XPENDING s g - + 1 => *1 *4 $3 1-0 $3 bob :0 :1\nXCLAIM s g ann 0 1 JUSTID => *1 $3 1-0")
}

// The replies are those of Redis 7.2.11. The differential test can't compare them with 7.0, which counts trimmed entries as lag.
func TestLag(t *testing.T) {
	x := newExecution()
	for i := range 8 {
		run(t, x, fmt.Sprint("XADD s ", i+1, " a 1"))
	}
	const readOne = "XREADGROUP GROUP g ann COUNT 1 STREAMS s >"
	for _, step := range [][2]string{
		{"XGROUP CREATE s g 0", "_ :8"},
		{readOne, ":1 :7"},
		{"XTRIM s MAXLEN 5", ":1 :5"},
		{readOne, ":4 :4"},
		{"XDEL s 6", ":4 _"},
		{readOne, "_ _"},
		{"XREADGROUP GROUP g ann STREAMS s >", ":8 :0"},
		{"XADD s 9 a 1", ":8 :1"},
		{"XTRIM s MAXLEN 0", ":8 :0"},
	} {
		run(t, x, step[0])
		group := run(t, x, "XINFO GROUPS s").Elements[0].Elements
		if got := strings.Fields(string(group[11].Append(group[9].Append(nil, resp.Version3), resp.Version3))); strings.Join(got, " ") != step[1] {
			t.Errorf("after %s, entries-read and lag are %s, want %s", step[0], got, step[1])
		}
	}
}

// A pagedKeyspace stores each value as a runner does, and keeps only the pages that the collector would.
type pagedKeyspace struct {
	MemoryKeyspace
	t      *testing.T
	pages  map[paged.PageID]*paged.Page
	serial uint32
	loaded map[paged.PageID]bool
}

func newPagedKeyspace(t *testing.T) *pagedKeyspace {
	return &pagedKeyspace{MemoryKeyspace: MemoryKeyspace{}, t: t, pages: map[paged.PageID]*paged.Page{}, loaded: map[paged.PageID]bool{}}
}

func (k *pagedKeyspace) Load(id paged.PageID) (*paged.Page, error) {
	if k.loaded[id] = true; k.pages[id] == nil {
		return nil, fmt.Errorf("page %v was collected", id)
	}
	return k.pages[id], nil
}

func (k *pagedKeyspace) Add(stored []byte) (id paged.PageID, err error) {
	k.serial++
	id.Serial = k.serial
	k.pages[id], err = paged.DecodePage(stored)
	return id, err
}

func (k *pagedKeyspace) store() {
	needed := map[paged.PageID]bool{}
	for key, entry := range k.MemoryKeyspace {
		v, err := value.Decode(value.Append(nil, value.Settle(entry.Value, k, 8<<10)), k)
		if err != nil {
			k.t.Fatal(err)
		}
		k.MemoryKeyspace[key] = Entry{Value: v}
		value.Pages(v, func(id paged.PageID) { needed[id] = true })
	}
	maps.DeleteFunc(k.pages, func(id paged.PageID, _ *paged.Page) bool { return !needed[id] })
	clear(k.loaded)
}

func TestStreamsInPagesAreLikeThoseInMemory(t *testing.T) {
	inMemory, inPages, keys := newExecution(), newExecution(), newPagedKeyspace(t)
	inPages.Keyspace = keys
	both := func(line string) {
		t.Helper()
		if got, want := run(t, inPages, line).String(), run(t, inMemory, line).String(); got != want {
			t.Fatalf("%.80s: got %.300s, want %.300s", line, got, want)
		}
	}
	random, added, mostPages := rand.New(rand.NewPCG(1, 1)), 0, 0
	lines := strings.Split(`XREADGROUP GROUP $g $c COUNT 60 STREAMS s >;XREADGROUP GROUP $g $c COUNT 200 STREAMS s >;XACK s $g $i $i $i;`+
		`XREADGROUP GROUP $g $c COUNT 9 STREAMS s $i;XDEL s $i $i;XTRIM s MINID ~ $i LIMIT 30;XAUTOCLAIM s $g $c 0 $i COUNT 20;`+
		`XCLAIM s $g $c 0 $i $i FORCE;XPENDING s $g;XPENDING s $g $i + 5 $c;XREVRANGE s $i - COUNT 3;XGROUP DELCONSUMER s $g $c;`+
		`XGROUP CREATE s $g 0;XGROUP CREATE s $g$i$c 0;XGROUP CREATECONSUMER s $g $i$c`, ";")
	for round := range 600 {
		for range 5 {
			added++
			both(fmt.Sprint("XADD s ", added, " field ", strings.Repeat("v", 50)))
		}
		line := lines[random.IntN(len(lines))]
		for strings.Contains(line, "$i") {
			line = strings.Replace(line, "$i", fmt.Sprint(random.IntN(added)), 1)
		}
		both(strings.NewReplacer("$g", fmt.Sprint("g", random.IntN(2)), "$c", strings.Repeat("c", 200*(1+random.IntN(5)))).Replace(line))
		if round == 400 {
			both("XGROUP DESTROY s g0")
		}
		keys.store()
		mostPages = max(mostPages, len(keys.pages))
	}
	both("XINFO STREAM s FULL COUNT 0")
	for _, g := range run(t, inMemory, "XINFO GROUPS s").Elements {
		both("XGROUP DESTROY s " + g.Elements[1].Text)
	}
	both("XTRIM s MAXLEN 1")
	if keys.store(); mostPages < 20 || len(keys.pages) > 0 {
		t.Errorf("the stream had up to %d pages, and has kept %d", mostPages, len(keys.pages))
	}
}

func TestLargeValuesCostWhatCommandsTouch(t *testing.T) {
	x, keys := newExecution(), newPagedKeyspace(t)
	x.Keyspace = keys
	for i := range 30_000 {
		run(t, x, fmt.Sprint("XADD s ", i+1, " field value"))
	}
	for _, line := range []string{
		"XGROUP CREATE s g 0", "XREADGROUP GROUP g ann COUNT 25000 STREAMS s >", "XCLAIM s g bob 0 9 12000 24000", "SETBIT b 30000000 1",
	} {
		run(t, x, line)
	}
	for _, step := range []struct {
		line    string
		shrinks bool
	}{
		{"XADD s * a 1", false},
		{"XRANGE s 20000 + COUNT 2", false},
		{"XREADGROUP GROUP g cy COUNT 2 STREAMS s >", false},
		{"XPENDING s g", false},
		{"XPENDING s g - + 9 bob", false},
		{"XINFO STREAM s FULL", false},
		{"XAUTOCLAIM s g cy 0 5000 COUNT 2", false},
		{"XACK s g 7000", true},
		{"XDEL s 29000", true},
		{"XTRIM s MAXLEN 15000", true},
		{"XGROUP DELCONSUMER s g bob", true},
		{"XGROUP DESTROY s g", true},
		{"SETBIT b 20000000 1", false},
		{"BITFIELD b INCRBY u8 #99999 1", false},
		{"BITCOUNT b 5000 6000", false},
		{"BITPOS b 0", false},
	} {
		keys.store()
		if held := len(value.Append(nil, keys.MemoryKeyspace[Key{Name: "s"}].Value)); held > 48<<10 {
			t.Fatalf("before %s, the stream has %d bytes outside its pages", step.line, held)
		}
		before := run(t, x, "MEMORY USAGE s").Integer
		if reply := run(t, x, step.line); reply.IsError() || len(keys.loaded) > 15 {
			t.Errorf("%s has loaded %d of %d pages: %.100s", step.line, len(keys.loaded), len(keys.pages), reply)
		}
		if after := run(t, x, "MEMORY USAGE s").Integer; step.shrinks && after >= before {
			t.Errorf("%s has changed the size from %d to %d, so a full disk would refuse it", step.line, before, after)
		}
	}
	talk(t, x, "BITCOUNT b => :3\nBITPOS b 1 100000 => :20000000\nBITOP NOT c b => :3750001\nBITPOS c 0 => :799999")
}
