package entity

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/exempt"
	"github.com/ringd/ringd/ring"
)

const (
	storePartitions = 2
	// storePage is how many keys or elements a page covers. As in a cluster, deleted ones count, so a page may be empty.
	storePage = 3
	// storeKeyMax and storeValueMax stand for key_bytes_max and value_bytes_max.
	storeKeyMax, storeValueMax = 64, 4 << 10
)

func partitionOf(key string) ring.PartitionID {
	return ring.PartitionID(xxhash.Sum64String(key) % storePartitions)
}

// place names a key.
type place struct{ bucketType, bucket, key string }

func placeOf(k *ringdv1.Key) place {
	return place{k.GetBucketType(), string(k.GetBucket()), string(k.GetKey())}
}

// strictValue is the value of a strict key. The value of a deleted key is nil.
type strictValue struct {
	value           []byte
	version, expiry int64
}

func (v strictValue) isLive() bool { return v.value != nil && (v.expiry == 0 || v.expiry > now()) }

func (v strictValue) context() []byte {
	if !v.isLive() {
		return nil
	}
	return strconv.AppendInt(nil, v.version, 10)
}

// store stands for a cluster. It has strict keys, sets, and maps with one set. Real clients reach it through a link.
type store struct {
	// underWay counts the requests that have not taken effect yet.
	underWay sync.WaitGroup
	// hasLargeValues lifts storeValueMax.
	hasLargeValues bool

	mu      sync.Mutex
	version int64
	types   map[string]*ringdv1.BucketType
	values  map[place]strictValue
	// sets has the version at which each element was added last, or 0 if it was removed.
	sets map[place]map[string]int64
	// faults, if not nil, decides what becomes of each request.
	faults func(op) fault
	// onPut and afterWrite, if not nil, are checkers.
	onPut      func(at place, before, after []byte)
	afterWrite func()
	// ops has the requests so far.
	ops []op
}

// op describes a request. Its name is get, put, scan, page, has, add, remove, clear, describe or create.
type op struct {
	member int
	name   string
	place
	// isFromOne says that a read is content with one owner.
	isFromOne bool
	// exemptions are the limits that must not refuse the request.
	exemptions exempt.Limits
}

// fault says how long a request takes to arrive, and how it ends.
type fault struct {
	delay time.Duration
	end   end
}

type end string

const (
	served     end = ""
	refused    end = "refused"
	overloaded end = "overloaded"
	dropped    end = "unknown, and not applied"
	unanswered end = "unknown, and applied"
	// late is unknown at once, and applied after the delay.
	late end = "unknown, and applied later"
	// answeredLate is applied at once, and answered after the delay.
	answeredLate end = "answered late"
)

// link is the connection of one member to the store. It implements client.Local.
type link struct {
	*store
	member int
}

func (link) Dial(context.Context) (net.Conn, error) {
	return nil, errors.New("the store has no streams")
}

// failure returns an error that the client does not retry, so that the code under test has to deal with it.
func failure(code codes.Code) error {
	s, _ := status.New(code, "the store fails").WithDetails(&ringdv1.ErrorDetail{Code: int32(code), Message: "the store fails", RetryAfter: durationpb.New(24 * time.Hour)})
	return s.Err()
}

