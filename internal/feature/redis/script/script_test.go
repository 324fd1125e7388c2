package script

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

// These tests cover what tests/integration/differential can't compare with Redis.

func newExecution(limit time.Duration) *command.Execution {
	limits := DefaultLimits()
	limits.Time, limits.MemoryBytes = limit, 4<<20
	return &command.Execution{Keyspace: command.MemoryKeyspace{}, Eval: NewEngine(limits, memory.Unpooled(4 << 20)[memory.RedisScripts]).Eval}
}

func expect(t *testing.T, x *command.Execution, source, want string) {
	t.Helper()
	reply, err := x.Run([]string{"EVAL", source, "0"})
	if own, ok := errors.AsType[command.OwnRefusal](err); ok {
		reply, err = own.Reply(), nil
	}
	if err != nil || !strings.Contains(reply.String(), want) {
		t.Errorf("%.200s: got %.200s, %v; want %s", source, reply, err, want)
	}
}

// expectStop checks that a script is stopped, although it catches errors, and that it leaves no trace.
func expectStop(t *testing.T, x *command.Execution, source, reason string) {
	t.Helper()
	expect(t, x, `redis.call("SET", "k", 1) redis.call("PUBLISH", "c", 1) return select(2, pcall(function() `+source+` end))`, reason)
	if entry, _ := x.Keyspace.Get(command.Key{Name: "k"}); entry.Value != nil || len(x.Messages) > 0 {
		t.Fatalf("%s has left %v and %v", source, entry, x.Messages)
	}
}

func TestTimeLimit(t *testing.T) {
	x := newExecution(20 * time.Millisecond)
	for _, source := range []string{
		`while true do end`,
		`while true do pcall(function() while true do end end) end`,
		`local function f() return f() end f()`,
		`while true do redis.call("GET", "k") end`,
		`xpcall(error, function() repeat until false end)`,
		`string.find(("a"):rep(200), ("a*"):rep(50) .. "b")`,
		`string.gsub(("("):rep(1e6), "%b()", "")`,
		`string.gsub(("a"):rep(1e6), "b?", ("%0"):rep(1e5))`,
	} {
		expectStop(t, x, source, "20ms of time")
	}
}

func TestMemoryLimit(t *testing.T) {
	x := newExecution(time.Minute)
	for _, source := range []string{
		`while true do s = s .. s end`,
		`while true do s = ("%s%q"):format(s, s) end`,
		`while true do s = table.concat({s, s}) end`,
		`while true do s = cjson.encode({s, s}) end`,
		`while true do s = struct.pack("c0s", s, s) end`,
		`s:rep(1e15)`,
		`s:gsub(".", s)`,
		`for i = 1, 1e9 do t[i] = i end`,
		`for i = 1, 1e9 do rawset(t, -i, i) end`,
		`for i = 1, 1e9 do table.insert(t, s:upper()) end`,
		`for i = 1, 1e9 do t[i] = select(2, pcall(function() error(s) end)) end`,
		`for i = 1, 1e9 do t[i] = {} t[i][1e5] = 1 end`,
		`while true do t = {t} end`,
		`while true do t = {[1e5] = t} end`,
		`while true do local old = t t = function() return old end end`,
		`while true do local old = t local function f() return old end t = f end`,
		`local function f(...) return arg end while true do t = f(t) end`,
		`cjson.decode("[" .. ("{},"):rep(5e5) .. "1]")`,
		`for i = 1, 1e9 do redis.call("SETRANGE", i, 1e5, "x") end`,
		`while true do redis.call("PUBLISH", "c", s) end`,
		`t[1], t[2] = t, t return t`,
		`while true do s = cmsgpack.pack(s, s) end`,
		`for i = 1, 16 do t = {t, t, t, s} end cmsgpack.pack(t)`,
		`cmsgpack.unpack("\221\255\255\255\255" .. ("\144"):rep(1e6))`,
		`cjson.encode_sparse_array(false, 0) cjson.encode({[2^40] = 1})`,
		`for i = 1, 1e9 do t[i] = cjson.new() end`,
		`for i = 1, 1e9 do t[s .. i] = 1 t[s .. i] = nil end`,
		`for i = 1, 1e9 do t[i] = s:upper():gmatch("x") end`,
		`local function f(...) return 1 + f(s:upper()) end f()`,
		`local function f(a, b) pcall(f, s:upper(), s:upper()) end f()`,
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		expectStop(t, x, `local s, t = ("x"):rep(1e5), {} `+source, "4 MiB of memory")
		runtime.ReadMemStats(&after)
		if taken := (after.TotalAlloc - before.TotalAlloc) >> 20; taken > 40 {
			t.Errorf("%s has allocated %d MiB", source, taken)
		}
	}
	expect(t, x, `return #("x"):rep(3e6)`, ":3000000")
}

