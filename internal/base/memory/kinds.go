package memory

// Kind names a limit of bytes under way.
type Kind int

// The kinds of limits. A new kind needs a row in kinds, and one in docs/memory.md.
const (
	// Writes are the values of clients' writes.
	Writes Kind = iota
	// Calls are the arguments of calls to services.
	Calls
	// HTTPBodies and HTTPAnswers are the large bodies and answers of HTTP requests.
	HTTPBodies
	HTTPAnswers
	// RedisBuffers are the requests and replies at the Redis port.
	RedisBuffers
	// RedisRunners are the keys on which the member executes Redis' commands as their owner.
	RedisRunners
	// RedisCalls are the keys that transactions and commands with several keys have read.
	RedisCalls
	// RedisScripts is what running scripts have allocated.
	RedisScripts
	// TopicMessages are the messages that wait for subscribers.
	TopicMessages
	// TopicPatterns are the topics and patterns to which the members subscribe.
	TopicPatterns
	// SiteImports are the pages from other sites that wait for vnodes.
	SiteImports
	// Kinds is the number of kinds.
	Kinds
)

// kinds is the table of all limits. A limit is the member's memory divided by divisor, but at most ceiling.
var kinds = [Kinds]struct {
	name             string
	divisor, ceiling int64
}{
	// These ceilings allow enough concurrent writes to keep any disk busy.
	Writes:      {"writes", 32, 256 << 20},
	Calls:       {"calls", 32, 256 << 20},
	SiteImports: {"site_imports", 64, 128 << 20},
	// These limits are larger, because bytes wait longer for a slow client than for a disk.
	HTTPBodies:   {"http_bodies", 16, 512 << 20},
	HTTPAnswers:  {"http_answers", 16, 512 << 20},
	RedisBuffers: {"redis_buffers", 16, 512 << 20},
	// Even the smallest member has room for the largest transaction, and for the largest script.
	RedisRunners: {"redis_runners", 16, 512 << 20},
	RedisCalls:   {"redis_calls", 16, 512 << 20},
	RedisScripts: {"redis_scripts", 4, 128 << 20},
	// If a subscriber falls further behind than this, it is better to drop messages and tell it of the gap.
	TopicMessages: {"topic_messages", 32, 512 << 20},
	TopicPatterns: {"topic_patterns", 32, 512 << 20},
}

// String returns the name that metrics and docs/memory.md use for k.
func (k Kind) String() string { return kinds[k].name }

// most returns the size of the limit at a member with total bytes of memory.
func (k Kind) most(total int64) int64 { return min(total/kinds[k].divisor, kinds[k].ceiling) }
