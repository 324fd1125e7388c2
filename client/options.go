package client

import (
	"crypto/rand"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica/causal"
)

// Count is a number of owners that a request waits for, or [Quorum], [All] or [None].
type Count int32

// These symbolic counts are relative to the bucket type's replication factor n. Quorum is n/2+1.
const (
	Quorum Count = -1
	All    Count = -2
	None   Count = -3 // wait for no owner; valid for the options PR, PW and DW
)

// ParseCount parses a number, or one of the words one, quorum, all and none. The error is [ErrInvalid].
func ParseCount(s string) (Count, error) {
	switch strings.ToLower(s) {
	case "one":
		return 1, nil
	case "quorum":
		return Quorum, nil
	case "all":
		return All, nil
	case "none":
		return None, nil
	}
	n, err := strconv.ParseUint(s, 10, 31)
	if err != nil {
		return 0, invalid("count", fmt.Sprintf("%q: use a number, one, quorum, all or none", s))
	}
	return Count(n), nil
}

// String returns the count in the form that [ParseCount] parses.
func (c Count) String() string {
	switch c {
	case Quorum:
		return "quorum"
	case All:
		return "all"
	case None:
		return "none"
	}
	return strconv.Itoa(int(c))
}

func (c Count) message() *ringdv1.Count {
	symbol := func(s ringdv1.Count_Symbol) *ringdv1.Count {
		return &ringdv1.Count{Count: &ringdv1.Count_Symbol_{Symbol: s}}
	}
	switch {
	case c == Quorum:
		return symbol(ringdv1.Count_QUORUM)
	case c == All:
		return symbol(ringdv1.Count_ALL)
	case c == None:
		return symbol(ringdv1.Count_NONE)
	case c < 0:
		// The count is invalid. Send a number that the member refuses, so that its error names the field.
		return &ringdv1.Count{Count: &ringdv1.Count_Number{Number: 1<<32 - 1}}
	}
	return &ringdv1.Count{Count: &ringdv1.Count_Number{Number: uint32(c)}}
}

// GetOption is an option for [Bucket.Get] and [Bucket.BatchGet].
type GetOption interface{ applyGet(*getOp) }

// PutOption is an option for [Bucket.Put] and other methods that write a value.
type PutOption interface{ applyPut(*putOp) }

// DeleteOption is an option for [Bucket.Delete] and [Bucket.BatchDelete].
type DeleteOption interface{ applyDelete(*deleteOp) }

// ListOption is an option for [Bucket.Keys] and other listings.
type ListOption interface{ applyList(*listOp) }

// WriteOption is an option for puts, deletes and updates of data types.
type WriteOption func(*writeSettings)

// ReadOption is an option for reads and listings.
type ReadOption func(*readSettings)

// SloppyOption is an option for reads and writes; see [Sloppy].
type SloppyOption bool

type (
	getOption    func(*getOp)
	putOption    func(*putOp)
	listOption   func(*listOp)
	readSettings struct {
		onNote *func(string) // a pointer keeps the settings comparable
		r      *ringdv1.Count
	}
	writeSettings struct {
		w, pw, dw *ringdv1.Count
		sloppy    *bool
		context   Context
		replaces  bool // set by Replaces, even if context is nil
		ifMatch   bool
		ifExists  bool // set together with ifMatch
		id        RequestID
		isNewID   bool // id comes from WithNewRequestID
		delivery  Delivery
	}
)

// sloppyForRead returns the Sloppy option for the read that precedes a delete, an overwrite or a removal.
func (s *writeSettings) sloppyForRead() *bool {
	if s.delivery == ExactlyOnce {
		return new(false) // a fallback might wrongly report that there is nothing to replace
	}
	return s.sloppy
}

// readCount returns the read quorum for a read that accompanies an update of a data type.
func (s *writeSettings) readCount() *ringdv1.Count {
	if s.delivery != ExactlyOnce && s.w != nil {
		return s.w // the read must not need more owners than the write
	}
	return Quorum.message()
}

func (o WriteOption) applyPut(p *putOp)       { o(&p.settings) }
func (o WriteOption) applyDelete(d *deleteOp) { o(&d.settings) }
func (o ReadOption) applyGet(g *getOp)        { o(&g.settings) }
func (o ReadOption) applyList(l *listOp)      { o(&l.settings) }
func (o getOption) applyGet(g *getOp)         { o(g) }
func (o putOption) applyPut(p *putOp)         { o(p) }
func (o listOption) applyList(l *listOp)      { o(l) }

func (o SloppyOption) applyGet(g *getOp)       { g.sloppy = (*bool)(&o) }
func (o SloppyOption) applyPut(p *putOp)       { p.settings.sloppy = (*bool)(&o) }
func (o SloppyOption) applyDelete(d *deleteOp) { d.settings.sloppy = (*bool)(&o) }

