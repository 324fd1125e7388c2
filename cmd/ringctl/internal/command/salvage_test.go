package command

import (
	"testing"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// Repeating a salvage does nothing for values in doubt, and they are not damaged.
func TestSalvageTellsDoubtsFromFailures(t *testing.T) {
	s := start(t)
	const onRequest = "--in-doubt writes them all, which can bring back deleted data, or count twice"
	for want, p := range map[string]*ringdv1.SalvageProgress{
		"2 objects are in doubt, and were not written, the last: why; " + onRequest + "\n": {
			ObjectsLeft: 2, ObjectsInDoubt: 2, LastError: "why",
		},
		"1 objects are left in 1 partitions, the last: why; " + onRequest + "; salvaging again": {
			ObjectsLeft: 3, ObjectsInDoubt: 2, PartitionsLeft: []uint32{4}, LastError: "why",
		},
		"ringctl: 2 strict keys may be only a part of a transaction, and were not written, the last: why; run this command for each": {
			ObjectsLeft: 2, ObjectsInDoubt: 2, StrictKeysInDoubt: 2, LastError: "why",
		},
		"add --partial-transactions to write the missing keys; " + onRequest: {
			ObjectsLeft: 3, ObjectsInDoubt: 3, StrictKeysInDoubt: 2, LastError: "why",
		},
		"ringctl: 2 lost keys were in unfinished transactions, which may have taken effect only in part; check the keys": {
			StrictKeysUnfinished: 2,
		},
	} {
		p.Done = true
		s.cluster.SetRecoveries(fakecluster.Recoveries{Salvage: []*ringdv1.SalvageProgress{p}})
		s.fails(exit.Failed, want, "salvage", "/old")
	}
}

func TestSalvageStrictKeys(t *testing.T) {
	s := start(t)
	set := func(p *ringdv1.SalvageProgress) {
		p.Member, p.ObjectsRead, p.BytesRead, p.Done = "node9", 12, 3000, true
		s.cluster.SetRecoveries(fakecluster.Recoveries{Salvage: []*ringdv1.SalvageProgress{p}})
	}
	// Other problems don't hide the missing keys.
	for _, p := range []*ringdv1.SalvageProgress{{}, {ObjectsLeft: 1}, {RecordsDamaged: 1}} {
		p.StrictKeysMissing = 3
		set(p)
		s.fails(exit.Failed, "3 strict keys have a value in the directory and none in the cluster", "salvage", "/old")
		s.fails(exit.Failed, "salvage again with --strict-keys", "salvage", "/old")
	}

	set(&ringdv1.SalvageProgress{StrictKeysWritten: 3, StrictKeysDiffering: 2})
	before := len(s.cluster.Asked())
	const want = "From node9: 12 objects read (3.0 kB), 0 copies changed, 0 kept as hints; strict keys: 0 missing, 3 written, 2 keep another value.\n"
	if out := s.ok("salvage", "/old", "--strict-keys", "--in-doubt", "--partial-transactions"); out != want {
		t.Errorf("it printed %q", out)
	}
	request := &ringdv1.SalvageRequest{Directory: "/old", StrictKeys: true, InDoubt: true, PartialTransactions: true}
	if asked := s.cluster.Asked()[before]; !proto.Equal(asked, request) {
		t.Errorf("it asked %v", asked)
	}
	s.fails(exit.Usage, "needs --strict-keys", "salvage", "/old", "--partial-transactions")
}
