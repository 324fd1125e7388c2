package web

import (
	"encoding/json"
	"net/http"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/replica"
)

// redisCommands lists the commands that the page may send with Redis.Execute. None changes anything.
var redisCommands = []string{
	"DBSIZE", "SCAN", "TYPE", "PEXPIRETIME", "STRLEN", "GETRANGE", "HLEN", "HSCAN", "SCARD", "SSCAN",
	"ZCARD", "ZRANGE", "LLEN", "LRANGE", "XLEN", "XRANGE",
}

// checkRedisCommands refuses a request with a command that is not among redisCommands.
func checkRedisCommands(r *ringdv1.RedisRequest) error {
	for _, transaction := range r.Transactions {
		for _, command := range transaction.Commands {
			if len(command.Arguments) == 0 || !slices.Contains(redisCommands, string(command.Arguments[0])) {
				return status.Error(codes.Unimplemented, "this Redis command can't be sent from the web page")
			}
		}
	}
	return nil
}

// useStoredName replaces the name of a Redis key with that of the ringd key which stores it. It leaves
// other keys alone.
func useStoredName(k *ringdv1.Key) {
	db, isDatabase := redisdb.Of(string(k.GetBucket()))
	if k.GetBucketType() == replica.RedisType && isDatabase {
		k.Key = redisdb.AppendKeyset(nil, redisdb.Tag(db, string(k.Key)))
	}
}

// useHashTags replaces the stored names of the busiest Redis keys with their hash tags. The tag of a
// key without braces is its name.
func useHashTags(top *ringdv1.TopResponse) {
	for _, row := range top.Keys {
		tag, hasTag := redisdb.TagIn(string(row.GetKey().GetKey()))
		if row.GetKey().GetBucketType() == replica.RedisType && hasTag {
			row.Key.Key = []byte(tag)
		}
	}
}

// serveRedisKeyCounts answers with an array that has the estimated number of keys in each database.
func (p *Page) serveRedisKeyCounts(w http.ResponseWriter, r *http.Request) {
	if err := p.config.CheckOrigin(r); err != nil {
		fail(w, err)
		return
	}
	counts, err := p.config.RedisKeyCounts(r)
	if err != nil {
		fail(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(counts) // the caller may be gone
}
