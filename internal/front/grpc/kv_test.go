package grpc

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// The fields of a request, in text format. Each option has a different value, so that a mix-up shows.
const (
	idField     = ` request_id:"0123456789abcdef" `
	writeFields = idField + `options{w{number:3} pw{number:1} dw{number:2} sloppy:false timeout{seconds:7}} `
	readFields  = ` r{symbol:ALL} pr{number:2} sloppy:false timeout{seconds:7} `
	exactlyOnce = ` options{delivery:DELIVERY_EXACTLY_ONCE} `
)

// What the backend must receive for the fields above.
var (
	plainKey     = replica.Key{Type: "default", Bucket: "b", Key: "k"}
	requestID    = causal.RequestID([]byte("0123456789abcdef"))
	writeOptions = replica.Options{W: 3, PW: 1, DW: 2, Sloppy: replica.Off, Timeout: 7 * time.Second}
	readOptions  = replica.Options{R: replica.All, PR: 2, Sloppy: replica.Off, Timeout: 7 * time.Second}
)

// Every option of a get reaches the backend. The size limit applies only if all values go into one answer.
func TestGetOptions(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		o := readOptions
		o.RepairBlocking = replica.On
		for route, limit := range map[string]int{"unary": answerBytesMax, "pipeline": answerBytesMax, "batch": answerBytesMax, "in parts": 0} {
			f.askBy(route, requestFor("get", "", readFields+"repair_blocking:true"))
			f.wantCalls(replica.Get{Key: plainKey, Options: o, BytesMax: limit})
		}
		for text, r := range map[string]replica.Count{"": replica.Unset, "number:0": replica.None, "symbol:NONE": replica.None, "symbol:QUORUM": replica.Quorum} {
			f.ask(requestFor("get", "", "head:true r{"+text+"}"))
			f.wantCalls(replica.Get{Key: plainKey, Options: replica.Options{R: r}})
		}
	})
}

// Every field of a put and of a deletion reaches the backend, and the client gets the new context.
func TestWriteFields(t *testing.T) {
	onEveryRoute(t, func(t *testing.T, f *fixture, ask askFunc) {
		f.result.Siblings = 2
		for _, match := range []bool{false, true} {
			f.setType("default", func(b *replica.BucketType) { b.Linearizable = match })
			common := writeFields + f.sealed(plainKey, clientContext) + fmt.Sprintf("if_match:%t ", match)
			w := replica.Write{Key: plainKey, Delete: true, Context: clientContext, Request: requestID, IfMatch: match, Options: writeOptions}
			wantMessage(t, ask(requestFor("delete", "", common)).GetDelete(), f.sealed(plainKey, storedContext))
			f.wantCalls(w)
			got := ask(requestFor("put", "", common+`value:"v" content_type:"c" metadata[{key:"z" value:"1"},{key:"y" value:"2"},{key:"x" value:"3"}]`))
			wantMessage(t, got.GetPut(), f.sealed(plainKey, storedContext)+"sibling_count:2")
			w.Delete, w.Value, w.ContentType = false, []byte("v"), "c"
			w.Meta = []causal.Meta{{Key: "x", Value: "3"}, {Key: "y", Value: "2"}, {Key: "z", Value: "1"}}
			f.wantCalls(w)
		}
		for _, condition := range []string{"if_absent:true", "if_match:true"} {
			ask(requestFor("put", "", idField+condition))
			f.wantCalls(replica.Write{Key: plainKey, Request: requestID, IfAbsent: true})
		}
		// The context of a write may consist of nothing but that write.
		f.result.Context = causal.Context{Own: clientContext.Seen}
		own := f.sealed(plainKey, f.result.Context)
		wantMessage(t, ask(requestFor("delete", "", idField+own+"if_match:true")).GetDelete(), own)
		f.wantCalls(replica.Write{Key: plainKey, Delete: true, Request: requestID, IfMatch: true, Context: f.result.Context})
	})
}

// Writes without a request id get different ids. With equal ids, their values would be shown as one.
func TestNewRequestIDs(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		next := func() causal.RequestID {
			f.ask(requestFor("put", "", ""))
			return f.calls[0].(replica.Write).Request
		}
		if a, b := next(), next(); a == b || !a.Time().Equal(time.Now()) {
			t.Errorf("the ids are %v and %v", a, b)
		}
	})
}