func (l link) Invoke(ctx context.Context, _ string, request, response any) error {
	o, apply := l.prepare(request)
	if apply == nil {
		return nil
	}
	o.member = l.member
	o.exemptions = exempt.Of(ctx)
	l.mu.Lock()
	var f fault
	if l.ops = append(l.ops, o); l.faults != nil {
		f = l.faults(o)
	}
	l.mu.Unlock()
	if code, ok := map[end]codes.Code{refused: codes.Unavailable, overloaded: codes.ResourceExhausted, dropped: codes.DeadlineExceeded}[f.end]; ok {
		return failure(code)
	}
	var answer proto.Message
	var err error
	done := make(chan struct{})
	l.underWay.Go(func() {
		defer close(done)
		if f.end == answeredLate {
			defer time.Sleep(f.delay)
		} else {
			time.Sleep(f.delay)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		before := l.version
		if answer, err = apply(); l.version != before && l.afterWrite != nil {
			l.afterWrite()
		}
	})
	if f.end == late {
		return failure(codes.DeadlineExceeded)
	}
	select {
	case <-done:
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	}
	if f.end == unanswered {
		return failure(codes.DeadlineExceeded)
	}
	if err == nil {
		proto.Merge(response.(proto.Message), answer)
	}
	return err
}

// prepare describes a request, and returns the function that carries it out. That is nil if the answer is empty.
func (s *store) prepare(request any) (op, func() (proto.Message, error)) {
	switch r := request.(type) {
	case *ringdv1.GetRequest:
		return op{name: "get", place: placeOf(r.Key)}, func() (proto.Message, error) { return s.getLocked(placeOf(r.Key)), nil }
	case *ringdv1.PutRequest:
		return op{name: "put", place: placeOf(r.Key)}, func() (proto.Message, error) { return s.putLocked(r) }
	case *ringdv1.ScanRequest:
		at := place{r.BucketType, string(r.Bucket), fmt.Sprint(r.Partition)}
		return op{name: "scan", place: at}, func() (proto.Message, error) { return s.scanLocked(r), nil }
	case *ringdv1.FetchRequest:
		o := op{name: "page", place: placeOf(r.Key), isFromOne: r.R.GetNumber() == 1}
		if r.Element != nil {
			o.name = "has"
		}
		return o, func() (proto.Message, error) { return s.fetchLocked(r) }
	case *ringdv1.UpdateRequest:
		o := op{name: "add", place: placeOf(r.Key), isFromOne: r.R.GetNumber() == 1}
		if r.Changes[0].GetClear() {
			o.name = "clear"
		} else if r.Changes[0].GetRemove() != nil {
			o.name = "remove"
		}
		return o, func() (proto.Message, error) { return s.updateLocked(r) }
	case *ringdv1.DescribeBucketTypeRequest:
		return op{name: "describe", place: place{bucketType: r.Name}}, func() (proto.Message, error) {
			if s.types[r.Name] == nil {
				return nil, failure(codes.NotFound)
			}
			return &ringdv1.DescribeBucketTypeResponse{BucketType: s.types[r.Name]}, nil
		}
	case *ringdv1.CreateBucketTypeRequest:
		return op{name: "create", place: place{bucketType: r.BucketType.Name}}, func() (proto.Message, error) {
			if r.BucketType.Name == "calls" {
				return nil, failure(codes.InvalidArgument)
			}
			if s.types[r.BucketType.Name] != nil {
				return nil, failure(codes.FailedPrecondition)
			}
			s.types[r.BucketType.Name] = r.BucketType
			return new(ringdv1.CreateBucketTypeResponse), nil
		}
	}
	return op{}, nil
}

func (s *store) getLocked(at place) *ringdv1.GetResponse {
	if v := s.values[at]; v.isLive() {
		return &ringdv1.GetResponse{Found: true, Siblings: []*ringdv1.Sibling{{Value: v.value}}, Context: v.context()}
	}
	return new(ringdv1.GetResponse)
}

func (s *store) putLocked(r *ringdv1.PutRequest) (proto.Message, error) {
	at := placeOf(r.Key)
	old := s.values[at]
	switch {
	case len(r.Value) > storeValueMax && !s.hasLargeValues:
		return nil, failure(codes.InvalidArgument)
	case r.IfMatch && string(r.Context) != string(old.context()):
		return nil, failure(codes.FailedPrecondition)
	case !old.isLive():
		old.value = nil
	}
	if s.onPut != nil {
		s.onPut(at, old.value, r.Value)
	}
	s.version++
	s.values[at] = strictValue{r.Value, s.version, r.GetExpiryUnixMs()}
	return &ringdv1.PutResponse{Context: s.values[at].context()}, nil
}

// pageOf returns the names after a cursor that a page covers, and the next cursor. A full page always has one.
func pageOf(names []string, after []byte, size int) (page []string, cursor []byte) {
	page = slices.DeleteFunc(names, func(name string) bool { return name <= string(after) })
	if slices.Sort(page); len(page) < size {
		return page, nil
	}
	return page[:size], []byte(page[size-1])
}

func (s *store) scanLocked(r *ringdv1.ScanRequest) *ringdv1.ScanResponse {
	found := make(map[string]*ringdv1.Record) // nil for deleted keys and entries
	add := func(at place, entry string, isLive bool, siblings ...*ringdv1.Sibling) {
		if at.bucketType == r.BucketType && at.bucket == string(r.Bucket) && uint32(partitionOf(at.key)) == r.Partition {
			if found[at.key+"\x00"+entry] = nil; isLive {
				found[at.key+"\x00"+entry] = &ringdv1.Record{Key: &ringdv1.Key{Key: []byte(at.key)}, Siblings: siblings}
			}
		}
	}
	for at, v := range s.values {
		add(at, "", v.isLive(), &ringdv1.Sibling{Value: v.value})
	}
	for at, set := range s.sets {
		for element, version := range set {
			add(at, element, version != 0)
		}
	}
	out := new(ringdv1.ScanResponse)
	page, cursor := pageOf(slices.Collect(maps.Keys(found)), r.Cursor.GetAfter(), storePage)
	for _, name := range page {
		if found[name] != nil {
			out.Records = append(out.Records, found[name])
		}
	}
	if cursor != nil {
		out.Cursor = &ringdv1.ScanCursor{After: cursor}
	}
	return out
}

func (s *store) fetchLocked(r *ringdv1.FetchRequest) (proto.Message, error) {
	at, out := placeOf(r.Key), new(ringdv1.FetchResponse)
	var fields []*ringdv1.Field
	switch t := s.types[at.bucketType]; {
	case t == nil:
		return nil, failure(codes.NotFound)
	case t.Data == ringdv1.DataKind_DATA_KIND_NONE || len(r.Element) > storeKeyMax:
		return nil, failure(codes.InvalidArgument)
	case t.Data == ringdv1.DataKind_DATA_KIND_MAP:
		fields = []*ringdv1.Field{{Kind: ringdv1.DataKind_DATA_KIND_SET, Name: []byte("f")}}
	}
	page := []string{string(r.Element)}
	if r.Element == nil {
		// Large sets have larger pages, so that reading them takes few steps. The client has one page of marks.
		page, out.Cursor = pageOf(slices.Collect(maps.Keys(s.sets[at])), r.Cursor, max(storePage, len(s.sets[at])/4))
		if at.key == markKey {
			page, out.Cursor = slices.Sorted(maps.Keys(s.sets[at])), nil
		}
	}
	for _, element := range page {
		if version := s.sets[at][element]; version != 0 {
			out.Entries = append(out.Entries, &ringdv1.Entry{Fields: fields, Value: &ringdv1.Entry_Element{Element: []byte(element)}, Context: strconv.AppendInt(nil, version, 10)})
		}
	}
	return out, nil
}

func (s *store) updateLocked(r *ringdv1.UpdateRequest) (proto.Message, error) {
	at := placeOf(r.Key)
	for _, c := range r.Changes {
		switch removed := string(c.GetRemove()); {
		case len(c.GetAdd()) > storeKeyMax:
			return nil, failure(codes.InvalidArgument)
		case c.GetAdd() != nil:
			s.addLocked(at, string(c.GetAdd()))
		case c.GetClear():
			for element := range s.sets[at] {
				s.sets[at][element] = 0
			}
		case string(c.Context) == strconv.FormatInt(s.sets[at][removed], 10): // a later addition wins
			s.sets[at][removed] = 0
		}
	}
	s.version++
	return new(ringdv1.UpdateResponse), nil
}

func (s *store) addLocked(at place, element string) {
	if s.sets[at] == nil {
		s.sets[at] = make(map[string]int64)
	}
	s.version++
	s.sets[at][element] = s.version
}

// write gives a strict key a value behind the back of its entity, as a restore does. A nil value deletes the key.
func (s *store) write(at place, value []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.version++
	s.values[at] = strictValue{value: value, version: s.version}
}

// locked calls do with the store's lock.
func (s *store) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

// setFaults replaces the faults. Nil ends them.
func (s *store) setFaults(faults func(op) fault) { s.locked(func() { s.faults = faults }) }

// failNext has the next request with a name end in a fault. Reads and writes of the marks of restores don't count.
func (s *store) failNext(name string, f fault) {
	s.setFaults(func(o op) (none fault) {
		if o.name != name || o.key == markKey {
			return none
		}
		s.faults = nil
		return f
	})
}

// failAll has all requests with a name refused.
func (s *store) failAll(name string) {
	s.setFaults(func(o op) (f fault) {
		if o.name == name {
			f.end = refused
		}
		return f
	})
}

// count returns how many requests with a name have come since the last call of forgetOps.
func (s *store) count(name string) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.ops {
		if o.name == name {
			n++
		}
	}
	return n
}

func (s *store) forgetOps() { s.locked(func() { s.ops = nil }) }

// wakesLocked returns the wake-ups that the index of a service has for each key.
func (s *store) wakesLocked(service string) map[string][]wakeUpEntry {
	wakes := make(map[string][]wakeUpEntry)
	sets := []string{"waiting"}
	for n := range timerShards {
		sets = append(sets, strconv.Itoa(n))
	}
	for _, set := range sets {
		for element, version := range s.sets[place{timersType, service, set}] {
			if w, key, ok := parseElement(element); ok && version != 0 {
				wakes[key] = append(wakes[key], w)
			}
		}
	}
	return wakes
}

// shardPlace returns the set that has the wake-ups of an entity. Stored data depends on this choice.
func shardPlace(service, key string) place {
	return place{"service-timers", service, fmt.Sprint(xxhash.Sum64String(key) % 32)}
}
