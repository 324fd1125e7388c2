package hold

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestFewTransactionsWaitWithAPlaceAtAdmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Gate
		var resumed sync.WaitGroup
		resumed.Add(admittedMax + 1)
		began := time.Now()
		g.Begin()
		for i := range admittedMax + 1 {
			if waits := g.DelayAdmitted(1, time.Hour, resumed.Done); waits != (i < admittedMax) {
				t.Fatalf("transaction %d waits: %v", i, waits)
			}
		}
		if !g.Delay(1, time.Hour, resumed.Done) {
			t.Fatal("a transaction without a place does not wait")
		}
		resumed.Wait()
		if waited := time.Since(began); waited != For {
			t.Errorf("they have waited for %v", waited)
		}
	})
}
