package entity

import (
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

// writeOnly is encoded as a string, and decoded as a number.
type writeOnly int

func (writeOnly) MarshalText() ([]byte, error) { return []byte("text"), nil }

type panicsWhenRead struct{}

func (*panicsWhenRead) UnmarshalJSON([]byte) error { panic("the decoder panics") }

// appendOnly and neverStreamed have only the methods that encoding/json shares with encoding/json/v2.
type (
	appendOnly    int
	neverStreamed struct{}
)

func (appendOnly) AppendText(b []byte) ([]byte, error) { return append(b, "text"...), nil }

func (*neverStreamed) UnmarshalJSONFrom(*jsontext.Decoder) error { return errors.New("can't be read") }

type nested []nested

// refuses checks a service whose state has a field of type T. It may be zero, but not bad.
func refuses[T any](t *testing.T, bad T) {
	t.Helper()
	type state struct {
		Notes []string
		Field T
	}
	inWorld(t, func(w *world) {
		w.services[0].New = func(*Handle) (_, _ any) {
			s := new(state)
			return s, s
		}
		w.services[0].Methods["do"] = func(_ context.Context, typed any, note []byte) ([]byte, error) {
			s := typed.(*state)
			s.Notes = append(s.Notes, string(note))
			if string(note) == "bad" {
				s.Field = bad
			}
			return []byte(strings.Join(s.Notes, " ")), nil
		}
		w.start(0)
		refusal := kind(replica.KindInternal)
		w.do("k", "bad", refusal)

		w.failNext("put", fault{delay: time.Second}) // so the later calls share a write
		a, b, refused, c := w.begin(0, "k", "a"), w.begin(0, "k", "b"), w.begin(0, "k", "bad"), w.begin(0, "k", "c")
		a("a")
		b("a b")
		refused(refusal)
		c("a b c")
		w.start(1)
		w.is(w.send(1, w.newCall("k", "d")), "a b c d")
	})
}

func TestAStateThatCantBeLoadedIsNotStored(t *testing.T) {
	refuses(t, errors.New("card declined"))
	refuses(t, map[string][]error{"a": {errors.New("card declined")}})
	refuses[any](t, json.Number("1e999"))
	refuses(t, []writeOnly{1})
	refuses(t, map[writeOnly]int{1: 1})
	refuses(t, map[*time.Time]int{nil: 1})
	refuses(t, map[*writeOnly]int{new(writeOnly): 1})
	refuses(t, new(panicsWhenRead))
	refuses(t, []appendOnly{1})
	refuses(t, new(neverStreamed))
	refuses(t, struct{ *diary }{&diary{Notes: []string{"a"}}})
	var deep nested
	for range 9999 { // too deep only within its record
		deep = nested{deep}
	}
	refuses(t, deep)
}

func TestPlainStatesAreNotDecodedForEachChange(t *testing.T) {
	type plain struct {
		diary
		Seen    map[int][]*time.Time
		Ignored error `json:"-"`
	}
	if !isAlwaysLoadable(reflect.TypeOf(&plain{diary: diary{}})) {
		t.Error("the type needs the check")
	}
}
