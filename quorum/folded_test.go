package quorum_test

import (
	"testing"

	"github.com/ringd/ringd/internal/testing/countertest"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// The owner a is the first to remove the folded increments. Only a record that it has lost makes it scan.
func TestRemovedIncrementsAreNoDispute(t *testing.T) {
	v := viewAt("a", "")
	v.Quorums.HasParts = true
	for held, isLoss := range map[string]bool{"s456": false, "s46": true, "456": true} {
		for _, ask := range []replica.Parts{
			{Limit: 9},
			{Limit: 9, Heads: true},
			{Limit: 9, After: countertest.Increment(1).Name(countertest.Name)},
		} {
			d := drive(t, quorum.NewPartsPage(v, ask))
			scans := false
			for d.result == nil {
				sent := d.open[0]
				records := "s123456"
				if sent.To == v.Self {
					records = held
				}
				d.answerAt(0, countertest.Answer(t, records, sent.Message.(replica.Parts)))
				for _, s := range d.open {
					scans = scans || s.Message.(replica.Parts).Verified
				}
			}
			want := 3
			if ask.After == "" {
				want++ // the sum
			}
			if got := len(d.result.Parts.Parts); scans != isLoss || got != want {
				t.Errorf("a has %s, %+v: scans is %v, with %d parts and the error %v", held, ask, scans, got, d.result.Err)
			}
		}
	}
}
