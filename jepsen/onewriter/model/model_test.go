package model

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// second returns a short span that begins so many seconds after the start.
func second(n float64) Span {
	at := time.Duration(n * float64(time.Second))
	return Span{Began: at, Ended: at + time.Millisecond}
}

func shows(k *Key, at Span) string {
	var all []string
	for _, v := range k.Views(at) {
		all = append(all, v.String())
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " or ")
}

func sharp(v View) View { return v }

func TestEffects(t *testing.T) {
	const brief = 1500 * time.Millisecond
	change := func(verb Verb, operand string, ttl time.Duration) Effect {
		return Update([]Change{{Verb: verb, Operand: operand}}, ttl)
	}
	nothing := Effect{}
	// The effects come a second apart, and the read a second after the last.
	for name, c := range map[string]struct {
		effects []Effect
		want    string
	}{
		"siblings":                         {[]Effect{Put("a", Never, Context{}), Put("b", Never, Context{})}, "[a b]"},
		"an old context":                   {[]Effect{Overwrite("a", Never), Put("b", Never, Context{}), Delete(Context{serial: 1})}, "[b]"},
		"in the moment of its expiry":      {[]Effect{Overwrite("a", time.Second)}, "[] or [a]"},
		"after its expiry":                 {[]Effect{Overwrite("a", brief), nothing, nothing}, "[]"},
		"increments keep a counter":        {[]Effect{change(Increment, "1", brief), change(Increment, "2", brief), change(Increment, "4", brief)}, "[7]"},
		"an expired counter":               {[]Effect{change(Increment, "100", brief), nothing, nothing, change(Increment, "1", brief)}, "[1]"},
		"an expired register":              {[]Effect{change(Assign, "old", Never), change(Assign, "new", brief), nothing, nothing}, "[]"},
		"a sketch":                         {[]Effect{change(Observe, "a", Never), change(Observe, "b", Never), change(Observe, "a", Never)}, "[2]"},
		"an import keeps a later expiry":   {[]Effect{change(Add, "a", Never), Import(change(Add, "a", brief), false), nothing, nothing}, "[a]"},
		"an import extends an earlier one": {[]Effect{change(Add, "a", brief), Import(change(Add, "a", time.Hour), false), nothing, nothing}, "[a]"},
		"but not beside a sibling": {
			[]Effect{Put("b", Never, Context{}), Put("a", brief, Context{}), Import(Put("a", time.Hour, Context{}), true), nothing, nothing}, "[b]",
		},
		"a restore fills a set":     {[]Effect{change(Add, "a", Never), Backup(true), Erase(), change(Add, "b", Never), Restore(false, true)}, "[a b]"},
		"a restore keeps a new key": {[]Effect{Backup(true), Overwrite("a", Never), Restore(true, false)}, "[a]"},
		"a restore repeats a deletion": {
			[]Effect{Overwrite("a", Never), Backup(true), Erase(), Backup(false), Overwrite("b", Never), Restore(true, false)}, "[]",
		},
	} {
		var k Key
		for i, e := range c.effects {
			if err := k.Apply(e, second(float64(i)), Done); err != nil {
				t.Errorf("%s: effect %d: %v", name, i, err)
			}
		}
		if got := shows(&k, second(float64(len(c.effects)))); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestWrongAnswersAndReadsFail(t *testing.T) {
	var k Key
	if err := k.Apply(Overwrite("a", time.Second), second(0), Done); err != nil {
		t.Fatal(err)
	}
	read := k.Context(View{"a": ""})
	if k.Read(nil, second(0.5), sharp) == nil {
		t.Error("a value may be missing before its expiry")
	}
	if k.Read(View{"a": ""}, second(2), sharp) == nil {
		t.Error("a value may outlive its expiry by a second")
	}
	if k.Apply(IfMatch(read, Overwrite("b", Never)), second(2), Done) == nil {
		t.Error("the context of an expired value may match")
	}
}

func TestAWriteInDoubtCountsOnceOrNever(t *testing.T) {
	var k Key
	k.Doubt(Update([]Change{{Verb: Increment, Operand: "1"}}, Never), second(0))
	if k.Read(nil, second(1), sharp) != nil || k.Resolved() {
		t.Error("the write must be seen")
	}
	if k.Read(View{"": "1"}, second(2), sharp) != nil || !k.Resolved() {
		t.Error("the write must not be seen")
	}
	if k.Read(View{"": "2"}, second(3), sharp) == nil {
		t.Error("the write may count twice")
	}
}

func TestADropEndsTheDoubtAboutADeletion(t *testing.T) {
	var k Key
	if err := k.Apply(Overwrite("a", Never), second(0), Done); err != nil {
		t.Fatal(err)
	}
	k.Doubt(Erase(), second(1))
	if err := k.Apply(Erase(), second(2), Done); err != nil {
		t.Fatal(err)
	}
	if k.Read(View{"a": ""}, second(3), sharp) == nil {
		t.Error("the value may outlive the drop")
	}
}

func TestTheAnswerToARetryEndsTheDoubt(t *testing.T) {
	var k Key
	claim := IfAbsent(Overwrite("a", Never))
	k.Doubt(claim, second(1))
	k.Withdraw(second(2).Began)
	if !k.InDoubt() {
		t.Error("the retry of another write ends the doubt")
	}
	k.Withdraw(second(1).Began)
	if k.Apply(claim, second(1), Unmet) == nil {
		t.Error("a retry may be refused because of its own first attempt")
	}
	if err := k.Apply(claim, second(1), Done); err != nil {
		t.Fatal(err)
	}
	if got := shows(&k, second(3)); got != "[a]" {
		t.Errorf("a read may show %s", got)
	}
}