// R sets how many owners have to answer a read.
func R(n Count) ReadOption { return func(s *readSettings) { s.r = n.message() } }

// OnNote sets a function that receives notes. A note is a member's explanation of why a listing,
// range, query or count is empty: for example, that the bucket is in another bucket type. Notes are
// meant for people, and their wording may change. Other reads have no notes.
func OnNote(f func(note string)) ReadOption { return func(s *readSettings) { s.onNote = &f } }

// reportNotes passes the explanatory notes in a response to the [OnNote] callback, if there is one.
func (s *readSettings) reportNotes(notes []string) {
	if s.onNote != nil && *s.onNote != nil {
		for _, note := range notes {
			(*s.onNote)(note)
		}
	}
}

// PR sets how many of the answers to a read have to come from owners, and not from fallbacks.
func PR(n Count) GetOption { return getOption(func(g *getOp) { g.pr = n.message() }) }

// RepairBlocking delays the answer to a read until read repair has brought the result to W owners.
func RepairBlocking(on bool) GetOption { return getOption(func(g *getOp) { g.repairBlocking = &on }) }

// Head makes a read leave out the values. Sibling.Size says how large they are.
func Head() GetOption { return getOption(func(g *getOp) { g.headOnly = true }) }

// W sets how many owners have to acknowledge a write.
func W(n Count) WriteOption { return func(s *writeSettings) { s.w = n.message() } }

// PW sets how many acknowledgements of a write have to come from owners, and not from fallbacks.
func PW(n Count) WriteOption { return func(s *writeSettings) { s.pw = n.message() } }

// DW sets how many owners have to sync a write to disk before it is acknowledged.
func DW(n Count) WriteOption { return func(s *writeSettings) { s.dw = n.message() } }

// Sloppy turns the sloppy quorum on or off. If it is on, fallbacks may answer for unreachable
// owners. If it is off, the request fails when too few owners can be reached.
func Sloppy(on bool) SloppyOption { return SloppyOption(on) }

// Replaces makes a write replace the values of the read that returned the causal context c. Without
// this option, the new value becomes a sibling of the existing ones.
//
// For a strict key, Replaces is a condition, like [IfMatch]. In a put, a nil context is that of a key
// without a value. With last-write-wins, the newest write wins, whatever its context.
func Replaces(c Context) WriteOption {
	return func(s *writeSettings) { s.context, s.replaces = c, true }
}

// Overwrite makes a put replace the key's current values, which the client first finds with a
// quorum read. A value that is written between that read and the put remains as a sibling.
func Overwrite() PutOption { return putOption(func(p *putOp) { p.overwrite = true }) }

// OverwriteAtMember is like [Overwrite], but a member reads the key, as for a PUT over HTTP. That saves
// a round trip, needs no grant to read, and needs no more owners than [W] asks for. But if the put
// ends with [ErrUnknown], it may still be applied later, and then replaces what the key has by that
// time. In a batch, the option is the same as Overwrite.
func OverwriteAtMember() PutOption {
	return putOption(func(p *putOp) { p.overwrite, p.isReadByMember = true, true })
}

// IfMatch is like [Replaces], but the write fails with [ErrPrecondition] if the key was written
// after the read that returned c. If c comes from a read that found no value, the write succeeds
// only if the key still has none.
//
// Like every condition, IfMatch needs a strict bucket type: see [BucketType.CreateStrict]. In any other
// type, the write fails with [ErrInvalid].
func IfMatch(c Context) WriteOption {
	return func(s *writeSettings) { s.context, s.ifMatch = c, true }
}

// IfExists refuses a write with [ErrPrecondition] if the key has no value. It needs a strict bucket
// type. After an attempt that may have been applied, the write is sent again only if it is
// [ExactlyOnce].
func IfExists() WriteOption { return func(s *writeSettings) { s.ifMatch, s.ifExists = true, true } }

// setAnyValue encodes the option IfExists as an IfMatch with the wildcard context ringdv1.AnyValue,
// like "If-Match: *" in HTTP.
func (h *opHeader) setAnyValue(s *writeSettings) {
	if !s.ifExists {
		return
	}
	if s.context != nil {
		h.invalidErr = invalid("options", "IfExists can't be combined with Replaces or IfMatch: use one of them")
	}
	s.context = Context(ringdv1.AnyValue)
}

// needsAnyValue reports whether the write only requires that its key has a value. Unlike a version
// match, this condition can fail and later hold again.
func (s *writeSettings) needsAnyValue() bool { return string(s.context) == ringdv1.AnyValue }

// IfAbsent refuses a put with [ErrPrecondition] if the key has a value. It needs a strict bucket type.
func IfAbsent() PutOption { return putOption(func(p *putOp) { p.ifAbsent = true }) }

