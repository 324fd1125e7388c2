package replica

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringd/ringd/replica/crdt"
)

// DefaultBucketType is the name of the type that every cluster has.
const DefaultBucketType = "default"

// Count says how many replicas a request waits for. It is a number, or one of the symbolic counts,
// whose number follows from the bucket type's n.
type Count int

// The symbolic counts.
const (
	Unset  Count = 0  // use the bucket type's default
	Quorum Count = -1 // n/2+1
	All    Count = -2
	None   Count = -3 // no replica; for pr, pw and dw only
)

// Resolve returns the number of replicas that c asks for out of n.
func (c Count) Resolve(n int) int {
	switch c {
	case Quorum:
		return n/2 + 1
	case All:
		return n
	case None:
		return 0
	}
	return int(c)
}

// String returns the number, or the symbolic name as ParseCount reads it.
func (c Count) String() string {
	switch c {
	case Unset:
		return "default"
	case Quorum:
		return "quorum"
	case All:
		return "all"
	case None:
		return "none"
	}
	return fmt.Sprint(int(c))
}

// ParseCount parses a non-negative number, or one of "default", "one", "quorum", "all" and "none".
func ParseCount(s string) (Count, error) {
	switch strings.ToLower(s) {
	case "default", "":
		return Unset, nil
	case "one":
		return 1, nil
	case "quorum":
		return Quorum, nil
	case "all":
		return All, nil
	case "none", "0":
		return None, nil
	}
	var n int
	if _, err := fmt.Sscanf(s, "%d", &n); err != nil || n < 0 || fmt.Sprint(n) != s {
		return 0, fmt.Errorf("%q is not a replica count: use a number, one, quorum, all or none", s)
	}
	return Count(n), nil
}

// BucketType holds the properties that all buckets of one type share.
type BucketType struct {
	Name string `json:"name"`
	// N is how many owners hold each key. If it equals the cluster's number of replicas, it grows
	// when that number is raised. Otherwise it never changes.
	N int `json:"n"`
	// Everywhere is true if the type has n=all. N is then the number of replicas that the cluster
	// keeps. Besides these owners, all other members that store data hold copies. Copies count toward
	// no quorum, but they answer reads at r=1 by themselves.
	Everywhere bool `json:"everywhere,omitempty"`
	// R, W, PR, PW and DW are the defaults for requests that don't set them.
	R  Count `json:"r"`
	W  Count `json:"w"`
	PR Count `json:"pr"`
	PW Count `json:"pw"`
	DW Count `json:"dw"`
	// NoSloppy disables sloppy quorums. It is stored as "strict", but Linearizable is the field that makes
	// a bucket type strict.
	NoSloppy bool `json:"strict"`
	// Time is the default timeout of requests.
	Time time.Duration `json:"timeout"`
	// Linearizable makes this a strict bucket type: a majority of the owners agrees on every state
	// of a key. It never changes, and is stored only if it is set.
	Linearizable bool `json:"linearizable,omitempty"`
	// RepairBlocking makes a read wait until read repair has stored its result on W owners.
	RepairBlocking bool `json:"repair_blocking"`
	// LastWriteWins makes reads return only the newest sibling by hybrid logical clock.
	LastWriteWins bool `json:"last_write_wins"`
	// Data is the data type of the type's objects. It never changes.
	Data DataType `json:"data,omitzero"`
	// DefaultTTL is how long a value lives if its put names no expiry. 0 is forever. The field is
	// stored only if it is set. So an older release, which does not know the field, can still read
	// the types that don't use it.
	DefaultTTL time.Duration `json:"default_ttl,omitempty"`
	// RequestRate is how many requests for the type's keys each member accepts from clients per
	// second. 0 is no limit. Like DefaultTTL, it is stored only if it is set.
	RequestRate int `json:"request_rate,omitempty"`
	// Feed is the type's change feed. It is stored only if the type has or had one.
	Feed Feed `json:"feed,omitzero"`
	// Separator groups the keys into collections: keys that share the prefix before its first
	// occurrence are stored in the same partition. It never changes, and is stored only if it is set.
	Separator string `json:"separator,omitempty"`
	// Indexes lists the type's secondary indexes. The field is stored only if it is not empty.
	Indexes Indexes `json:"indexes,omitempty"`
	// Ordered makes each member keep an index of the type's keys, which makes ranges cheaper. It is
	// stored only if it is set.
	Ordered bool `json:"ordered,omitempty"`
	// Quotas lists the storage quotas of the type and of its buckets. It is stored only if it is not empty.
	Quotas Quotas `json:"quotas,omitempty"`
	// Sharing describes the type's replication to other sites. It is set, and stored, once the type is
	// first linked to one.
	Sharing Sharing `json:"sharing,omitzero"`
}

