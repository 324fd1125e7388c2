package txn_test

import (
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

var sample = txn.Ledger{
	Intents: []txn.Intent[struct{}]{{
		Transaction: replica.Transaction{ID: 1, Began: 2, Lease: 3 * time.Millisecond, Primary: replica.Key{Type: "t", Bucket: "b", Key: "k"}},
		Ticket:      300, Renewed: 5,
	}},
	Commits: []txn.CommitRecord{{ID: 6, Others: []replica.Lock{{Key: replica.Key{Type: "u", Key: "\xff"}, Ticket: 7}}}},
}

func decode(encoded []byte) (txn.Ledger, *replica.Error) {
	return txn.LedgerIn(&causal.Sibling{State: &causal.State{Ledger: encoded}})
}

func TestGoldenLedger(t *testing.T) {
	const golden = "01" + "010203" + "01740162016b" + "ac0205" + "01" + "0601" + "01750001ff" + "07"
	encoded := txn.Encode(&sample)
	if got := hex.EncodeToString(encoded); got != golden {
		t.Fatalf("the ledger is encoded as %s, and was %s", got, golden)
	}
	if got, err := decode(encoded); err != nil || !reflect.DeepEqual(got, sample) {
		t.Errorf("it is read as %+v: %v", got, err)
	}
	for n := range encoded {
		if _, err := decode(encoded[:n]); replica.KindOf(err) != replica.KindCorrupt {
			t.Errorf("its first %d bytes: %v", n, err)
		}
	}
	if _, err := decode(append(encoded, 0)); err == nil {
		t.Error("a further byte is accepted")
	}
}

func FuzzLedgerIn(f *testing.F) {
	f.Add(txn.Encode(&sample))
	f.Add([]byte("\xff\xff\xff\xff\xff\xff\xff\xff\x7f"))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		l, err := decode(encoded)
		if err != nil {
			return
		}
		if again, err := decode(txn.Encode(&l)); err != nil || len(again.Intents) != len(l.Intents) || !reflect.DeepEqual(again.Commits, l.Commits) {
			t.Fatalf("%+v comes back as %+v: %v", l, again, err)
		}
	})
}