func TestWhatAScriptHasDroppedDoesNotCount(t *testing.T) {
	x := newExecution(time.Minute)
	for _, step := range []string{
		`text = text .. ("x"):rep(5000) .. ","`,
		`text = ("x"):rep(100) .. text`,
		`t[i] = {[700001] = 1} t[i][900003 + i] = 1`,
		`for j = 1, 30 do local dropped = {j} end`,
		`t[i] = s`,
		`t[i] = s:upper():sub(1, 9)`,
		`t[i] = s:upper():match("^X")`,
		`t[i] = cmsgpack.unpack(cmsgpack.pack("a", s))`,
		`redis.call("SET", "k", s:upper()) t[i] = redis.call("GETRANGE", "k", 0, 0)`,
	} {
		// The commands of a listing run while the script still holds its values.
		var before, during runtime.MemStats
		x.List = func([]string) (resp.Reply, error) {
			runtime.GC()
			runtime.ReadMemStats(&during)
			return resp.OK(), nil
		}
		runtime.ReadMemStats(&before)
		expect(t, x, `local s, t, text = ("x"):rep(5e4), {}, "" for i = 1, 300 do `+step+` end local reply = redis.call("DBSIZE") return reply`, "OK")
		if during.HeapAlloc > before.HeapAlloc+6<<20 {
			t.Errorf("%s holds %d MiB", step, (during.HeapAlloc-before.HeapAlloc)>>20)
		}
	}
}

func TestAppendingTakesLinearMemory(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	expect(t, newExecution(time.Minute), `local a, b, line = "", "b", ("x"):rep(100) for i = 1, 5000 do a, b = a .. line, b .. line end return #a`, ":500000")
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 40<<20 {
		t.Errorf("the script has allocated %d MiB", (after.TotalAlloc-before.TotalAlloc)>>20)
	}
}

func TestCommandsHaveTheTimeOfTheExecution(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, began := newExecution(time.Second), time.Now()
		x.IsTimeUp = func() bool { return time.Since(began) > time.Minute }
		x.List = func([]string) (resp.Reply, error) {
			time.Sleep(2 * time.Second)
			return resp.OK(), nil
		}
		expect(t, x, `redis.call("DBSIZE") return redis.call("DBSIZE")`, "OK")
		if reply, err := x.Run([]string{"EVAL", `while true do pcall(redis.pcall, "DBSIZE") end`, "0"}); !errors.Is(err, command.ErrTimeUp) {
			t.Errorf("got %v, %v", reply, err)
		}
		x.Patience = time.Second / 2
		if reply, err := x.Run([]string{"EVAL", `return redis.call("DBSIZE")`, "0"}); !errors.Is(err, command.ErrSlow) {
			t.Errorf("with little patience: got %v, %v", reply, err)
		}
	})
}

func TestSettingsEndWithTheScript(t *testing.T) {
	x := newExecution(time.Minute)
	for range 10 { // the pool of interpreters may drop one
		expect(t, x, `local before = cjson.encode(1/3) cjson.encode_number_precision(2) return before .. cjson.encode(1/3)`, "0.333333333333330.33")
	}
}

func TestScriptsShareTheirMemory(t *testing.T) {
	const large = `local s = ("x"):rep(4e6) return redis.call("DBSIZE")`
	x := newExecution(time.Minute)
	running := 0
	x.List = func([]string) (resp.Reply, error) { // holds a script while the next ones run
		other := &command.Execution{Keyspace: command.MemoryKeyspace{}, Eval: x.Eval, List: x.List}
		if running++; running == 1 {
			expect(t, other, large, "OK")
		} else if running == 2 {
			expect(t, other, large, "other scripts take too much memory")
			expect(t, other, `return "small"`, "small")
		}
		return resp.OK(), nil
	}
	expect(t, x, large, "OK")
	expect(t, x, large, "OK")
}

