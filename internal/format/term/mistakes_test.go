package term_test

import (
	"testing"

	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica/causal"
)

func TestTextsThatResembleNumbers(t *testing.T) {
	for want, texts := range map[bool][]string{
		true:  {".5", "5.", "+5", " 5", "05", "-05", "2,000", "1.234.567,89", "0,15", "1_000", "1e 21", "Infinity", "-inf", "NaN", "−3"},
		false: {"", " ", "5", "1e+21", "-", ".", "info", "2024-05", "1.2.3", "10.0.0.1", "5a"},
	} {
		for _, text := range texts {
			if term.ResemblesNumber(text) != want {
				t.Errorf("%q resembles a number: %v", text, !want)
			}
		}
	}
}

func TestNearestField(t *testing.T) {
	fields := term.ValuesOf([]causal.Sibling{{
		Value: []byte(`{"Section":1,"sections":1,"zip_code":1,"id":1,"address":{"city":"x"},"items":[{"sku":1}],"none":null}`),
		Meta:  []causal.Meta{{Key: "owner"}},
	}}).Fields()
	for index, want := range map[string]string{
		"section": "Section", "zipCode": "zip_code", "city": "address.city", "item.sku": "items.sku", "owner": "meta:owner",
		"setcion": "Section", "ab": "", "none": "", "price": "",
	} {
		if got, _ := term.NearestField(index, fields); got != want {
			t.Errorf("%s is nearest to %q, want %q", index, got, want)
		}
	}
}
