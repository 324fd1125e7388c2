package clientseries

import (
	"testing"

	"github.com/ringd/ringd/replica/causal"
)

func TestOnlyParsedKeysBelongToAClientsSeries(t *testing.T) {
	first, _ := Parse("ringd-series-019b00000000" + "0102030405")
	second, _ := Parse("ringd-series-019b00000001" + "0102030405")
	if !Has(first) || !Has(second) || !second.Supersedes(first) {
		t.Errorf("%x and %x are no series of a client", first, second)
	}
	for b := range 256 { // as the Go client draws them
		if id := causal.NewSeries(first.Time(), [6]byte{byte(b)}); Has(id) {
			t.Errorf("%x passes for the id of an HTTP client", id)
		}
	}
}