// Gets and puts show every field of a sibling, but no expired or outdated siblings. A key without a value
// still has a context.
func TestSiblingsInAnswers(t *testing.T) {
	onEveryRoute(t, func(t *testing.T, f *fixture, ask askFunc) {
		now := time.Now().UnixMilli()
		live := causal.Sibling{Value: []byte("new"), ContentType: "c", Meta: []causal.Meta{{Key: "x", Value: "y"}}, Time: 1 << 40, Expiry: now + 1}
		expired, deleted := causal.Sibling{Value: []byte("old"), Expiry: now - 1}, causal.Sibling{Tombstone: true}
		head := fmt.Sprintf(`value_size:3 content_type:"c" metadata{key:"x" value:"y"} modified_unix_ms:%d expiry_unix_ms:%d`, live.Time.Time().UnixMilli(), now+1)
		body, sealed := head+` value:"new"`, f.sealed(plainKey, storedContext)

		f.result.Object, f.result.Siblings = objectOf(expired, live), 2
		wantMessage(t, ask(requestFor("get", "", "")).GetGet(), sealed+"found:true siblings{"+body+"}")
		wantMessage(t, ask(requestFor("get", "", "head:true")).GetGet(), sealed+"found:true siblings{"+head+"}")
		wantMessage(t, ask(requestFor("put", "", "return:RETURN_HEAD")).GetPut(), sealed+"sibling_count:2 siblings{"+head+"}")
		wantMessage(t, ask(requestFor("put", "", idField+"return:RETURN_BODY")).GetPut(), sealed+"sibling_count:2 siblings{"+body+"}")
		f.wantCalls(replica.Write{Key: plainKey, Request: requestID, Return: replica.ReturnBody})

		for _, f.result.Object = range []causal.Object{{}, objectOf(deleted), objectOf(expired)} {
			wantMessage(t, ask(requestFor("get", "", "")).GetGet(), f.sealed(plainKey, causal.Context{Seen: storedContext.Seen, Absent: true}))
		}
		f.result = quorum.Result{Object: objectOf(deleted, live)}
		wantMessage(t, ask(requestFor("get", "", "")).GetGet(), "found:true siblings{tombstone:true} siblings{"+body+"}")
		f.setType("lww", func(b *replica.BucketType) { b.LastWriteWins = true })
		wantMessage(t, ask(requestFor("get", "lww", "")).GetGet(), "found:true siblings{"+body+"}")
	})
}

// Two writes to a key that is not strict could both pass their conditions.
func TestConditionsNeedAStrictKey(t *testing.T) {
	onEveryRoute(t, func(t *testing.T, f *fixture, ask askFunc) {
		match := f.sealed(plainKey, clientContext) + "if_match:true"
		for _, isLastWriteWins := range []bool{false, true} {
			f.setType("default", func(b *replica.BucketType) { b.LastWriteWins = isLastWriteWins })
			for _, r := range []string{
				requestFor("put", "", "if_absent:true"),
				requestFor("put", "", "if_match:true"),
				requestFor("put", "", match),
				requestFor("put", "", `if_match:true context:"*"`),
				requestFor("put", "", idField+exactlyOnce+"if_absent:true"),
				requestFor("delete", "", match),
				requestFor("delete", "", `if_match:true context:"*"`),
			} {
				e := ask(r).GetError()
				if codes.Code(e.GetCode()) != codes.InvalidArgument || e.MaybeApplied || !strings.Contains(e.Message, "use a strict bucket type") {
					t.Errorf("%s: got %v", r, e)
				}
				f.wantCalls()
			}
		}
	})
}

// A deletion with if_match and no context asks a quorum whether the key has a value. It never writes.
func TestDeleteIfAbsent(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		r := requestFor("delete", "", writeFields+"if_match:true")
		read := replica.Get{Key: plainKey, Options: replica.Options{R: replica.Quorum, Sloppy: replica.Off, Timeout: writeOptions.Timeout}}
		f.result.Object = objectOf(causal.Sibling{Expiry: time.Now().UnixMilli() + 1})
		equal(t, "with a value", codes.Code(f.ask(r).GetError().GetCode()), codes.FailedPrecondition)
		f.wantCalls(read)
		time.Sleep(time.Second) // the value expires
		wantMessage(t, f.ask(r).GetDelete(), f.sealed(plainKey, causal.Context{Seen: storedContext.Seen, Absent: true}))
		f.wantCalls(read)
		equal(t, "exactly once", f.ask(requestFor("delete", "", exactlyOnce+"if_match:true")).GetError(), nil)
	})
}

