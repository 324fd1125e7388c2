package request

import (
	"testing"
	"testing/synctest"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// admitWithinRates is an Admission that runs all requests that pass the rates.
type admitWithinRates struct{ ratesOnly }

func (a admitWithinRates) Admit(t admission.Ticket, r Applicant) {
	if refusal := a.pacer.Arrive(t); refusal != nil {
		r.Refuse(refusal)
		return
	}
	r.Begin()
}

// Any program may turn repair_blocking off, which also marks the read of a lock.
func TestAMarkedReadOfAnotherValueCountsOnce(t *testing.T) {
	const rate = 30
	served := func(users, types map[string]int, repairBlocking *bool) (n int) {
		synctest.Test(t, func(t *testing.T) {
			m := newInstant()
			strict := replica.NewBucketType("strict", 3)
			strict.Linearizable = true
			m.state.BucketTypes["strict"] = strict
			m.result.Object = objectOf(causal.Sibling{Value: []byte("no lock")})
			pacer := pacing.New(1, pacing.Discard)
			pacer.SetRates(users, types)
			core := New(m, admitWithinRates{ratesOnly{pacer}})
			defer core.Close()
			core.SetPacer(pacer)
			key := &ringdv1.Key{BucketType: "strict", Bucket: []byte("b"), Key: []byte("k")}
			for range 10 * rate {
				_, err := core.Open(alice{}).Do(t.Context(), &ringdv1.GetRequest{Key: key, RepairBlocking: repairBlocking})
				if err == nil {
					n++
				}
			}
		})
		return n
	}
	users := map[string]int{"alice": rate}
	types := map[string]int{"strict": rate}
	if served(users, nil, nil) == 0 {
		t.Fatal("no read was served")
	}
	equal(t, "reads under a work_rate", served(users, nil, new(false)), served(users, nil, nil))
	equal(t, "reads under a request_rate", served(nil, types, new(false)), served(nil, types, nil))
}
