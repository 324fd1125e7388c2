package http

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

// This file translates the options of a bucket type between JSON and the protocol.

// bucketType is the JSON form of a bucket type's options, which are named like ringctl's flags. A
// request changes only the options that it includes.
type bucketType struct {
	Name *string `json:"name,omitempty" doc:"The name in the path."`

	Data      *string       `json:"data,omitempty" doc:"value, counter, set, gset, map, register, flag or hll. It never changes."`
	Strict    *bool         `json:"strict,omitempty" doc:"A majority of the owners agrees on each key. It never changes."`
	Separator *string       `json:"separator,omitempty" doc:"Keys that agree up to this text are kept together, in order. It never changes."`
	N         *textOrNumber `json:"n,omitempty" doc:"How many owners keep each key: a number, or all for every member. No request changes it."`
	Precision *uint32       `json:"precision,omitempty" doc:"That of an hll, from 4 to 16. It never changes."`

	R  *textOrNumber `json:"r,omitempty" doc:"How many owners a read hears: a number, one, quorum or all."`
	PR *textOrNumber `json:"pr,omitempty" doc:"How many of them must be owners, not fallbacks: the same, or none."`
	W  *textOrNumber `json:"w,omitempty" doc:"How many owners acknowledge a write: a number, one, quorum or all."`
	PW *textOrNumber `json:"pw,omitempty" doc:"How many of them must be owners, not fallbacks: the same, or none."`
	DW *textOrNumber `json:"dw,omitempty" doc:"How many of them have it on disk: the same, or none."`

	Sloppy         *bool   `json:"sloppy,omitempty" doc:"Fallbacks may stand in for owners that are away."`
	RequestTimeout *string `json:"request_timeout,omitempty" doc:"The timeout of requests that set none, such as 5s."`
	RepairBlocking *bool   `json:"repair_blocking,omitempty" doc:"Reads wait until w owners have what they answer."`
	LastWriteWins  *bool   `json:"last_write_wins,omitempty" doc:"Reads answer only the newest of several siblings."`
	DisableWins    *bool   `json:"disable_wins,omitempty" doc:"A flag that is enabled and disabled at the same time is disabled."`
	TTL            *string `json:"ttl,omitempty" doc:"How long values last whose put sets no expiry, such as 30m. 0s is for ever."`
	RequestRate    *uint32 `json:"request_rate,omitempty" doc:"How many requests per second each member takes for the type's keys. 0 is no limit."`
	Feed           *bool   `json:"feed,omitempty" doc:"The type keeps a change feed. Switching it off ends the positions of its readers."`
	FeedRetention  *string `json:"feed_retention,omitempty" doc:"How far the feed's readers may be behind, 24h by default. It switches the feed on."`

	Indexes       []string `json:"indexes,omitzero" doc:"Fields of JSON values, such as address.zip, or meta:NAME. A compound index has up to four, with commas between them. A change adds them to those that the type has."`
	RemoveIndexes []string `json:"remove_indexes,omitempty" doc:"Only in a change: indexes that the type has, and is to lose."`
	Ordered       *bool    `json:"ordered,omitempty" doc:"Each member keeps an index of the keys, which makes ranges cheaper."`

	BytesMax *uint64 `json:"bytes_max,omitempty" doc:"The storage quota: writes are refused once the type's keys and values have this many bytes. 0 is no limit."`

	Shared        *bool `json:"shared,omitempty" doc:"The type has or had a link to another site. No request sets it."`
	HomeElsewhere *bool `json:"home_elsewhere,omitempty" doc:"Its strict keys are written at another site. No request sets it."`
	ReadOnly      *bool `json:"read_only,omitempty" doc:"This site refuses its clients' writes. No request sets it."`
}

// dataKinds lists the names of the data types, indexed by ringdv1.DataKind.
var dataKinds = []string{"value", "counter", "set", "gset", "map", "register", "flag", "hll"}

// typeChange is the body of a request that changes a bucket type.
type typeChange struct {
	bucketType
	OnlyIf *bucketType `json:"only_if,omitempty"`
}

// decodeType decodes the request body into a bucketType or a typeChange, whose options are given.
func (x *requestState) decodeType(into any, given *bucketType) error {
	body := x.body
	if err := x.decodeBody(into); err != nil {
		return err
	}
	if err := checkNoNull("", body); err != nil {
		return err
	}
	if given.Name != nil && *given.Name != x.names.bucketType {
		return wrongValue("name", *given.Name, errUse("the name in the path, or leave it out"))
	}
	return nil
}