// The expiry or TTL of a put overrides the default TTL of its bucket type. A TTL is rounded up to milliseconds.
func TestExpiryOfPuts(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.setType("cache", func(b *replica.BucketType) { b.DefaultTTL = time.Second })
		now := time.Now().UnixMilli()
		for fields, want := range map[string]int64{
			"": now + 1000, "ttl{}": now + 1000, "ttl{seconds:5}": now + 5000, "ttl{nanos:1}": now + 1, "expiry_unix_ms:0": 0, "expiry_unix_ms:17": 17,
		} {
			f.ask(requestFor("put", "cache", fields))
			equal(t, fields, f.calls[0].(replica.Write).Expiry, want)
		}
	})
}

// Each limit admits a request that reaches it, and refuses one that exceeds it by one.
func TestRequestLimits(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		s := &f.state.Settings
		s.KeyBytesMax, s.ValueBytesMax, s.MetadataBytesMax, s.BatchMax = 3, 5, 9, 4
		f.setType(strings.Repeat("x", replica.MaxTypeNameBytes), func(*replica.BucketType) {})
		for _, c := range []struct {
			field, format string
			limit         int
			unit          string // is repeated to fill in the format; if it is empty, the number is filled in
		}{
			{"key", `update{key{bucket_type:"set" bucket:"b" key:%q} changes{add:"a"}}`, 3, "x"},
			{"bucket", `update{key{bucket_type:"set" bucket:%q key:"k"} changes{add:"a"}}`, 3, "x"},
			{"bucket_type", requestFor("get", "%s", ""), replica.MaxTypeNameBytes, "x"},
			{"r", requestFor("get", "", "r{number:%s}"), 1 << 16, ""},
			{"value", requestFor("put", "", "value:%q"), 5, "x"},
			{"metadata", requestFor("put", "", "content_type:%q"), 9, "x"},
			{"metadata", requestFor("put", "", `content_type:"c" metadata[{key:"a" value:"b"},{key:"c" value:%q}]`), 5, "x"},
			{"request_id", requestFor("put", "", "request_id:%q"), 16, "x"},
			{"return", requestFor("put", "", "return:%s"), 2, ""},
			{"delivery", requestFor("put", "", "options{delivery:%s}"), 3, ""},
			{"ttl", requestFor("put", "", "ttl{seconds:%s}"), int(replica.TTLMax.Seconds()), ""},
			{"expiry_unix_ms", requestFor("put", "", "expiry_unix_ms:%s"), 253402300799999, ""},
			{"changes", requestFor("update", "set", "%s"), 4, `changes{add:"a"}`},
			{"changes", requestFor("update", "set", "changes{add:%q}"), 3, "x"},
			{"changes", requestFor("update", "register", "changes{assign:%q}"), 5, "x"},
			{"changes", requestFor("update", "counter", "changes{increment:-%s}"), crdt.DeltaMax, ""},
			{"fields", requestFor("update", "map", `changes{fields{kind:DATA_KIND_SET name:%q} add:"a"}`), 3, "x"},
			{"fields", requestFor("fetch", "map", "%s"), fieldsMax, `fields{kind:DATA_KIND_MAP name:"m"}`},
			{"limit", requestFor("fetch", "set", "limit:%s"), fetchMax, ""},
		} {
			with := func(n int) string {
				if c.unit == "" {
					return fmt.Sprintf(c.format, fmt.Sprint(n))
				}
				return fmt.Sprintf(c.format, strings.Repeat(c.unit, n))
			}
			equal(t, with(c.limit), f.ask(with(c.limit)).GetError(), nil)
			f.wantInvalid(c.field, with(c.limit+1))
		}
	})
}

// A put may exceed key_bytes_max only if a read finds that the key has a value.
func TestPutOfALongKey(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.state.Settings.KeyBytesMax = 3
		for field, r := range map[string]string{"key": `put{key{bucket:"b" key:"long"}}`, "bucket": `put{key{bucket:"long" key:"k"}}`} {
			f.result.Object = causal.Object{}
			equal(t, "the field of the refusal", f.ask(r).GetError().GetField(), field)
			equal(t, "the calls", len(f.calls), 1)
			f.result.Object = objectOf(causal.Sibling{})
			equal(t, "the error of a stored key", f.ask(r).GetError(), nil)
		}
		f.result.Object = causal.Object{}
		equal(t, "the error at the limit", f.ask(`put{key{bucket:"bbb" key:"kkk"}}`).GetError(), nil)
	})
}

// Only a strict key takes a context as a condition.
func TestContextAsCondition(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for _, isStrict := range []bool{false, true} {
			f.setType("t", func(b *replica.BucketType) { b.Linearizable = isStrict })
			key := plainKey
			key.Type = "t"
			for _, kind := range []string{"put", "delete"} {
				f.ask(requestFor(kind, "t", f.sealed(key, storedContext)))
				equal(t, kind+" with a context", f.calls[0].(replica.Write).IfMatch, isStrict)
				f.ask(requestFor(kind, "t", ""))
				w := f.calls[0].(replica.Write)
				equal(t, kind+" without a context", w.HasCondition(), false)
			}
		}
	})
}

