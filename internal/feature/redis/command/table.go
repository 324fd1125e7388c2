package command

import "github.com/ringd/ringd/internal/feature/redis/value"

// table lists all supported commands, grouped by family.
var table = []struct {
	name string
	rows []*Spec
}{
	{"strings", []*Spec{
		writes("append", 3, oneKey, appendText),
		writes("decr", 2, oneKey, decr),
		writes("decrby", 3, oneKey, decrBy),
		reads("get", 2, oneKey, get),
		writes("getdel", 2, oneKey, getDel),
		writes("getex", -2, oneKey, getEx),
		reads("getrange", 4, oneKey, getRange),
		writes("getset", 3, oneKey, getSet),
		writes("incr", 2, oneKey, incr),
		writes("incrby", 3, oneKey, incrBy),
		writes("incrbyfloat", 3, oneKey, incrByFloat),
		reads("lcs", -3, twoKeys, lcs),
		reads("mget", -2, allKeys, mget),
		writes("mset", -3, keysAndValues, mset),
		writes("msetnx", -3, keysAndValues, setNew),
		writes("psetex", 4, oneKey, setExpiring(inMilliseconds)),
		writes("set", -3, oneKey, set),
		writes("setex", 4, oneKey, setExpiring(inSeconds)),
		writes("setnx", 3, oneKey, setNew),
		writes("setrange", 4, oneKey, setRange),
		reads("strlen", 2, oneKey, strlen),
		reads("substr", 4, oneKey, getRange),
	}},
	{"bits", []*Spec{
		reads("bitcount", -2, oneKey, bitCount),
		writes("bitfield", -2, oneKey, bitField),
		reads("bitfield_ro", -2, oneKey, bitField),
		writes("bitop", -4, wordAndKeys, bitOp),
		reads("bitpos", -3, oneKey, bitPos),
		reads("getbit", 3, oneKey, getBit),
		writes("setbit", 4, oneKey, setBit),
	}},
	{"hashes", []*Spec{
		writes("hdel", -3, oneKey, removeNamed[value.Hash]),
		reads("hexists", 3, oneKey, hexists),
		reads("hget", 3, oneKey, hget),
		reads("hgetall", 2, oneKey, hgetAll),
		writes("hincrby", 4, oneKey, hincrBy),
		writes("hincrbyfloat", 4, oneKey, hincrByFloat),
		reads("hkeys", 2, oneKey, hkeys),
		reads("hlen", 2, oneKey, length[value.Hash]),
		reads("hmget", -3, oneKey, hmget),
		writes("hmset", -4, oneKey, hmset),
		reads("hrandfield", -2, oneKey, hrandField),
		reads("hscan", -3, oneKey, scanCollection(hashElements)),
		writes("hset", -4, oneKey, hset),
		writes("hsetnx", 4, oneKey, hsetNX),
		reads("hstrlen", 3, oneKey, hstrlen),
		reads("hvals", 2, oneKey, hvals),
	}},
	{"sets", []*Spec{
		writes("sadd", -3, oneKey, sadd),
		reads("scard", 2, oneKey, length[value.Set]),
		reads("sdiff", -2, allKeys, scombine(difference)),
		writes("sdiffstore", -3, allKeys, scombineStore(difference)),
		reads("sinter", -2, allKeys, scombine(intersection)),
		reads("sintercard", -3, countedKeys, sinterCard),
		writes("sinterstore", -3, allKeys, scombineStore(intersection)),
		reads("sismember", 3, oneKey, sisMember),
		reads("smembers", 2, oneKey, smembers),
		reads("smismember", -3, oneKey, smisMember),
		writes("smove", 4, twoKeys, smove),
		writes("spop", -2, oneKey, spop),
		reads("srandmember", -2, oneKey, srandMember),
		writes("srem", -3, oneKey, removeNamed[value.Set]),
		reads("sscan", -3, oneKey, scanCollection(setElements)),
		reads("sunion", -2, allKeys, scombine(union)),
		writes("sunionstore", -3, allKeys, scombineStore(union)),
	}},
	{"lists", []*Spec{
		blocking("blmove", 6, twoKeys, waitToMove, lmove),
		blocking("blmpop", -5, timeoutAndCountedKeys,
			waitForCounted(value.TypeList, "left", "right"), afterTimeout(lmpop)),
		blocking("blpop", -3, keysAndTimeout, waitForAny(value.TypeList), bpop(front)),
		blocking("brpop", -3, keysAndTimeout, waitForAny(value.TypeList), bpop(back)),
		blocking("brpoplpush", 4, twoKeys, waitToMove, rpopLpush),
		reads("lindex", 3, oneKey, lindex),
		writes("linsert", 5, oneKey, linsert),
		reads("llen", 2, oneKey, length[value.List]),
		writes("lmove", 5, twoKeys, lmove),
		writes("lmpop", -4, countedKeys, lmpop),
		writes("lpop", -2, oneKey, pop(front)),
		reads("lpos", -3, oneKey, lpos),
		writes("lpush", -3, oneKey, push(front)),
		writes("lpushx", -3, oneKey, pushIfExists(front)),
		reads("lrange", 4, oneKey, lrange),
		writes("lrem", 4, oneKey, lrem),
		writes("lset", 4, oneKey, lset),
		writes("ltrim", 4, oneKey, ltrim),
		writes("rpop", -2, oneKey, pop(back)),
		writes("rpoplpush", 3, twoKeys, rpopLpush),
		writes("rpush", -3, oneKey, push(back)),
		writes("rpushx", -3, oneKey, pushIfExists(back)),
	}},
	{"sorted sets", []*Spec{
		blocking("bzmpop", -5, timeoutAndCountedKeys,
			waitForCounted(value.TypeSortedSet, "min", "max"), afterTimeout(zmpop)),
		blocking("bzpopmax", -3, keysAndTimeout, waitForAny(value.TypeSortedSet), bzpop(back)),
		blocking("bzpopmin", -3, keysAndTimeout, waitForAny(value.TypeSortedSet), bzpop(front)),
		writes("zadd", -4, oneKey, zadd),
		reads("zcard", 2, oneKey, length[value.SortedSet]),
		reads("zcount", 4, oneKey, zcount(byScore)),
		reads("zdiff", -3, countedKeys, zcombine(difference)),
		writes("zdiffstore", -4, targetAndCountedKeys, zcombineStore(difference)),
		writes("zincrby", 4, oneKey, zincrBy),
		reads("zinter", -3, countedKeys, zcombine(intersection)),
		reads("zintercard", -3, countedKeys, zinterCard),
		writes("zinterstore", -4, targetAndCountedKeys, zcombineStore(intersection)),
		reads("zlexcount", 4, oneKey, zcount(byName)),
		writes("zmpop", -4, countedKeys, zmpop),
		reads("zmscore", -3, oneKey, zmscore),
		writes("zpopmax", -2, oneKey, zpop(back)),
		writes("zpopmin", -2, oneKey, zpop(front)),
		reads("zrandmember", -2, oneKey, zrandMember),
		reads("zrange", -4, oneKey, zrange(byOption, front)),
		reads("zrangebylex", -4, oneKey, zrange(byName, front)),
		reads("zrangebyscore", -4, oneKey, zrange(byScore, front)),
		writes("zrangestore", -5, twoKeys, zrangeStore),
		reads("zrank", -3, oneKey, zrank(front)),
		writes("zrem", -3, oneKey, removeNamed[value.SortedSet]),
		writes("zremrangebylex", 4, oneKey, zremRange(byName)),
		writes("zremrangebyrank", 4, oneKey, zremRange(byRank)),
		writes("zremrangebyscore", 4, oneKey, zremRange(byScore)),
		reads("zrevrange", -4, oneKey, zrange(byRank, back)),
		reads("zrevrangebylex", -4, oneKey, zrange(byName, back)),
		reads("zrevrangebyscore", -4, oneKey, zrange(byScore, back)),
		reads("zrevrank", -3, oneKey, zrank(back)),
		reads("zscan", -3, oneKey, scanCollection(sortedSetElements)),
		reads("zscore", 3, oneKey, zscore),
		reads("zunion", -3, countedKeys, zcombine(union)),
		writes("zunionstore", -4, targetAndCountedKeys, zcombineStore(union)),
	}},
	{"streams", []*Spec{
		writes("xack", -4, oneKey, xack),
		writes("xadd", -5, oneKey, xadd),
		writes("xautoclaim", -6, oneKey, xautoClaim),
		writes("xclaim", -6, oneKey, xclaim),
		writes("xdel", -3, oneKey, xdel),
		writes("xgroup", -2, subcommandAndKey, runSubcommand).having(xgroupCommands),
		reads("xinfo", -2, subcommandAndKey, runSubcommand).having(xinfoCommands),
		reads("xlen", 2, oneKey, length[value.Stream]),
		reads("xpending", -3, oneKey, xpending),
		reads("xrange", -4, oneKey, xrange(front)),
		reads("xread", -4, streamsAndIDs, xread).waits(waitForEntries),
		writes("xreadgroup", -7, streamsAndIDs, xread).waits(waitForEntries),
		reads("xrevrange", -4, oneKey, xrange(back)),
		writes("xsetid", -3, oneKey, xsetID),
		writes("xtrim", -4, oneKey, xtrim),
	}},
	{"keys", []*Spec{
		writes("copy", -3, twoKeys, copyKey),
		writes("del", -2, allKeys, del),
		reads("exists", -2, allKeys, exists),
		reads("memory", -2, subcommandAndKey, runSubcommand).having(memoryCommands),
		writes("move", 3, oneKey, move),
		writes("rename", 3, twoKeys, rename),
		writes("renamenx", 3, twoKeys, renameNX),
		reads("touch", -2, allKeys, exists),
		reads("type", 2, oneKey, typeOf),
		writes("unlink", -2, allKeys, del),
	}},
	{"expiry", []*Spec{
		writes("expire", -3, oneKey, expire(inSeconds)),
		writes("expireat", -3, oneKey, expire(atSecond)),
		reads("expiretime", 2, oneKey, reportExpiry(atSecond)),
		writes("persist", 2, oneKey, persist),
		writes("pexpire", -3, oneKey, expire(inMilliseconds)),
		writes("pexpireat", -3, oneKey, expire(atMillisecond)),
		reads("pexpiretime", 2, oneKey, reportExpiry(atMillisecond)),
		reads("pttl", 2, oneKey, reportExpiry(inMilliseconds)),
		reads("ttl", 2, oneKey, reportExpiry(inSeconds)),
	}},
	{"whole databases", []*Spec{
		lists("dbsize", 1),
		lists("flushall", -1).with(Write).needs(WriteRight),
		lists("flushdb", -1).with(Write).needs(WriteRight),
		lists("keys", 2),
		lists("randomkey", 1),
		lists("scan", -2),
	}},
	{"transactions", []*Spec{
		connection("discard", 1),
		connection("exec", 1),
		connection("multi", 1),
		keyless("unwatch", 1, unwatch),
		{Name: "watch", Arity: -2, Place: Connection, Rights: ReadRight, KeyPositions: allKeys},
	}},
	{"scripts", []*Spec{
		evaluates("eval", eval).with(Write),
		evaluates("eval_ro", eval),
		evaluates("evalsha", evalUnknown).with(Write),
		evaluates("evalsha_ro", evalUnknown),
		connection("script", -2).with(Container).needs(ScriptRight),
	}},
	{"pub/sub", []*Spec{
		connection("psubscribe", -2).with(WhileSubscribed).needs(SubscribeRight),
		keyless("publish", 3, publish).needs(PublishRight),
		connection("pubsub", -2).with(Container),
		connection("punsubscribe", -1).with(WhileSubscribed),
		keyless("spublish", 3, publish).needs(PublishRight),
		connection("ssubscribe", -2).with(WhileSubscribed).needs(SubscribeRight),
		connection("subscribe", -2).with(WhileSubscribed).needs(SubscribeRight),
		connection("sunsubscribe", -1).with(WhileSubscribed),
		connection("unsubscribe", -1).with(WhileSubscribed),
	}},
	{"connections", []*Spec{
		connection("auth", -2).with(BeforeLogin),
		connection("client", -2).with(Container),
		keyless("echo", 2, echo),
		connection("hello", -1).with(BeforeLogin),
		keyless("ping", -1, ping).with(WhileSubscribed),
		connection("quit", -1).with(BeforeLogin | WhileSubscribed),
		connection("reset", 1).with(BeforeLogin | WhileSubscribed),
		keyless("select", 2, selectDatabase),
	}},
	{"the server", []*Spec{
		connection("acl", -2).with(Container),
		connection("cluster", -2).with(Container),
		connection("command", -1).with(Container),
		connection("config", -2).with(Container),
		connection("info", -1),
		connection("readonly", 1),
		connection("readwrite", 1),
		connection("role", 1),
		keyless("time", 1, reportTime),
		connection("wait", 3),
		connection("waitaof", 4),
	}},
}