// checkNoNull refuses a null in a JSON object, or in the objects within it. In a merge patch, null
// would mean "reset to the default", and in a condition it would match everything.
func checkNoNull(path string, object []byte) error {
	for name, value := range fieldsIn(object) {
		if value == "null" {
			return replica.Invalid(path+name, "is null: give a value, or leave the option out")
		}
		if err := checkNoNull(path+name+".", []byte(value)); err != nil {
			return err
		}
	}
	return nil
}

// condition returns the condition that a bucket type has these options.
func (t *bucketType) condition() (request.TypeCondition, error) {
	if t.RemoveIndexes != nil {
		return nil, replica.Invalid("only_if.remove_indexes", "is no option of a bucket type: leave it out")
	}
	if reflect.ValueOf(*t).IsZero() || (t.Indexes != nil && len(t.Indexes) == 0) {
		return nil, replica.Invalid("only_if",
			"is empty, or has an empty list of indexes: name what the type must have, or leave it out")
	}
	m, err := t.message("")
	if err != nil {
		return nil, err
	}
	// optionsOf makes counts and durations canonical. The other options are compared only if they are given.
	wanted, canonical := *t, optionsOf(m)
	wanted.N = canonical.N
	wanted.R, wanted.PR = canonical.R, canonical.PR
	wanted.W, wanted.PW, wanted.DW = canonical.W, canonical.PW, canonical.DW
	wanted.TTL = canonical.TTL
	wanted.RequestTimeout = canonical.RequestTimeout
	wanted.FeedRetention = canonical.FeedRetention
	return func(current *ringdv1.BucketType) error {
		differences := descriptionOf(current).differences(wanted)
		if differences == nil {
			return nil
		}
		return replica.Errorf(replica.KindPrecondition,
			"bucket type %q was not changed, because only_if does not hold: %s", current.Name, mismatchText(differences))
	}, nil
}

// message converts the options to their protobuf form. The caller has to handle RemoveIndexes, and
// to choose a retention if the request enables the change feed without giving one.
func (t *bucketType) message(name string) (*ringdv1.BucketType, error) {
	var err error
	m := &ringdv1.BucketType{
		Name:           name,
		Data:           parseOption(&err, "data", t.Data, parseDataKind),
		Strict:         orZero(t.Strict),
		Separator:      orZero(t.Separator),
		N:              parseOption(&err, "n", t.N, parseN),
		Everywhere:     orZero(t.N) == "all",
		Precision:      orZero(t.Precision),
		R:              parseOption(&err, "r", t.R, parseCount),
		Pr:             parseOption(&err, "pr", t.PR, parseCount),
		W:              parseOption(&err, "w", t.W, parseCount),
		Pw:             parseOption(&err, "pw", t.PW, parseCount),
		Dw:             parseOption(&err, "dw", t.DW, parseCount),
		Sloppy:         t.Sloppy,
		RepairBlocking: t.RepairBlocking,
		LastWriteWins:  t.LastWriteWins,
		DisableWins:    t.DisableWins,
		Timeout:        parseOption(&err, "request_timeout", t.RequestTimeout, parsePositive),
		DefaultTtl:     parseOption(&err, "ttl", t.TTL, parseDuration),
		FeedRetention:  parseOption(&err, "feed_retention", t.FeedRetention, parsePositive),
		RequestRate:    t.RequestRate,
		Ordered:        t.Ordered,
		BytesMax:       t.BytesMax,
		Indexes:        t.Indexes,
	}
	if t.Feed != nil && !*t.Feed {
		if t.FeedRetention != nil {
			return nil, replica.Invalid("feed_retention",
				"can't be combined with feed=false, because a retention switches the feed on: leave one of them out")
		}
		m.FeedRetention = new(durationpb.Duration)
	}
	return m, err
}

// parseOption parses an optional value. If that fails, it stores the error in *first, unless *first
// already holds an earlier error.
func parseOption[S ~string, T any](first *error, name string, given *S, parse func(string) (T, error)) (parsed T) {
	if given == nil {
		return parsed
	}
	parsed, err := parse(string(*given))
	if err != nil {
		*first = cmp.Or(*first, wrongValue(name, string(*given), err))
	}
	return parsed
}

func orZero[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}

func parseDataKind(v string) (ringdv1.DataKind, error) {
	if i := slices.Index(dataKinds, v); i >= 0 {
		return ringdv1.DataKind(i), nil
	}
	return 0, errUse("one of " + strings.Join(dataKinds, ", "))
}