// wantInvalid checks that each request is refused for the given field, before it reaches the backend.
func (f *fixture) wantInvalid(field string, requests ...string) {
	f.t.Helper()
	for _, r := range requests {
		if e := f.ask(r).GetError(); codes.Code(e.GetCode()) != codes.InvalidArgument || e.Field != field || len(f.calls) > 0 {
			f.t.Errorf("%s: got %v after %d calls, want a refusal for %s", r, e, len(f.calls), field)
		}
	}
}

// An invalid request has no effect, and its error names the field that is wrong.
func TestInvalidRequests(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for kind, wrongType := range map[string]string{"get": "set", "put": "set", "delete": "set", "update": "", "fetch": ""} {
			f.wantInvalid("key", kind+"{}", kind+`{key{bucket:"b"}}`, requestFor(kind, wrongType, ""))
			f.wantInvalid("bucket", kind+`{key{key:"k"}}`)
		}
		f.unheardOf = setType
		f.wantInvalid("key", requestFor("put", setType.Name, ""))
		for fields, field := range map[string]string{"r{symbol:0}": "r", "pr{symbol:9}": "pr", "timeout{}": "timeout", "timeout{seconds:1 nanos:-1}": "timeout"} {
			f.wantInvalid(field, requestFor("get", "", fields), requestFor("fetch", "set", fields))
		}
		for fields, field := range map[string]string{
			"options{w{symbol:9}}": "w", "options{pw{symbol:9}}": "pw", "options{dw{symbol:9}}": "dw",
			"options{timeout{seconds:-1}}": "timeout", "options{delivery:-1}": "delivery",
			"options{sloppy:true delivery:DELIVERY_EXACTLY_ONCE}": "sloppy",
			`request_id:"short"`: "request_id", fmt.Sprintf("request_id:%q", make([]byte, 16)): "request_id",
		} {
			f.wantInvalid(field, requestFor("put", "", fields), requestFor("delete", "", fields), requestFor("update", "set", `changes{add:"a"}`+fields))
		}
		for fields, field := range map[string]string{
			"if_absent:true if_match:true": "if_absent", "return:-1": "return", `metadata{value:"v"}`: "metadata",
			"ttl{seconds:-1}": "ttl", "expiry_unix_ms:-1": "expiry_unix_ms", "expiry_unix_ms:1 ttl{seconds:1}": "expiry_unix_ms",
		} {
			f.wantInvalid(field, requestFor("put", "", fields))
		}
		foreign := f.sealed(replica.Key{Type: "default", Bucket: "b", Key: "other"}, clientContext)
		f.wantInvalid("context", requestFor("put", "", foreign), requestFor("delete", "", foreign), requestFor("update", "set", `changes{add:"a"`+foreign+`}`),
			requestFor("delete", "", exactlyOnce), requestFor("update", "set", exactlyOnce+`changes{remove:"a"}`))
		f.wantInvalid("changes", requestFor("update", "set", ""), requestFor("update", "set", "changes{}"), requestFor("update", "set", "changes{clear:false}"),
			requestFor("update", "set", `changes{add:"a"} changes{clear:true}`), requestFor("update", "set", `changes{clear:true} changes{add:"a"}`))
		for _, path := range []string{`fields{kind:DATA_KIND_SET}`, `fields{kind:DATA_KIND_HYPER_LOG_LOG name:"f"}`, `fields{kind:258 name:"f"}`, setField + setField} {
			f.wantInvalid("fields", requestFor("fetch", "map", path), requestFor("update", "map", `changes{add:"a" `+path+`}`), requestFor("update", "map", `changes{clear:true `+path+`}`))
		}
		f.setType("counter", func(b *replica.BucketType) { b.DefaultTTL = time.Hour })
		f.wantInvalid("options", requestFor("update", "counter", exactlyOnce+"changes{increment:1}"), requestFor("update", "set", exactlyOnce+"changes{clear:true}"),
			requestFor("update", "map", exactlyOnce+`changes{increment:1 fields{kind:DATA_KIND_COUNTER name:"f"}}`))
		f.wantInvalid("cursor", requestFor("fetch", "set", `cursor:"other"`), requestFor("update", "set", `changes{clear:true} cursor:"other"`))
		f.wantInvalid("element", requestFor("fetch", "map", `element:"a"`))
	})
}
