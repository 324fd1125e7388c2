package store

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/keyset"
)

func (c *cluster) tallies() KeyCounts {
	return c.members[gateway].store.KeyCounts(c.Context(), time.Minute)
}

func TestTalliesOfSmallDatabasesAreExact(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("set a 1 px 9000; set {t}b 1 px 5000; set {t}c 1; set {t}d 1 px 1; set gone 1; del gone; select 3; xadd s 1 a 1", "OK OK OK OK OK 1 OK 1-0")
		time.Sleep(time.Second)
		got := c.tallies()
		got[0].TimeLeft = 100 * math.Round(got[0].TimeLeft/100)
		c.equal("the tallies", got, KeyCounts{0: {Keys: 3, Expiring: 2, TimeLeft: 12_000}, 3: {Keys: 1}})
		c.expect("del a {t}b", "2")
		c.equal("the keys right afterwards", c.tallies()[0].Keys, 3.0)
		time.Sleep(recountAfterMin)
		c.equal("the tally after a rest", c.tallies()[0], keyset.KeyCounts{Keys: 1})
	})
}

func TestTalliesOfLargeDatabasesAreEstimates(t *testing.T) {
	inCluster(t, func(c *cluster) {
		const strings32k, tagged = 1000, 4000
		for i := range strings32k {
			c.expect(fmt.Sprintf("setrange k%d 30000 x", i), "30001")
		}
		for half, expiry := range []string{"", " ex 1000"} {
			lines := "select 1" + numbered(fmt.Sprint("; set {t}", half, "-%d ", strings.Repeat("v", 100), expiry), tagged/2)
			c.expectWords(lines, "OK OK")
		}
		got := c.tallies()
		for what, figures := range map[string][2]float64{
			"keys": {got[0].Keys, strings32k}, "keys of the tag": {got[1].Keys, tagged}, "its expiring keys": {got[1].Expiring, tagged / 2},
		} {
			if math.Abs(figures[0]/figures[1]-1) > 0.15 {
				c.Errorf("%s: got %v, want about %v", what, figures[0], figures[1])
			}
		}
		c.equal("whether all keys were read", got[0].Keys == strings32k || got[1].Expiring == tagged/2, false)
	})
}
