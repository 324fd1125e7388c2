//go:build nightly

package backups

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/testing/proctest"
)

// bucketType says how the keys of a bucket type are written and read.
type bucketType struct {
	name string
	// flags are those of "ringctl bucket-type create". They are empty if the cluster creates the type.
	flags string
	keys  int // in each bucket
	// write changes the model, and then the cluster. It returns the keys that it has tried to write.
	write func(h *history, at proctest.Endpoints, b typedBucket) ([]key, error)
	read  func(at proctest.Endpoints, b typedBucket, into dataset) error
}

var (
	// The types have the default quorums. At most one owner is down, so a backup has to hold every acknowledged write.
	linkedType  = bucketType{"linked", "--sloppy", 12, writeSiblings, readValues}
	bucketTypes = []bucketType{
		linkedType,
		{"default", "", 24, writeSiblings, readValues},
		{"feed", "--feed", 12, writeSiblings, readValues},
		{"newest", "--last-write-wins", 12, writeValue, readValues},
		{"everywhere", "--n all", 8, writeValue, readValues},
		{"owners", "--no-sloppy", 8, writeSiblings, readValues},
		{"strict", "--strict", 24, writeStrict, readValues},
		{"counter", "--data counter", 4, writeDataType, readDataTypes},
		{"set", "--data set", 4, writeDataType, readDataTypes},
		{"map", "--data map", 4, writeDataType, readDataTypes},
		{"register", "--data register", 3, writeDataType, readDataTypes},
		{"flag", "--data flag", 3, writeDataType, readDataTypes},
		{"hll", "--data hll", 3, writeDataType, readDataTypes},
		{"redis", "", 40, writeRedis, readRedis},
	}
	bucketNames = []string{"0", "1"}
	// remoteBucket is written only at the other site.
	remoteBucket = typedBucket{linkedType, "remote"}
)

// typedBucket is a bucket with its type.
type typedBucket struct {
	bucketType
	bucket string
}

func (b typedBucket) path(rest string) string {
	return "types/" + b.name + "/buckets/" + b.bucket + "/" + rest
}

// key returns the name of a key, which a separator moves to another partition.
func (b typedBucket) key(n int) key { return key{b.name, b.bucket, fmt.Sprintf("c%d/k%d", n/2, n)} }

// drawPut adds a value to the model, and returns the item that puts it.
func (h *history) drawPut(k key) object {
	value := h.newValue()
	item := object{"key": k.name, "value": value + padding(pick(h, 0, 0, 0, 5000)), "content_type": "text/x-" + value, "metadata": object{"of": value}}
	e := element{value: "text/x-" + value + " " + value, expiry: h.drawExpiry()}
	if e.expiry != 0 {
		item["expiry"] = time.UnixMilli(e.expiry).UTC()
	}
	h.model.edit(k)[item["value"].(string)] = e
	return item
}

func padding(bytes int) string { return strings.Repeat(".", bytes) }

// drawReplacement replaces or deletes a key of the model. It returns "put" or "delete", and the item that does so.
func (h *history) drawReplacement(k key) (verb string, item object) {
	clear(h.model.edit(k))
	if h.oneIn(4) {
		return "delete", object{"key": k.name}
	}
	return "put", h.drawPut(k)
}

func writeValue(h *history, at proctest.Endpoints, b typedBucket) ([]key, error) {
	k := b.key(h.random.IntN(b.keys))
	verb, item := h.drawReplacement(k)
	return []key{k}, callHTTP(at, b.path("batch/"+verb), object{"items": []object{item}}, nil)
}

func writeSiblings(h *history, at proctest.Endpoints, b typedBucket) ([]key, error) {
	if !h.oneIn(3) {
		return writeValue(h, at, b)
	}
	k := b.key(h.random.IntN(b.keys))
	item := h.drawPut(k)
	item["context"] = ""
	return []key{k}, callHTTP(at, b.path("batch/put"), object{"items": []object{item}}, nil)
}

