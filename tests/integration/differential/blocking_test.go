package differential

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/command"
)

const blockingPops = "blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin"

// feed returns the request that keeps a blocking pop from waiting, whatever its timeout.
func feed(r request) []request {
	row, _ := command.Find(r.args)
	if row == nil || len(row.Keys(r.args)) == 0 {
		return nil
	}
	switch keys := row.Keys(r.args); {
	case r.is("blmove brpoplpush"):
		return []request{newRequest("RPUSH", keys[0], "fed")}
	case strings.HasPrefix(r.subject, "bz"):
		return []request{newRequest("ZADD", keys[len(keys)-1], "1", "fed")}
	default:
		return []request{newRequest("RPUSH", keys[len(keys)-1], "fed")}
	}
}

// hasHugeTimeout reports whether a blocking pop may have a timeout that overflows in Redis 7.0.
func (r request) hasHugeTimeout() bool {
	return r.is(blockingPops) && slices.ContainsFunc(r.args, func(arg string) bool {
		n, err := strconv.ParseFloat(arg, 64)
		return !errors.Is(err, strconv.ErrSyntax) && math.Abs(n) > 1e15
	})
}

// compareWaits compares the blocking commands that find nothing: after their timeout, and in a transaction.
func (p pair) compareWaits() {
	p.t.Helper()
	var requests []request
	for _, line := range []string{
		"BLPOP no none 0.002", "BRPOP no 0.002", "BLMOVE no none LEFT RIGHT 0.002", "BRPOPLPUSH no none 0.002", "BLMPOP 0.002 1 no LEFT",
		"BZPOPMIN no none 0.002", "BZPOPMAX no 0.002", "BZMPOP 0.002 2 no none MAX COUNT 2",
		"XADD quiet 1-1 f v", "XGROUP CREATE quiet g $", "XREAD BLOCK 2 STREAMS quiet no $ $", "XREAD BLOCK 2 STREAMS quiet no 0 $",
		"XREADGROUP GROUP g c BLOCK 2 STREAMS quiet >", "XREADGROUP GROUP g c BLOCK 0 STREAMS quiet 0", "XREAD BLOCK 0 STREAMS quiet >",
		"XREADGROUP GROUP none c BLOCK 0 STREAMS quiet >", "SET quiet text", "XREAD BLOCK 0 STREAMS quiet $", "DEL quiet",
	} {
		requests = append(requests, newRequest(strings.Fields(line)...))
	}
	p.compare(slices.Concat(requests, []request{newRequest("MULTI")}, requests, []request{newRequest("EXEC")})...)
}