// parseN parses the replication factor n. It returns 0 for "all".
func parseN(v string) (uint32, error) {
	n, _ := parseUint32(v)
	if n == 0 && v != "all" {
		return 0, errUse("a number from 1, or all")
	}
	return n, nil
}

func parsePositive(v string) (*durationpb.Duration, error) {
	d, err := parseDuration(v)
	if err == nil && d.AsDuration() <= 0 {
		return nil, errUse("a time above 0")
	}
	return d, err
}

// descriptionOf returns the JSON description of an existing bucket type.
func descriptionOf(m *ringdv1.BucketType) bucketType {
	t := optionsOf(m)
	t.Ordered = new(m.GetOrdered())
	t.BytesMax = new(m.GetBytesMax())
	t.Shared = &m.Shared
	t.HomeElsewhere = &m.HomeElsewhere
	t.ReadOnly = &m.ReadOnly
	return t
}

// optionsOf returns the options that m sets, each in the canonical form that responses use. Name,
// Data, Strict, Separator and Indexes are always set.
func optionsOf(m *ringdv1.BucketType) bucketType {
	t := bucketType{
		Name:           &m.Name,
		Data:           &dataKinds[m.Data],
		Strict:         &m.Strict,
		Separator:      &m.Separator,
		Precision:      unlessZero(m.Precision),
		R:              countText(m.R),
		PR:             countText(m.Pr),
		W:              countText(m.W),
		PW:             countText(m.Pw),
		DW:             countText(m.Dw),
		Sloppy:         m.Sloppy,
		RepairBlocking: m.RepairBlocking,
		LastWriteWins:  m.LastWriteWins,
		DisableWins:    m.DisableWins,
		RequestTimeout: durationText(m.Timeout),
		TTL:            durationText(m.DefaultTtl),
		RequestRate:    m.RequestRate,
		Ordered:        m.Ordered,
		BytesMax:       m.BytesMax,
		Indexes:        append([]string{}, m.Indexes...),
	}
	t.N = unlessZero(textOrNumber(decimal(uint64(m.N))))
	if m.Everywhere {
		t.N = new(textOrNumber("all"))
	}
	if m.FeedRetention != nil {
		t.Feed = new(m.FeedRetention.AsDuration() != 0)
		if *t.Feed {
			t.FeedRetention = durationText(m.FeedRetention)
		}
	}
	return t
}

func unlessZero[T comparable](value T) *T {
	if value == *new(T) {
		return nil
	}
	return &value
}

func countText(c *ringdv1.Count) *textOrNumber {
	switch {
	case c == nil:
		return nil
	case c.GetSymbol() != ringdv1.Count_SYMBOL_UNSPECIFIED:
		return new(textOrNumber(strings.ToLower(c.GetSymbol().String())))
	case c.GetNumber() == 0:
		return new(textOrNumber("none"))
	}
	return new(textOrNumber(strconv.Itoa(int(c.GetNumber()))))
}

func durationText(d *durationpb.Duration) *string {
	if d == nil {
		return nil
	}
	return new(d.AsDuration().String())
}

// optionMismatch is an option whose value in a request differs from the bucket type's. The values are
// in JSON.
type optionMismatch struct{ option, has, wanted string }

func mismatchText(differences []optionMismatch) string {
	var texts []string
	for _, d := range differences {
		texts = append(texts, fmt.Sprintf("%s is %s, not %s", d.option, d.has, d.wanted))
	}
	return strings.Join(texts, "; ")
}

// differences returns the options that are set in the argument and have a different value in t. It
// ignores indexes that only t has.
func (t bucketType) differences(wanted bucketType) (all []optionMismatch) {
	if !slices.ContainsFunc(wanted.Indexes, func(name string) bool { return !slices.Contains(t.Indexes, name) }) {
		wanted.Indexes = nil
	}
	present, asked := fieldsIn(appendJSON(nil, t)), fieldsIn(appendJSON(nil, wanted))
	for _, option := range slices.Sorted(maps.Keys(asked)) {
		if present[option] != asked[option] {
			all = append(all, optionMismatch{option, cmp.Or(present[option], "not set"), asked[option]})
		}
	}
	return all
}

// fieldsIn returns the fields of a valid JSON object, each as its text. Other JSON values have none.
func fieldsIn(object []byte) map[string]string {
	var raw map[string]json.RawMessage
	_ = json.Unmarshal(object, &raw)
	fields := make(map[string]string, len(raw))
	for name, value := range raw {
		fields[name] = string(value)
	}
	return fields
}