// WithTTL makes a value expire after d, counted from when a member receives the put. If d is 0, the
// bucket type's default applies. If WithTTL or [WithExpiry] is given more than once, the last
// option wins.
func WithTTL(d time.Duration) PutOption {
	return putOption(func(p *putOp) { p.ttl, p.expiry = durationpb.New(d), nil })
}

// KeepTTL makes a strict key that has a value keep its expiry. [WithTTL], [WithExpiry] and the bucket
// type's default then apply only if the write creates the key.
func KeepTTL() PutOption { return putOption(func(p *putOp) { p.keepsTTL = true }) }

// WithExpiry makes a value expire at t, by the members' clocks and in whole milliseconds,
// overriding the bucket type's default. The zero time means no expiry. If t is in the past, the
// value expires immediately.
func WithExpiry(t time.Time) PutOption {
	var at int64 // 0 means no expiry
	if !t.IsZero() {
		at = max(t.UnixMilli(), 1)
	}
	return putOption(func(p *putOp) { p.ttl, p.expiry = nil, &at })
}

// ContentType sets the MIME type that is stored with the value. ringd does not interpret it.
func ContentType(mime string) PutOption { return putOption(func(p *putOp) { p.contentType = mime }) }

// Metadata sets the metadata that is stored with the value. ringd does not interpret it.
func Metadata(m map[string]string) PutOption {
	return putOption(func(p *putOp) { p.metadata = maps.Clone(m) })
}

// ReturnBody makes a put return the siblings that the key has afterwards.
func ReturnBody() PutOption {
	return putOption(func(p *putOp) { p.answer = ringdv1.PutRequest_RETURN_BODY })
}

// ReturnHead is like [ReturnBody], but omits the values of the siblings.
func ReturnHead() PutOption {
	return putOption(func(p *putOp) { p.answer = ringdv1.PutRequest_RETURN_HEAD })
}

// Delivery is the delivery guarantee of a write: how many times it may take effect.
type Delivery int32

// The delivery modes.
const (
	// AtLeastOnce is the default, except for [Service.Call]. The write is tried until it is acknowledged,
	// as far as that is safe: see "Attempts" in the package's documentation. If a program repeats it
	// after [ErrUnknown], it may have its effect a second time.
	AtLeastOnce = Delivery(ringdv1.Delivery_DELIVERY_AT_LEAST_ONCE)
	// AtMostOnce writes are sent once, and answered before they are carried out. The client does not learn
	// their outcome.
	AtMostOnce = Delivery(ringdv1.Delivery_DELIVERY_AT_MOST_ONCE)
	// ExactlyOnce writes take effect once, however often they are retried. That covers the client's own
	// retries, and those that a program makes by passing Error.RequestID to [WithRequestID], until the
	// id is older than the cluster setting once_window. Such a write needs a majority of the key's
	// owners.
	//
	// Removing a set element or changing a flag begins with a read of the state to replace. The
	// [Client] keeps that read for a retry, so retry such an update with the same Client.
	ExactlyOnce = Delivery(ringdv1.Delivery_DELIVERY_EXACTLY_ONCE)
)

// Deliver sets the delivery guarantee of a write.
func Deliver(d Delivery) WriteOption { return func(s *writeSettings) { s.delivery = d } }

// WithRequestID sets the id of a write, to repeat a write whose outcome is unknown. Without it,
// each write gets a new id. Never use one id for two different writes: the second may count as a
// retry, and have no effect. [RequestID.Derive] makes further ids.
func WithRequestID(id RequestID) WriteOption {
	return func(s *writeSettings) { s.id, s.isNewID = id, false }
}

// WithNewRequestID is like [WithRequestID], for an id that no request has had yet. A call of a service
// that changes nothing then needs no write. Retry with WithRequestID.
func WithNewRequestID(id RequestID) WriteOption {
	return func(s *writeSettings) { s.id, s.isNewID = id, true }
}

// After makes a listing begin after cursor.
func After(cursor Cursor) ListOption { return listOption(func(l *listOp) { l.cursor = cursor }) }

// WithUnsettled makes a listing include keys whose replicas disagree, even if a read finds no
// value. A program that empties a bucket needs these keys: if a delete has reached only one owner,
// a quorum without that owner still returns the value.
func WithUnsettled() ListOption { return listOption(func(l *listOp) { l.withUnsettled = true }) }

// RequestID names one write. All attempts of the write have the same id, so that members recognize
// them. It begins with the time at which it was generated, like a UUID of version 7. The zero
// RequestID means that no id is set.
type RequestID [16]byte

// NewRequestID returns a new id.
func NewRequestID() RequestID {
	var random [10]byte
	_, _ = rand.Read(random[:]) // never fails
	return RequestID(causal.NewRequestID(time.Now(), random))
}

// String returns the id in hex.
func (id RequestID) String() string { return fmt.Sprintf("%x", id[:]) }
