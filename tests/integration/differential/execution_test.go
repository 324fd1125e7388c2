package differential

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/script"
	"github.com/ringd/ringd/internal/format/resp"
)

// An executor is a server without a cluster: it runs commands on a map.
type executor struct {
	t       *testing.T
	version resp.Version
	keys    command.MemoryKeyspace
	scripts *script.Engine
	db      int
}

func newExecutor(t *testing.T, version resp.Version) server {
	t.Helper()
	limits := script.DefaultLimits()
	limits.Time = time.Minute
	shared := memory.Unpooled(int64(limits.MemoryBytes))[memory.RedisScripts]
	return &executor{t: t, version: version, keys: command.MemoryKeyspace{}, scripts: script.NewEngine(limits, shared)}
}

func (e *executor) Pipeline(commands [][]string) (replies []resp.Reply) {
	for i, args := range commands {
		x := command.Execution{Keyspace: e.keys, DB: e.db, Now: time.Now(), Seed: uint64(i), Eval: e.scripts.Eval}
		reply, err := x.Run(args)
		if own, ok := errors.AsType[command.OwnRefusal](err); ok {
			reply, err = own.Reply(), nil
		}
		if err == nil {
			reply, _, err = resp.Parse(reply.Append(nil, e.version))
		}
		if err != nil {
			e.t.Fatalf("%q: %v", args, err)
		}
		e.db, replies = x.DB, append(replies, reply)
	}
	return replies
}

func TestExecution(t *testing.T) {
	inBothProtocols(t, newExecutor, func(p pair, random *rand.Rand) {
		p.compareRandom(generator{grammar: readGrammar(p.t, "grammar.txt"), random: random, redis: p.redis}, cmp.Or(*commands, 30_000))
	})
}

func TestRangesOfNames(t *testing.T) {
	inBothProtocols(t, newExecutor, func(p pair, random *rand.Rand) { p.compareRangesOfNames(random, cmp.Or(*commands, 1000)) })
}

func TestScripts(t *testing.T) {
	inBothProtocols(t, newExecutor, func(p pair, _ *rand.Rand) {
		for _, line := range readLines(p.t, "scripts.lua", "--") {
			for _, name := range []string{"EVAL", "EVAL_RO"} {
				p.compare(newRequest(name, strings.ReplaceAll(line, "¶", "\n"), "2", "k", "other", "10", "010", "1e3", "text"))
			}
		}
	})
}

// TestLuaPrograms looks for programs that are rewritten or compiled wrongly.
func TestLuaPrograms(t *testing.T) {
	const frame = `local t, u, seen, later = {}, 7, {}, {}
		local function note(...) for i = 1, select("#", ...) do seen[#seen + 1] = tostring((select(i, ...))) end return ... end
		local function n(v) return type(v) == "number" and v %% 100 + 0.5 or 3 end
		function t:m(v) return v, self.x end
		local function f(a, b, ...) local c, d = 1, false %s note(a, b, c, d, u, t.x, t[1]) end
		note(f(nil, "s", 8, 9)) note(f(2, false)) for _, g in ipairs(later) do note(g()) end return seen`
	g := readGrammar(t, "programs.txt")
	inBothProtocols(t, newExecutor, func(p pair, random *rand.Rand) {
		for sent := 0; sent < cmp.Or(*commands, 200) && !p.t.Failed(); sent++ {
			source := fmt.Sprintf(frame, strings.Join(g.expand(random, "block"), " "))
			if refused := p.compare(newRequest("EVAL", source, "0")); refused > 0 {
				p.t.Errorf("the grammar has made a wrong program: %s", source)
			}
		}
	})
}

func TestLuaPatterns(t *testing.T) {
	const source = `local s, p = unpack(ARGV) local found = {s:find(p)} local changed = {s:gsub(p, "<%1>")} return {found, changed}`
	items := strings.Fields(`a b . %a %d %W %p %s %u %x % [ab] [^a] [a-c] []] [%d-] [ ] ( ) () (.) (a*) * + - ? ^ $ %1 %b() %f[a]`)
	inBothProtocols(t, newExecutor, func(p pair, random *rand.Rand) {
		join := func(parts []string, most int) (text string) {
			for range random.IntN(most + 1) {
				text += pick(random, parts)
			}
			return text
		}
		for sent := 0; sent < cmp.Or(*commands, 2000) && !p.t.Failed(); sent += pipelineLength {
			requests := make([]request, pipelineLength)
			for i := range requests {
				requests[i] = newRequest("EVAL", source, "0", join(strings.Split("aaabbcG1 ()]-", ""), 10), join(items, 5))
			}
			p.compare(requests...)
		}
	})
}

func TestLuaRecords(t *testing.T) {
	sources := []string{
		`return struct.pack(unpack(ARGV))`,
		`return struct.size(ARGV[1])`,
		`return table.concat({struct.unpack(ARGV[1], struct.pack(unpack(ARGV)))}, " ")`,
		`return table.concat({struct.unpack(ARGV[1], "\2\200abc\0\1defghij", #ARGV - 3)}, " ")`,
	}
	g := readGrammar(t, "records.txt")
	inBothProtocols(t, newExecutor, func(p pair, random *rand.Rand) {
		for sent := 0; sent < cmp.Or(*commands, 1000) && !p.t.Failed(); sent += pipelineLength {
			requests := make([]request, pipelineLength)
			for i := range requests {
				args := []string{"EVAL", pick(random, sources), "0", strings.Join(g.expand(random, "format"), "")}
				requests[i] = newRequest(append(args, g.expand(random, "values")...)...)
			}
			p.compare(requests...)
		}
	})
}

