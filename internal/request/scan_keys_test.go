package request

import (
	"context"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// scanner is a member whose scans find one page.
type scanner struct {
	*instantMember
	page quorum.Parts
}

func (scanner) Alive() map[ring.MemberID]bool { return nil }

func (s scanner) Scan(context.Context, ring.PartitionID, replica.Parts, replica.Options) (quorum.Parts, error) {
	return s.page, nil
}

func TestAScanReadsTheKeysOfTransactionsAgain(t *testing.T) {
	stateOf := func(value string, ledger ...byte) causal.Object {
		s := causal.Sibling{Value: []byte(value), ValueSize: len(value), Tombstone: value == "", State: &causal.State{Ledger: ledger}}
		return causal.Object{Context: causal.Ballots{Accepted: 1}.Vector(1), Siblings: []causal.Sibling{s}}
	}
	note := []byte{0, 1, 7, 0} // no intent, and the commit of transaction 7
	m := scanner{newInstant(), quorum.Parts{
		Parts:     []quorum.Part{{Name: "b", Object: stateOf("settled")}, {Name: "c", Object: stateOf("never chosen", note...)}},
		Unsettled: []quorum.Part{{Name: "a", Object: stateOf("", note...)}},
		Done:      true,
	}}
	m.state.BucketTypes["t"] = replica.BucketType{Name: "t", N: 1, Linearizable: true}
	m.result.Object = stateOf("chosen")
	core := New(m, nil)
	defer core.Close()
	var got []string
	for _, r := range must(core.records.Scan(t.Context(), &ringdv1.ScanRequest{BucketType: "t", Bucket: []byte("b")})).Records {
		got = append(got, string(r.Key.Key)+"="+string(r.Siblings[0].Value))
	}
	equal(t, "the records", got, []string{"a=chosen", "b=settled", "c=chosen"})
}
