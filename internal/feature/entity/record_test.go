package entity

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// idAt returns the n-th request id of a time in Unix milliseconds.
func idAt(drawn int64, n int) causal.RequestID {
	var random [10]byte
	binary.BigEndian.PutUint32(random[6:], uint32(n))
	return causal.NewRequestID(time.UnixMilli(drawn), random)
}

// Clusters have stored these bytes. A release that changes them needs a new recordVersion.
const (
	goldenCalls = "\x01\x00\x00\x00\x00\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01" + "\x00" + "\x00" + "\x0242" +
		"\x01\x00\x00\x00\x00\x01" + "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02" + "\x01" + "\x03low" + "\x02no"
	goldenRecord = `{"ringd_entity":1,"state":{"N":42},"timers":{"a":2000,"b":3000},"wake":{"due":2000,"nonce":7},` +
		`"calls":"AQAAAAAAAAAAAAAAAAAAAQAAAjQyAQAAAAABAAAAAAAAAAAAAgEDbG93Am5v","forgotten":1000}`
	goldenElement = "\x00\x00\x00\x00\x00\x00\x07\xd0" + "\x00\x00\x00\x07" + "key"
)

func TestGoldenRecord(t *testing.T) {
	r := entityRecord{Version: 1, State: []byte(`{"N":42}`), Timers: map[string]int64{"a": 2000, "b": 3000}, Wake: wakeUpEntry{Due: 2000, Nonce: 7}}
	r.Forgotten = 1000
	r.dedupLog, _ = r.with(idAt(1<<40, 1), replica.CallAnswer{Body: []byte("42")})
	r.dedupLog, _ = r.with(idAt(1<<40+1, 2), replica.CallAnswer{Failed: true, Code: "low", Body: []byte("no")})
	if string(r.Calls) != goldenCalls {
		t.Errorf("the calls are %q", r.Calls)
	}
	if encoded, err := r.encode(); err != nil || string(encoded) != goldenRecord {
		t.Errorf("the record is %s, %v", encoded, err)
	}
	if decoded, err := decodeRecord([]byte(goldenRecord)); err != nil || !reflect.DeepEqual(decoded, r) {
		t.Errorf("the decoded record is %+v, %v", decoded, err)
	}
	if encoded, _ := (entityRecord{}).encode(); string(encoded) != `{"ringd_entity":1}` {
		t.Errorf("the empty record is %s", encoded)
	}
	if element := r.Wake.element("key"); element != goldenElement {
		t.Errorf("the element of the index is %q", element)
	}
}

func TestDecodeRecordRefusesOtherValues(t *testing.T) {
	for _, value := range []string{``, `null`, `{}`, `[1]`, `{"ringd_entity":3}`, `{"ringd_entity":1,"calls":"AQID"}`} {
		if r, err := decodeRecord([]byte(value)); err == nil {
			t.Errorf("%s is taken for %+v", value, r)
		}
	}
}

func FuzzOnceCalls(f *testing.F) {
	for n := range len(goldenCalls) + 1 {
		f.Add([]byte(goldenCalls[:n]))
	}
	f.Add([]byte(goldenCalls[:17] + strings.Repeat("\xff", 9) + "\x01"))
	f.Fuzz(func(t *testing.T, calls []byte) {
		o := dedupLog{Calls: calls}
		if o.check() != nil {
			return
		}
		if err := o.trimmed(1<<40, retention{window: time.Minute}).check(); err != nil {
			t.Errorf("after trimming: %v", err)
		}
		for c, rest, ok := cutCall(calls); ok; c, rest, ok = cutCall(rest) {
			if _, found, _ := o.find(c.request, 0, retention{window: time.Minute}); !found {
				t.Errorf("call %x is not found", c.request)
			}
		}
	})
}

// Whatever the clocks do, a call that was carried out gets its answer or is refused. It is never taken for a new one.
func TestACallIsNeverTakenForNewTwice(t *testing.T) {
	large := make([]byte, onceAnswerBytesMax)
	rapid.Check(t, func(t *rapid.T) {
		const window = 5 * time.Minute
		var o dedupLog
		now, answers := int64(1<<40), make(map[causal.RequestID]replica.CallAnswer)
		for n := range rapid.IntRange(1, 20).Draw(t, "calls") {
			now += rapid.SampledFrom([]int64{0, 1, 60_000, 400_000, -400_000}).Draw(t, "step")
			id := idAt(now+rapid.SampledFrom([]int64{0, -1, -299_999, -300_000, 60_000, 60_001}).Draw(t, "skew"), n)
			if _, found, err := o.find(id, now, retention{window: window}); found {
				t.Fatal("a new call has an answer")
			} else if err != nil {
				continue
			}
			answers[id] = rapid.SampledFrom([]replica.CallAnswer{{Body: large}, {Body: id[:]}, {Failed: true, Code: "c"}}).Draw(t, "answer")
			with, err := o.with(id, answers[id])
			if o = with.trimmed(now, retention{window: window}); err != nil || o.check() != nil || len(o.Calls) > onceBytesMax {
				t.Fatalf("the list has %d bytes: %v, %v", len(o.Calls), err, o.check())
			}
			for known, want := range answers {
				got, found, err := o.find(known, now-400_000, retention{window: window})
				isSame := found && got.Failed == want.Failed && got.Code == want.Code && bytes.Equal(got.Body, want.Body)
				if !isSame && (known == id || found || err == nil) {
					t.Fatalf("call %x is found: %v, %v", known, found, err)
				}
			}
		}
	})
}

func TestTheNumberOfRememberedCallsIsBounded(t *testing.T) {
	const now = 1 << 40
	var o dedupLog
	for n := range onceCallsMax + 2 {
		o, _ = o.with(idAt(now+int64(n), n), replica.CallAnswer{})
	}
	o = o.trimmed(now, retention{window: time.Minute})
	if n := o.count(); n != onceCallsMax || o.Forgotten != now+1 {
		t.Errorf("%d calls are left, and those up to %d ms after the first are forgotten", n, o.Forgotten-now)
	}
	if _, found, err := o.find(idAt(now+2, 0), now+2, retention{window: time.Minute}); found || err != nil {
		t.Errorf("a new call that is later than the forgotten ones: %v, %v", found, err)
	}
}

func TestElementsOfTheIndexSortByTime(t *testing.T) {
	wakes := rapid.Custom(func(t *rapid.T) wakeUpEntry {
		return wakeUpEntry{rapid.Int64Min(1).Draw(t, "due"), rapid.Uint32().Draw(t, "nonce")}
	})
	rapid.Check(t, func(t *rapid.T) {
		a, b, key := wakes.Draw(t, "a"), wakes.Draw(t, "b"), rapid.StringN(1, 8, -1).Draw(t, "key")
		if a.Due < b.Due && a.element(key) >= b.element("\x00") {
			t.Error("the earlier wake-up sorts after the later one")
		}
		if w, k, ok := parseElement(a.element(key)); !ok || w != a || k != key {
			t.Errorf("the element is read as %v, %q, %v", w, k, ok)
		}
	})
}