// TestLuaValues has cmsgpack and cjson write and read random values, and what is left of those after some damage.
func TestLuaValues(t *testing.T) {
	const frame = `local json = cjson.new() local function try(f, ...) local all = {pcall(f, ...)}
			return all[1] and cmsgpack.pack(unpack(all, 1, table.maxn(all))) or all[2]:match("[^:(]*$") end
		local value, cut, code = %s, %d, %d
		local packed = cmsgpack.pack(value, value)
		local replies = {packed, %s, try(json.encode, value), try(cmsgpack.unpack_one, packed), try(cmsgpack.unpack_limit, packed, 2, code %% 2 * #packed / 2),
			try(cmsgpack.unpack, packed:sub(1, cut)), try(cmsgpack.unpack_one, string.char(code) .. "\0\0\0\1\2\3\4\5" .. ("\0"):rep(40)), try(json.decode, ARGV[1])}
		return replies`
	g := readGrammar(t, "values.txt")
	inBothProtocols(t, newExecutor, func(p pair, random *rand.Rand) {
		draw := func(rule, separator string) string { return strings.Join(g.expand(random, rule), separator) }
		for sent := 0; sent < cmp.Or(*commands, 300) && !p.t.Failed(); sent++ {
			source := fmt.Sprintf(frame, draw("value", " "), random.IntN(20), 0x90+random.IntN(0x70), draw("settings", " "))
			if refused := p.compare(newRequest("EVAL", source, "0", draw("json", ""))); refused > 0 {
				p.t.Errorf("the grammar has made a wrong program: %s", source)
			}
		}
	})
}

// TestLuaTables changes tables whose integer keys lie close together or far apart.
func TestLuaTables(t *testing.T) {
	const source = `local t, seen = {[40] = "a", [90] = "b", 1, x = 0}, {}
		for i = 1, #ARGV, 3 do
			local from, to = tonumber(ARGV[i]), tonumber(ARGV[i + 1])
			for k = from, to, from < to and 1 or -1 do t[k] = ARGV[i + 2] ~= "0" and i or nil end
			seen[#seen + 1] = {t[from] or 0, rawget(t, to + 1) or 0, t[40] or 0, table.maxn(t), t[#t + 1] == nil, cmsgpack.pack(unpack(t, from, from + 2))}
		end
		local keys = {}
		for k, v in pairs(t) do keys[#keys + 1], t[k] = k .. "=" .. v, nil end
		table.sort(keys)
		return {seen, table.concat(keys, " "), next(t) == nil}`
	inBothProtocols(t, newExecutor, func(p pair, random *rand.Rand) {
		for sent := 0; sent < cmp.Or(*commands, 200) && !p.t.Failed(); sent++ {
			args := []string{"EVAL", source, "0"}
			for range 8 {
				from := pick(random, []int{0, 0, 0, 900_000}) + random.IntN(150)
				args = append(args, fmt.Sprint(from), fmt.Sprint(from+random.IntN(80)-40), fmt.Sprint(random.IntN(4)))
			}
			p.compare(newRequest(args...))
		}
	})
}

func TestDescribe(t *testing.T) {
	inBothProtocols(t, newExecutor, func(p pair, _ *rand.Rand) {
		for _, line := range []string{
			"GETKEYS MSET a 1 b 2", "GETKEYS ZUNIONSTORE a 2 b c WEIGHTS 1 2", "GETKEYS EVAL x 1 a b", "GETKEYS EVAL x 0",
			"GETKEYS ZUNION 9 a", "GETKEYS GET a b", "GETKEYS ECHO a", "GETKEYS nothing a", "GETKEYSANDFLAGS GET a", "GETKEYS",
			"LIST FILTERBY PATTERN HGETA*", "LIST FILTERBY MODULE x", "LIST x", "COUNT 1", "nothing",
		} {
			args := strings.Fields("COMMAND " + line)
			got, want := command.Describe(args), p.redis.Call(args...)
			if !bytes.Equal(got.Append(nil, resp.Version2), want.Append(nil, resp.Version2)) {
				p.t.Errorf("COMMAND %s: got %v, want %v", line, got, want)
			}
		}
	})
}

// TestTable checks that every command of Redis is either refused by name, or has the same arity and keys.
func TestTable(t *testing.T) {
	inBothProtocols(t, newExecutor, func(p pair, _ *rand.Rand) {
		for _, info := range p.redis.Call("COMMAND").Elements {
			name := info.Elements[0].Text
			row := command.Named(name)
			if _, refused := command.Unsupported(name); refused == (row != nil) {
				p.t.Errorf("%s has to be in either the table or the list of unsupported commands", name)
			}
			// Redis counts sharded channels as keys.
			if row == nil || row.Family == "pub/sub" || p.redis.is70 && newRequest(name).is("zrank zrevrank") {
				continue
			}
			own := command.Describe([]string{"COMMAND", "INFO", name}).Elements[0]
			for _, i := range []int{1, 3, 4, 5} {
				if own.Elements[i].Integer != info.Elements[i].Integer {
					p.t.Errorf("COMMAND INFO %s has %v at %d, want %v", name, own.Elements[i], i, info.Elements[i])
				}
			}
		}
	})
}
