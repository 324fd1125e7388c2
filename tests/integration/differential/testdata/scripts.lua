-- Each line is a script. KEYS is {"k", "other"}, ARGV is {"10", "010", "1e3", "text"}, and ¶ stands for a line break.
-- Results
return
return 1, 2
return {1, 2.9, -2.9, "x", true, false, {1, {2}}, nil, 3}
return {KEYS, ARGV, #KEYS, _VERSION}
return {{ok = "fine"}, {err = "MY error"}, {ok = "a\r\nb"}, {ok = 1}, {a = 1}, {double = 1.5}, {big_number = "123"}}
return {{map = {a = 1}}, {set = {a = true}}, {verbatim_string = {format = "md", string = "hi"}}, type}
redis.setresp(3) return {true, false}
return {redis.error_reply("one"), redis.error_reply("TWO words"), redis.error_reply("-ERR x"), redis.error_reply(1)}
return {redis.status_reply("x"), redis.status_reply()}
-- The library redis
return {redis.sha1hex(""), redis.sha1hex(1), redis.replicate_commands(), redis.LOG_WARNING, redis.REPL_ALL, redis.breakpoint()}
redis.log(redis.LOG_DEBUG, "x") redis.set_repl(redis.REPL_ALL) return redis.acl_check_cmd("get", "k")
redis.log(1)
redis.log(9, "x")
redis.sha1hex()
redis.setresp(4)
redis.set_repl(9)
redis.acl_check_cmd("nothing")
redis.call()
redis.call("get", {})
redis.call("get")
redis.call("nothing")
redis.call("multi")
redis.call("eval", "return 1", 0)
return {redis.pcall(), redis.pcall("get", true), redis.pcall("incrby", "k", "x").err}
return {pcall(redis.call, "incrby", "k", "x")}
redis.call("set", "k", "kept")¶¶redis.call("incr", "k")
return redis.call("get", "k")
redis.call("mset", "k", 10/3, "other", 1700000000123456) return redis.call("mget", "k", "other")
redis.call("select", 1) redis.call("set", "k", "elsewhere") return redis.call("del", "k")
return {type(redis.call("get", "none")), redis.call("set", "k", 1).ok, redis.call("incrby", "k", 1e9)}
-- Shebangs
#!lua¶return redis.call("set", "k", 1)
#!lua flags=no-writes,allow-stale¶return redis.call("set", "k", 1)
#!lua flags=¶return 1
#!lua flags=odd¶return 1
#!lua name=x¶return 1
#!python¶return 1
#!lua
-- Errors
error("plain")
error("100% bare", 0)
error({err = "MY own"})
error(redis.error_reply("MY own"))
local function f() error("up", 2) end¶f()
assert(false)
assert(nil, "why")
return {assert(1, 2)}
return {pcall(error, {1})}
return {xpcall(function() error("x") end, function(e) return e .. "!" end)}
return {pcall(function() pcall(error, "inner") error("outer") end)}
local n = 0 local function add() n = n + 1 end pcall(error, "x") add() return n
local f pcall(function() local kept = 5 f = function() return kept end error() end) local a, b, c = 1, 2, 3 return f()
return "a" .. {}
return "a" + 1
for i = 1, "x" do end
local t = {} t[nil] = 1
string.rep()
math.floor("x")
-- Globals
return missing
x = 1
function f() end
redis = nil
redis.call = nil
string.len = nil
_G.x = 1
return {pcall(rawset, _G, "x", 1) or 0, pcall(setmetatable, _G, nil) or 0, pcall(table.insert, math, 1) or 0}
return io
return loadfile
KEYS[1] = "changed" return {table.remove(ARGV, 1), KEYS}
-- Numbers
return {tostring(10/3), 10/3 .. "", 1e15 .. "", 1e14 .. "", 123456789012345678 .. "", 2^31 .. "", 1e-5 .. "", 0.1 + 0.2 .. ""}
return {tostring(1/0), tostring(-math.huge), math.huge == 1/0, 1e999 == 1/0, 010, 0x1F, 1e2}
return {tonumber("1e3"), tonumber(" 0x10 "), tonumber("010"), tonumber("") or "no", tonumber("1_0") or "no", tonumber(false) or "no"}
return {tonumber("ff", 16), tonumber("101", 2), tonumber("9", 8) or "no", tostring(tonumber("inf"))}
return {ARGV[2] + 1, ARGV[3] * 2, -ARGV[2], ARGV[1] % 3, 2 ^ ARGV[1], ARGV[1] / ARGV[2], 1 - ARGV[2], -7 % 3, 7 % -3}
local sum = 0 for i = "1", ARGV[1], "2" do sum = sum + i end for i = 3, 1, -1 do sum = sum * i end return sum
return {math.floor("2.5"), math.ceil(-2.5), math.max(1, "7", 3), math.min(4, 2), math.abs(-3), math.fmod(-7, 3), math.pow(2, 10), math.modf(3.5)}
return {math.log10(1e15), math.sqrt(2) .. "", math.exp(1) .. "", math.deg(math.pi), math.ldexp(1, 4), math.random(3, 3), math.frexp(8)}
return {bit.band(255, 15, 7), bit.bor(1, 2), bit.bxor(5, 1), bit.bnot(0), bit.lshift(1, 31), bit.rshift(-1, 28), bit.arshift(-256, 4)}
return {bit.rol(1, 33), bit.ror(1, 1), bit.bswap(1), bit.tobit(2^32 + 5), bit.tohex(255), bit.tohex(255, -4)}
-- The language
local a, b = 1, 2 a, b = b, a return {a, b}
local a, b = 0, 1 for i = 1, 10 do a, b = b, a + b end return a
local t, i = {1, 2}, 1 t[1], t[2] = t[2], t[1] i, t[i] = 2, 9 return {t, i}
local t = {} local function f() return 1, 2, 3 end t.a, t.b = f() t.c = f() t.d, t.e = 4 return {t.a, t.b, t.c, t.d, "x" .. f(), {k = f()}, f()}
local o = {n = 1, p = {}} function o:add(d) self.n = self.n + d return self end function o.p.f() return 7 end return {o:add(2):add(3).n, o.p.f()}
local function fact(n) if n < 2 then return 1 end return n * fact(n - 1) end return fact(15)
local function deep(n) if n == 0 then return 0 end return 1 + deep(n - 1) end return deep(1000)
local function f() return 1 end local f = function(again) if again then return 5 end return f(true) + 1 end return f()
local function f(...) local a, b = ... return {select("#", ...), a, b, "" .. ..., select(-1, ...)} end return f(1, 2, 3)
local function f(...) return arg.n end return f(1, 2)
local fs = {} for i = 1, 3 do fs[i] = function() i = i + 1 return i end end return {fs[1](), fs[1](), fs[3]()}
local fs = {} for i = 1, 3 do local v = i fs[i] = function() return v end if i == 2 then break end end local a, b, c, d, e = 7, 7, 7, 7, 7 return {fs[1](), fs[2]()}
local n = 0 repeat local m = n n = n + 1 until m > 2 while true do n = n + 1 if n > 6 then break end end return n
local a, b = "x", nil a = a .. "y" .. a b = b and 1 or a .. "z" a = {a} a = {a, b} return a
local function f(a, b) a = a .. b b = {a, b} return b end return f("x", "y")
local function f(a) a = "<" .. a .. ">" a = tostring(a) return a end return f("x")
local function f(a) a = a or {} a = a.x or ("" .. #a) return a end return f()
local a, b, c = nil, false, 3 a = b or c b = a and nil c = not a or not b return {a, b or 0, c, (nil and 1) == nil, (false or nil) == nil}
local log = {} local t = setmetatable({}, {__newindex = function(t, k, v) rawset(t, k, v * 2) end, __index = function(_, k) return k end}) t.a = 1 return {t.a, t.b}
local base = {} local t = setmetatable({}, {__newindex = base}) t.a = 1 return {base.a, rawget(t, "a") or 0}
local t = setmetatable({}, {__concat = function() return "c" end, __tostring = function() return "s" end, __call = function(_, x) return x end, __add = function() return 4 end}) return {"a" .. "b" .. t, t .. 1 .. 2, tostring(t), t(3), "1" + t}
return {"\65\n\\", [[long¶text]], [==[]]]==], #"é", "a" < "b"}
-- Tables
local t = {} t[60000000] = 1 t[0] = 2 t[-1] = 4 t[1.5] = 8 t.x = 16 t[1] = 32 local sum = 0 for _, v in pairs(t) do sum = sum + v end return {sum, #t, table.maxn(t)}
local t = {1, 2, 3} t[3] = nil table.insert(t, 1, 0) table.insert(t, 5) return {table.remove(t), table.remove(t, 1), t, table.getn(t), table.remove({})}
local t = {3, 1, 2, 9} t[4] = nil table.sort(t) local u = {"a", "c", "b"} table.sort(u, function(a, b) return a > b end) return {t, u}
local t = {a = 1, b = 2, 3} for k in pairs(t) do t[k] = nil end return next(t) == nil
local t = {} for i, v in ipairs({5, 6, nil, 7}) do t[#t + 1] = i * v end return {t, table.foreachi(t, function(i, v) return v end), unpack({1, 2, 3}, 2)}
return {table.concat({1, 1/3, "x"}, ", "), table.concat({1, 2, 3}, "", 2, 3), table.concat({})}
table.concat({{}})
local t = {} for i = 1, 7000 do t[i] = i end redis.call("del", "k") return {redis.call("rpush", "k", unpack(t)), #table.concat(t, ",")}
unpack({}, 1, 1e6)
-- Strings
return {("hello"):sub(2, -2), ("hello"):sub(-3), ("hello"):sub(0), ("hello"):sub(4, 2), ("aé"):upper(), ("AÉ"):lower(), ("ab"):rep(2), ("abc"):reverse(), string.len(1/3)}
return {string.char(0, 255), {("abc"):byte()}, {("abc"):byte(-2, 9)}}
return string.format("%d %5d %-5d| %05d %+d %x %X %#o %c %i %u %%", 1.9, "2", 3, -4, 5, 255, -1, 8, 65, 6, 7)
return string.format("%f %.0f %.2f %8.3f %e %g %g %g %.17g %G %f", 1/3, 2.5, 1e15, 2, 12345.678, 1e6, 100000, 1/3, 0.1, 1e-10, 1/0)
return string.format("%s %5s %-5s| %.2s %s %q", "a", "é", "b", "xyz", 1/3, 'a"\n\0')
string.format("%d")
string.format("%y", 1)
return {{("a.b"):find(".", 1, true)}, {("hello"):find("l+")}, {("hello"):find("(h)(e)")}, {("abc"):find("", 10)}, {("abc"):find("b", -1)}}
return {{("key:12"):match("^(%a+):(%d+)$")}, {(" x "):match("^%s*(.-)%s*$")}, {("f(a(b))c"):match("%b()")}, {("abab"):match("()(ab)%2()")}}
local t = {} for k, v in ("a=1, b=2"):gmatch("(%w+)=(%w+)") do t[#t + 1] = k .. v end for w in ("a,,b"):gmatch("[^,]*") do t[#t + 1] = w end return t
return {{("abc"):gsub("%w", "%0%1%%")}, {("abc"):gsub("", "-")}, {("aaa"):gsub("^a", "b")}, {("aaa"):gsub("a", 1, 2)}, {("THE (q) x"):gsub("%f[%a]%a+", "w")}}
return {{("$a $b"):gsub("%$(%w)", {a = 1})}, {("a b"):gsub("%a", function(s) return s == "a" and s:upper() end)}}
string.gsub("a", "a", "%2")
-- cjson
return {cjson.encode({1, "a/\"\n\1é", true, cjson.null, {}, {a = {1/3}}}), cjson.encode({[1] = 1, [3] = 3}), cjson.encode({[0] = 1}), cjson.encode(nil)}
cjson.encode({[100] = 1})
cjson.encode(type)
cjson.encode(1/0)
local t = {} t[1] = t cjson.encode(t)
local v = cjson.decode(' {"a": [1, -2.5e1, null, true, {}], "b": "\\u00e9\\ud83d\\ude00\\n\255"} ') return {v.a, v.b, v.a[3] == cjson.null}
local t = {} for i, s in ipairs({"", "x", "[1,]", "[1 2]", "{1:2}", '{"a" 1}', '{"a":1,}', "1 2", '"a', '"\\x"', '"\\ud83d"'}) do t[i] = select(2, pcall(function() cjson.decode(s) end)) end return t
cjson.decode(("["):rep(2000))
local json = cjson.new() json.encode_invalid_numbers(true) return {json.encode({0/0, 1/0}), json.encode(json.decode("[NaN, -nan]")), cjson.encode_invalid_numbers(), json._NAME, json._VERSION}
cjson.encode_max_depth(1, 2)
cjson.encode_keep_buffer("maybe")
cjson.encode_number_precision(15)
-- cmsgpack
return {cmsgpack.pack(("x"):rep(65535)):sub(1, 6), cmsgpack.pack(("x"):rep(65536)):sub(1, 6), #cmsgpack.unpack(cmsgpack.pack(("x"):rep(65536))), cmsgpack._NAME, cmsgpack._VERSION}
local t, r = {}, {} for _, n in ipairs({15, 16, 65535, 65536}) do for i = #t + 1, n do t[i] = 1 end local s = cmsgpack.pack(t) r[#r + 1] = {s:sub(1, 6), #s, #cmsgpack.unpack(s)} end return r
local t = {} for i = 1, 16 do t["k" .. i] = i end local s = cmsgpack.pack(t) return {s:sub(1, 3), #s, cmsgpack.unpack(s).k16}
local t = {} t[1] = t return cmsgpack.pack(t)
return {tostring(cmsgpack.unpack("\207\255\255\255\255\255\255\255\0")), cmsgpack.unpack("\223\0\0\0\1\161a\1").a, cmsgpack.unpack_limit("\1\2", 0, 1)}
cmsgpack.pack()
cmsgpack.unpack("\196\1a")
cmsgpack.unpack_one("\1", 2)
cmsgpack.unpack_limit("\1", -1)
cmsgpack.unpack_limit("\1")
-- Large scripts
local t, seen = {1, 2, 3, x = 4}, 0 for k, v in pairs(t) do t[k], seen = nil, seen + v end local stack = {1, 2, 3} for k in pairs(stack) do stack[k] = nil end stack[1] = 7 stack[#stack] = nil stack[#stack + 1] = 8 return {seen, stack}
local t = {} for i = 1, 7000 do t[i] = i end redis.call("DEL", "many") return {redis.call("RPUSH", "many", unpack(t)), redis.call("DEL", "many")}
local text, kept = ("x"):rep(2000), {} for i = 1, 3 do text = text .. i kept[i] = text .. "a" kept[i + 3] = text .. "b" end for i = 1, 6 do kept[i] = kept[i]:sub(1999) end return kept
local t = {} for i = 100, 1, -1 do t[i] = i end t[102] = "far" local length = #cjson.encode(t) t[102] = nil table.insert(t, 1, 0) return {length, #t, t}
local ids = {[900001] = "a"} local t = setmetatable({}, {__index = ids}) return {t[900001], #ids, (("1"):gsub("()1", t)), table.concat(t[1] or ids, "", 900001, 900001)}