// DataType describes the CRDT that the objects of a bucket type hold.
type DataType struct {
	Kind crdt.Kind `json:"kind"`
	// Precision is the precision of a HyperLogLog, from crdt.PrecisionMin to crdt.PrecisionMax. It is 0
	// for other kinds.
	Precision int `json:"precision,omitempty"`
	// DisableWins says that if a flag is enabled and disabled concurrently, it is disabled.
	DisableWins bool `json:"disable_wins,omitempty"`
}

// Object returns the client-visible key of k. A CRDT is stored as several parts, which all share
// this key and are therefore in the same partition.
func (t BucketType) Object(k Key) string {
	if t.Data.Kind == crdt.None {
		return k.Key
	}
	if object, _, err := crdt.CutObject(k.Key); err == nil {
		return object
	}
	return k.Key
}

// Removal returns the kind of change with which the CRDT part k is deleted. For a counter it is
// crdt.Increment, because the tombstone must record the count that it removes.
func (d DataType) Removal(k Key) crdt.Change {
	if d.Kind == crdt.None {
		return crdt.Put
	}
	_, name, err := crdt.CutObject(k.Key)
	if err != nil {
		return crdt.Put
	}
	if part, err := crdt.ParsePart(name); err != nil || part.Member != nil || part.Kind(d.Kind) != crdt.Counter {
		return crdt.Put
	}
	return crdt.Increment
}

// TTLMax bounds how far ahead a value may expire. A longer time is probably a mistake in the unit.
const TTLMax = 100 * 365 * 24 * time.Hour

// RequestRateMax bounds BucketType.RequestRate. It is more than any member can answer, and fits into an int32.
const RequestRateMax = 1_000_000_000

// DefaultTimeout is the timeout of requests that don't specify one. It is longer than the time
// needed to detect a failed member.
const DefaultTimeout = 5 * time.Second

// NewBucketType returns a type with the defaults: r, w and dw are a quorum, pr and pw are none,
// requests are sloppy, and the timeout is DefaultTimeout.
func NewBucketType(name string, n int) BucketType {
	return BucketType{Name: name, N: n, R: Quorum, W: Quorum, PR: None, PW: None, DW: Quorum, Time: DefaultTimeout}
}

// NewBucketTypeEverywhere returns a type with n=all for a cluster that keeps the given number of
// replicas. It has the defaults of NewBucketType. So a member reads its own copy only if r is set to one.
func NewBucketTypeEverywhere(name string, replicas int) BucketType {
	t := NewBucketType(name, replicas)
	t.Everywhere = true
	return t
}

// NewStrictBucketType returns a strict bucket type with the default timeout.
func NewStrictBucketType(name string, n int) BucketType {
	t := NewBucketType(name, n)
	t.Linearizable = true
	t.SetSloppy(false)
	return t
}

// Sloppy reports whether requests use a sloppy quorum by default, in which fallbacks count toward R
// and W.
func (t BucketType) Sloppy() bool { return !t.NoSloppy }

// SetSloppy sets whether requests use a sloppy quorum by default.
func (t *BucketType) SetSloppy(sloppy bool) { t.NoSloppy = !sloppy }

// Holders returns the type's n as users write it: a number, or "all".
func (t BucketType) Holders() string {
	if t.Everywhere {
		return "all"
	}
	return fmt.Sprint(t.N)
}

// MaxTypeNameBytes bounds the name of a bucket type, which is part of every stored key.
const MaxTypeNameBytes = 64

// separatorBytesMax bounds BucketType.Separator.
const separatorBytesMax = 8