func writeStrict(h *history, at proctest.Endpoints, b typedBucket) (keys []key, _ error) {
	if !h.oneIn(3) {
		return writeValue(h, at, b)
	}
	var operations []object
	for _, n := range h.random.Perm(b.keys)[:3] {
		verb, item := h.drawReplacement(b.key(n))
		operations = append(operations, object{verb: item})
		keys = append(keys, b.key(n))
	}
	return keys, callHTTP(at, "transactions", object{"type": b.name, "bucket": b.bucket, "operations": operations}, nil)
}

func readValues(at proctest.Endpoints, b typedBucket, into dataset) error {
	var items []object
	for n := range b.keys {
		items = append(items, object{"key": b.key(n).name})
	}
	var answer struct {
		Results []struct {
			Siblings []struct {
				Value       string
				ContentType string `json:"content_type"`
				Metadata    map[string]string
				Expiry      time.Time
				Deleted     bool
			}
		}
	}
	if err := callHTTP(at, b.path("batch/get"), object{"items": items}, &answer); err != nil {
		return err
	}
	for n, result := range answer.Results {
		c := make(content)
		for _, s := range result.Siblings {
			if !s.Deleted {
				c[s.Value] = element{value: s.ContentType + " " + s.Metadata["of"], expiry: max(0, s.Expiry.UnixMilli())}
			}
		}
		into[b.key(n)] = c
	}
	return nil
}

func writeDataType(h *history, at proctest.Endpoints, b typedBucket) ([]key, error) {
	k := b.key(h.random.IntN(b.keys))
	c := h.model.edit(k)
	var changes []object
	switch {
	case h.oneIn(5):
		clear(c)
		changes = []object{{"clear": true}}
	case b.name == "map":
		for _, kind := range []string{"set", pick(h, "counter", "register", "flag")} {
			change := h.drawChange(c, kind, kind)
			change["fields"] = []object{{"kind": kind, "name": kind}}
			changes = append(changes, change)
		}
	default:
		changes = []object{h.drawChange(c, b.name, "")}
	}
	return []key{k}, callHTTP(at, b.path("datatypes/"+k.name), object{"changes": changes}, nil)
}

// drawChange changes an object of the model, or a field of a map, and returns that change.
func (h *history) drawChange(c content, kind, field string) object {
	count, _ := strconv.Atoi(c[field].value) // 0 without a value
	switch kind {
	case "counter":
		by := 1 + h.random.IntN(1000)
		c[field] = element{value: fmt.Sprint(count + by)}
		return object{"increment": by}
	case "hll": // the estimate of these few elements is exact
		c[field] = element{value: fmt.Sprint(count + 1)}
		return object{"observe": c[field].value}
	case "register":
		c[field] = element{value: h.newValue()}
		return object{"assign": c[field].value}
	case "flag":
		c[field] = element{value: "true"}
		return object{"enable": true}
	}
	name := pick(h, "a", "b", "c", "d")
	if h.oneIn(3) {
		delete(c, field+name)
		return object{"remove": name}
	}
	c[field+name] = element{}
	return object{"add": name}
}

// entry is a part of an object of a data type.
type entry struct {
	Fields               []struct{ Name string }
	Element, Register    string
	Counter, Cardinality int
	Flag                 bool
}

// addTo leaves out a count of 0 and a disabled flag, which are what clearing leaves.
func (e entry) addTo(c content) {
	var field string
	for _, f := range e.Fields {
		field += f.Name
	}
	switch {
	case e.Element != "":
		c[field+e.Element] = element{}
	case e.Register != "":
		c[field] = element{value: e.Register}
	case e.Flag:
		c[field] = element{value: "true"}
	case e.Counter+e.Cardinality != 0:
		c[field] = element{value: fmt.Sprint(e.Counter + e.Cardinality)}
	}
}

func readDataTypes(at proctest.Endpoints, b typedBucket, into dataset) error {
	for n := range b.keys {
		k := b.key(n)
		var answer struct{ Entries []entry }
		if err := callHTTP(at, b.path("datatypes/"+k.name), nil, &answer); err != nil && !errors.Is(err, errNotFound) {
			return err
		}
		into[k] = make(content)
		for _, e := range answer.Entries {
			e.addTo(into[k])
		}
	}
	return nil
}
