package idempotency

import (
	"encoding/base64"
	"reflect"
	"strings"
	"testing"

	"github.com/ringd/ringd/ring"
)

// Members of other releases read receipts, so the encoding of a field never changes.
func TestGoldenReceiptEncoding(t *testing.T) {
	fingerprint, _ := base64.StdEncoding.DecodeString("6BNotTH1m5UP/U/j303oqQ==")
	const golden = `{"ringd_receipt":1,"fingerprint":"6BNotTH1m5UP/U/j303oqQ==","expiry":2,"id":"Aw==","strict_once":true,"context":"BA==","open":5,"applied":true,"answer":"Bg==","unmet":"7","unmet_code":8,"unmet_field":"9"}`
	all := requestReceipt{Format: 1, Fingerprint: fingerprint, Expiry: 2, ID: []byte{3}, IsStrictOnce: true, Context: []byte{4}, Open: 5, IsApplied: true, Answer: []byte{6}, Unmet: "7", UnmetCode: 8, UnmetField: "9"}
	if got := string(all.encode()); got != golden {
		t.Errorf("encoded %s, want %s", got, golden)
	}
	// Releases up to 0.8 also store that the condition of a key that is not strict has held.
	for _, stored := range []string{golden, strings.Replace(golden, `"context"`, `"held":true,"context"`, 1)} {
		if got, err := decodeReceipt([]byte(stored)); err != nil || !reflect.DeepEqual(got, all) {
			t.Errorf("decoded %s as %+v, %v; want %+v", stored, got, err, all)
		}
	}
}

// Release 0.8 ignores the field.
func TestGoldenEncodingOfAReceiptWithAUser(t *testing.T) {
	const golden = `{"ringd_receipt":1,"fingerprint":"AQ==","user":"u","expiry":2,"id":"Aw=="}`
	if got := string(requestReceipt{Fingerprint: []byte{1}, User: "u", Expiry: 2, ID: []byte{3}}.encode()); got != golden {
		t.Errorf("encoded %s, want %s", got, golden)
	}
}

func TestFirstOutcomeOfAReceiptStays(t *testing.T) {
	open := requestReceipt{Open: 2}
	for _, first := range []requestReceipt{open.applied([]byte("first")), open.refused("first", true)} {
		for _, got := range []requestReceipt{first.applied([]byte("late")), first.refused("late", true)} {
			if !reflect.DeepEqual(got, first) {
				t.Errorf("%+v has become %+v", first, got)
			}
		}
	}
}

func TestPointerIsNotTakenForAReceipt(t *testing.T) {
	pointer := requestReceipt{Home: new(ring.PartitionID(3)), Expiry: 2}
	if got, err := pointer.begin(nil, func() (requestReceipt, error) { return requestReceipt{Open: 1}, nil }); err == nil {
		t.Errorf("an attempt has replaced the pointer with %+v", got)
	}
	if encoded := string(pointer.encode()); !strings.HasPrefix(encoded, `{"ringd_receipt":2,`) {
		t.Errorf("the pointer is encoded as %s", encoded)
	}
}

func TestUnknownFormatsOfAReceiptAreRefused(t *testing.T) {
	for _, value := range []string{`{}`, `{"ringd_receipt":2}`, `{"ringd_receipt":3,"home":3}`} {
		if r, err := decodeReceipt([]byte(value)); err == nil {
			t.Errorf("%s is taken for %+v", value, r)
		}
	}
}