var (
	oneKey               = KeyPositions{First: 1, Last: 1, Step: 1}
	twoKeys              = KeyPositions{First: 1, Last: 2, Step: 1}
	allKeys              = KeyPositions{First: 1, Last: -1, Step: 1}
	keysAndValues        = KeyPositions{First: 1, Last: -1, Step: 2}
	countedKeys          = KeyPositions{counter: 1}
	targetAndCountedKeys = KeyPositions{First: 1, Last: 1, Step: 1, counter: 2}
	wordAndKeys          = KeyPositions{First: 2, Last: -1, Step: 1}
	subcommandAndKey     = KeyPositions{finder: afterSubcommand}
	streamsAndIDs        = KeyPositions{finder: afterStreams}
)

func reads(name string, arity int, keys KeyPositions, f commandFunc) *Spec {
	return &Spec{Name: name, Arity: arity, Rights: ReadRight, KeyPositions: keys, function: f}
}

// writes returns the command table entry for a write command. The command requires read permission
// too, because nearly every write's reply reveals something about the key.
func writes(name string, arity int, keys KeyPositions, f commandFunc) *Spec {
	return reads(name, arity, keys, f).with(Write).needs(WriteRight)
}

func evaluates(name string, f commandFunc) *Spec {
	return &Spec{
		Name:         name,
		Arity:        -3,
		Flags:        Scripted,
		Rights:       ScriptRight,
		KeyPositions: KeyPositions{counter: 2},
		function:     f,
	}
}

func lists(name string, arity int) *Spec {
	return &Spec{Name: name, Arity: arity, Place: Listing, Rights: ListRight}
}

func connection(name string, arity int) *Spec { return keyless(name, arity, nil) }

func keyless(name string, arity int, f commandFunc) *Spec {
	return &Spec{Name: name, Arity: arity, Place: Connection, function: f}
}

func (r *Spec) with(flags Flags) *Spec {
	r.Flags |= flags
	return r
}

func (r *Spec) needs(rights Rights) *Spec {
	r.Rights |= rights
	return r
}
