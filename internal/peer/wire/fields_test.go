package wire

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/prototext"
	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

// noteFields walks the structs of package replica within v. For each field, it records in set whether the field has
// ever had a non-zero value.
func noteFields(v reflect.Value, set map[string]bool) {
	switch v = reflect.Indirect(v); {
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			noteFields(v.Index(i), set)
		}
	case v.Kind() == reflect.Struct && strings.HasSuffix(v.Type().PkgPath(), "/replica"):
		for field, value := range v.Fields() {
			name := v.Type().Name() + "." + field.Name
			set[name] = set[name] || !value.IsZero()
			noteFields(value, set)
		}
	}
}

// Every field of every message survives encoding, unless it is listed as local. The test reuses one envelope, so that
// leftovers of the previous message would show.
func TestEveryFieldTravels(t *testing.T) {
	local := []string{
		"Store.OmitsValues", "Write.AtMostOnce", "Error.Lasting", "List.WithUnsettled", "Transact.Repeated", "Transact.Timeout",
		"TransactAnswer.Refusal",
	}
	set := make(map[string]bool)
	var packed peerpb.Envelope
	for i := range 4000 {
		env := replica.Envelope{ID: 1, Fallback: i%3 == 0, Message: rapid.Custom(genMessage).Example(i)}
		if i%2 == 0 {
			env.Deadline = epoch0.Add(time.Second)
		}
		if err := encode(&packed, &env, env.ID, epoch0); err != nil {
			t.Fatal(err)
		}
		if got, err := decode(&packed, epoch0); err != nil || !reflect.DeepEqual(got, env) {
			t.Fatalf("got  %+v, %v\nwant %+v", got, err, env)
		}
		noteFields(reflect.ValueOf(env.Message), set)
	}
	for name, seen := range set {
		if !seen && !slices.Contains(local, name) {
			t.Errorf("genMessage never sets %s", name)
		}
	}
}

// A deadline that has passed does not turn into no deadline.
func TestPassedDeadlineTravels(t *testing.T) {
	for _, left := range []time.Duration{-time.Second, 0, 1} {
		var packed peerpb.Envelope
		err := encode(&packed, &replica.Envelope{Deadline: epoch0.Add(left), Message: replica.Store{Object: []byte{0}}}, 1, epoch0)
		if err != nil || packed.RemainingUs != 1 {
			t.Errorf("with %v left: %d us, %v", left, packed.RemainingUs, err)
		}
	}
}

// Messages for clients' requests are refused if any part of them is malformed.
func TestMalformedRequestsAndAnswers(t *testing.T) {
	for _, text := range []string{
		`remaining_us:9223372036854776 store_answer{}`, `failure{}`, `parts{}`, `forward{}`,
		`store{KEY seen:BAD}`, `store{KEY also_objects:"o"}`, `read_answer{context:BAD}`, `read_answer{seen:BAD}`,
		`parts_answer{names:"a"}`, `parts_answer{names:["a","a"] objects:["o","o"]}`, `parts_answer{seen:BAD}`,
		`forward{KEY request:"short"}`, `forward{KEY change:200}`, `forward{KEY once:true}`, `forward{KEY also{}}`,
		`forward{KEY also{KEY also{KEY}}}`, `forward{KEY context:BAD}`, `forward{KEY own:BAD}`,
		`forward_answer{object:BAD}`, `list_answer{entries{context:BAD}}`,
		`prepare{ballot:1}`, `prepare{KEY}`, `promise{}`, `accept{object:"o"}`, `accept{KEY}`, `outbid{}`,
		`changes{}`, `changes{from:BAD}`, `changes_answer{}`, `changes_answer{keys:BAD}`,
		`call{request:"short"}`, `call{request:"0123456789abcdef" target:4}`, `call{request:"0123456789abcdef" target:256}`,
	} {
		packed := new(peerpb.Envelope)
		if err := prototext.Unmarshal([]byte(strings.NewReplacer("KEY", `key:"\0\0"`, "BAD", `"\xff"`).Replace("id:1 "+text)), packed); err != nil {
			t.Fatal(err)
		}
		if _, err := decode(packed, epoch0); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