// Validate checks t for a cluster with the given number of replicas. The error is of KindInvalid
// and names the field.
func (t BucketType) Validate(replicas int) error {
	if t.Name == "" || len(t.Name) > MaxTypeNameBytes {
		return Invalid("name", "a bucket type's name must have 1 to %d bytes, not %d", MaxTypeNameBytes, len(t.Name))
	}
	for _, c := range []byte(t.Name) {
		if !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.", rune(c)) {
			return Invalid("name", "a bucket type's name is made of letters, digits, '-', '_' and '.', not %q", t.Name)
		}
	}
	if t.N < 1 || t.N > replicas {
		return Invalid("n", "n is %d, and the cluster keeps %d replicas: use 1 to %d", t.N, replicas, replicas)
	}
	if t.Everywhere && t.N != replicas {
		return Invalid("n", "the type has %d owners, but n=all needs as many as the cluster has replicas, %d",
			t.N, replicas)
	}
	if t.Time <= 0 {
		return Invalid("timeout", "the timeout is %v: it has to be above 0", t.Time)
	}
	if t.DefaultTTL < 0 || t.DefaultTTL > TTLMax {
		return Invalid("default_ttl", "%v is out of range: use 0 (no expiry) to %v", t.DefaultTTL, TTLMax)
	}
	if t.RequestRate < 0 || t.RequestRate > RequestRateMax {
		return Invalid("request_rate", "%d is out of range: use 0, which is no limit, or a rate of up to %d requests per second",
			t.RequestRate, RequestRateMax)
	}
	if len(t.Separator) > separatorBytesMax || !utf8.ValidString(t.Separator) {
		return Invalid("separator", "%.20q is invalid: use UTF-8 text of up to %d bytes, such as /",
			t.Separator, separatorBytesMax)
	}
	if err := t.Data.validate(t.LastWriteWins); err != nil {
		return err
	}
	if err := cmp.Or(t.Feed.validate(), t.validateIndexes(), t.Quotas.validate(), t.validateSharing()); err != nil {
		return err
	}
	if t.Linearizable {
		if err := t.validateStrict(); err != nil {
			return err
		}
	}
	_, err := Resolve(t, Options{})
	return err
}

// validateStrict returns an error if a strict bucket type has a property that would have no effect.
func (t BucketType) validateStrict() error {
	for _, p := range []struct {
		field string
		isSet bool
	}{
		{"r", t.R != Quorum},
		{"w", t.W != Quorum},
		{"dw", t.DW != Quorum},
		{"pr", t.PR != None && t.PR != Quorum},
		{"pw", t.PW != None && t.PW != Quorum},
		{"sloppy", t.Sloppy()},
		{"repair_blocking", t.RepairBlocking},
	} {
		if p.isSet {
			return Invalid(p.field,
				"can't be set for a strict bucket type: its requests always wait for a majority of the owners")
		}
	}
	switch {
	case t.Everywhere:
		return Invalid("n", "can't be all for a strict bucket type: only owners may answer for its keys")
	case t.LastWriteWins:
		return Invalid("last_write_wins", "can't be set for a strict bucket type: its keys have no siblings")
	case t.Data.Kind != crdt.None:
		return Invalid("data", "a strict bucket type holds plain values, not a %v", t.Data.Kind)
	}
	return nil
}

func (d DataType) validate(lastWriteWins bool) error {
	_, err := crdt.ParseKind(d.Kind.String())
	switch {
	case err != nil:
		return Invalid("data", "%v", err)
	case d.Kind == crdt.HyperLogLog && (d.Precision < crdt.PrecisionMin || d.Precision > crdt.PrecisionMax):
		return Invalid("precision", "is %d: use %d to %d", d.Precision, crdt.PrecisionMin, crdt.PrecisionMax)
	case d.Kind != crdt.HyperLogLog && d.Precision != 0:
		return Invalid("precision", "applies only to HyperLogLogs, but the data type is %v", d.Kind)
	case d.Kind != crdt.Flag && d.Kind != crdt.Map && d.DisableWins:
		return Invalid("disable_wins", "applies only to flags and maps, but the data type is %v", d.Kind)
	case d.Kind != crdt.None && lastWriteWins:
		return Invalid("last_write_wins", "applies only to plain values: a %v merges concurrent writes automatically",
			d.Kind)
	}
	return nil
}
