package differential

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

// compareRangesOfNames compares about count commands on sorted sets with unequal scores. The names ascend with the scores. In any
// other order, the replies of Redis depend on the random levels of its skip list.
func (p pair) compareRangesOfNames(random *rand.Rand, count int) {
	p.t.Helper()
	sizes := []int{600, 8, 2, 40} // the first has pages at a member, and is a skip list at Redis
	for round := 0; count > 0 && !p.t.Failed(); round++ {
		size := sizes[round%len(sizes)]
		name := func(i int) string { return fmt.Sprintf("%04d%s", i, strings.Repeat("x", size/8)) }
		bound := func() string {
			text := name(random.IntN(2*size + 1)) // only the odd ones are members
			return pick(random, []string{"-", "+", "[" + text, "[" + text, "(" + text, "(" + text})
		}
		add, score := []string{"ZADD", "names"}, -3
		for i := range size {
			score += random.IntN(3)
			add = append(add, strconv.Itoa(score), name(2*i+1))
		}
		requests := []request{newRequest("DEL", "names"), newRequest(add...)}
		for range 4 {
			requests = append(requests,
				newRequest("ZLEXCOUNT", "names", bound(), bound()),
				newRequest("ZRANGEBYLEX", "names", bound(), bound()),
				newRequest("ZREVRANGEBYLEX", "names", bound(), bound(), "LIMIT", "1", "3"),
				newRequest("ZRANGE", "names", bound(), bound(), "BYLEX", "REV"),
				newRequest("ZRANGESTORE", "{names}copy", "names", bound(), bound(), "BYLEX"),
				newRequest("ZREMRANGEBYLEX", "names", bound(), bound()),
			)
		}
		requests = append(requests, newRequest("ZRANGE", "names", "0", "-1"), newRequest("DEL", "names", "{names}copy"))
		p.compare(requests...)
		count -= len(requests)
	}
}