func TestWrongScripts(t *testing.T) {
	x := newExecution(time.Minute)
	for source, want := range map[string]string{
		"\nreturn )": "user_script:2: syntax error near ')'",
		"if x then":  "user_script:1: syntax error near '<eof>'",
		"\x1bLua":    "Error compiling script",

		"local function f() return 1 + f() end f()":              "stack overflow",
		"local function f() assert(pcall(f)) end f()":            "stack overflow",
		"tostring(setmetatable({}, {__tostring = tostring}))":    "stack overflow",
		"string.find('', ('a?'):rep(1e5))":                       "pattern too complex",
		"local t = {} t[1] = t return t":                         "reached lua stack limit",
		"cmsgpack.unpack(('\\145'):rep(1e5))":                    "stack overflow",
		"redis.call('PFADD', 's')":                               "does not support HyperLogLog",
		"redis.call('FLUSHALL')":                                 "not allowed from script",
		strings.Repeat(" ", 300<<10):                             "longer than the limit",
		"return " + strings.Repeat("not ", 10_000) + "1":         "too many syntax levels",
		strings.Repeat("type(function() end) ", 600):             "too many functions",
		"return {" + strings.Repeat("1, ", 50) + "unpack(ARGV)}": "constructor too complex",
	} {
		expect(t, x, source, want)
	}
}

func TestScriptsReachNothingAndLeaveNothing(t *testing.T) {
	x := newExecution(time.Minute)
	for name := range strings.FieldsSeq("io os debug package require dofile loadfile load loadstring print setfenv getfenv newproxy") {
		expect(t, x, "return "+name, "nonexistent global")
	}
	// The script tries to change every table that it can reach.
	expect(t, x, `local seen, count = {[KEYS] = true, [ARGV] = true}, 0
		local function visit(v)
			if v == nil or type(v) == "number" or seen[v] then return end
			seen[v] = true
			assert(not pcall(setmetatable, v, {}))
			visit(getmetatable(v))
			if type(v) ~= "table" then return end
			count = count + 1
			local key = next(v) or "new"
			assert(not pcall(function() v[key] = nil end))
			assert(not pcall(function() setmetatable({}, {__newindex = v})[key] = 1 end))
			assert(not pcall(rawset, v, key, 1) and not pcall(table.insert, v, 1))
			for _, inner in pairs(v) do visit(inner) end
		end
		visit(_G)
		return count`, `":13\r`)
}

func TestAbortsCannotBeCaught(t *testing.T) {
	x := newExecution(time.Minute)
	errFar := errors.New("not loaded")
	x.List = func([]string) (resp.Reply, error) { return resp.Reply{}, errFar }
	if reply, err := x.Run([]string{"EVAL", `pcall(redis.pcall, "DBSIZE")`, "0"}); !errors.Is(err, errFar) {
		t.Errorf("got %v, %v", reply, err)
	}
	x.Patience = time.Millisecond
	if reply, err := x.Run([]string{"EVAL", `pcall(function() while true do end end)`, "0"}); !errors.Is(err, command.ErrSlow) {
		t.Errorf("got %v, %v", reply, err)
	}
}

func TestEachCommandNeedsItsRights(t *testing.T) {
	x := newExecution(time.Minute)
	x.Allowed = func(db int, need command.Rights, _ string) bool { return db == 0 && need&command.WriteRight == 0 }
	expect(t, x, `redis.call("SET", "k", 1)`, "ACL failure in script")
	expect(t, x, `redis.call("SELECT", 1) redis.call("GET", "k")`, "ACL failure in script")
	expect(t, x, `return {redis.call("EXISTS", "k"), redis.acl_check_cmd("DEL", "k")}`, `:0\r\n_`)
}

func TestRandomFollowsTheSeed(t *testing.T) {
	eval := newExecution(time.Minute).Eval
	var drawn []int64
	for _, seed := range []uint64{1, 2, 1} {
		reply, err := eval(&command.Execution{Seed: seed}, command.EvalArgs{Source: "return math.random(1e9)"})
		if err != nil {
			t.Fatal(err)
		}
		drawn = append(drawn, reply.Integer)
	}
	if drawn[0] == drawn[1] || drawn[0] != drawn[2] {
		t.Errorf("the seeds 1, 2 and 1 give %v", drawn)
	}
}

func TestCacheIsBounded(t *testing.T) {
	e := NewEngine(DefaultLimits(), memory.Unpooled(4 << 20)[memory.RedisScripts])
	const workers, each = 4, 300
	var done sync.WaitGroup
	for worker := range workers {
		done.Go(func() {
			for i := range each {
				if err := e.Check(fmt.Sprint("return ", worker*each+i)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	done.Wait()
	if kept := len(e.cache.mu.scripts); kept == workers*each || e.cache.mu.bytes > cacheBytesMax {
		t.Errorf("the cache has %d scripts of %d bytes", kept, e.cache.mu.bytes)
	}
}

func BenchmarkUnlock(b *testing.B) {
	x := newExecution(time.Minute)
	unlock := command.EvalArgs{
		Source: `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`,
		Keys:   []string{"lock"}, Args: []string{"token"},
	}
	for b.Loop() {
		if _, err := x.Eval(x, unlock); err != nil {
			b.Fatal(err)
		}
	}
}
