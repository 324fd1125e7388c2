package wire

import (
	"fmt"
	"reflect"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

// Descriptor says all that the transport knows about one type of message.
type Descriptor struct {
	codec
	// answers are the types that may answer a request, besides replica.Failure. An answer has none.
	answers []reflect.Type
	// bulk says that the request belongs to a comparison or a move. Such requests have a lane of their own, for
	// which no client waits.
	bulk bool
	// held says that the receiver delays its answer on purpose, so the time says nothing about the receiver's speed.
	held bool
	// applied marks the answer to a request that is unsafe to repeat, such as a forwarded write. See Item.Fail.
	applied bool
	// since returns the first version of the protocol that has the request. If it is nil, all versions have.
	since func(replica.Message) uint32
	// check, if set, returns an error if the message breaks a limit or an invariant. Both the sender and the
	// receiver call it.
	check func(replica.Message) error
}

// codec translates between one type of package replica and the bytes of its message in peerpb/peer.proto.
type codec struct {
	of    reflect.Type
	field protowire.Number // of the message in peerpb.Envelope
	// size returns an upper bound for the bytes that envelopeBytes does not cover.
	size   func(replica.Message) int
	append func([]byte, replica.Message) ([]byte, error) // the error is ErrUnsendable
	parse  func([]byte) (replica.Message, error)         // the error is ErrMalformed
}

// The descriptors by the type of their message, and by its field. Types that share a field have the same parse.
var byType, byField = index(descriptors)

func index(all []Descriptor) (map[reflect.Type]*Descriptor, map[protowire.Number]*Descriptor) {
	types, fields := make(map[reflect.Type]*Descriptor), make(map[protowire.Number]*Descriptor)
	for i := range all {
		types[all[i].of], fields[all[i].field] = &all[i], &all[i]
	}
	return types, fields
}

// describe returns the descriptor of m, or nil if m does not leave a member.
func describe(m replica.Message) *Descriptor { return byType[reflect.TypeOf(m)] }

// IsRequest reports whether the message is a request to another member. d may be nil.
func (d *Descriptor) IsRequest() bool { return d != nil && len(d.answers) > 0 }

// IsBulk reports whether the message is a request of a comparison or a move, for which no client waits.
func (d *Descriptor) IsBulk() bool { return d.bulk }

// IsHeld reports whether the receiver of the request delays its answer on purpose.
func (d *Descriptor) IsHeld() bool { return d.held }

// AnsweredBy reports whether m is a valid answer to the request.
func (d *Descriptor) AnsweredBy(m replica.Message) bool {
	_, failed := m.(replica.Failure)
	return failed || slices.Contains(d.answers, reflect.TypeOf(m))
}

// sizeOf estimates the size of m when it is encoded. The estimate is never too small, and hardly too large.
// Queues, frames and statistics use it.
func (d *Descriptor) sizeOf(m replica.Message) int {
	if d == nil {
		return envelopeBytes
	}
	return envelopeBytes + d.size(m)
}

// CheckVersion returns an error if a member that speaks the given version of the protocol would not understand m, or
// would misunderstand it. The error is ErrUnsendable.
func (d *Descriptor) CheckVersion(m replica.Message, version uint32) error {
	if d == nil || d.since == nil {
		return nil
	}
	if needed := d.since(m); version < needed {
		return fmt.Errorf("%w: the member speaks version %d of the protocol between members, and version %d is the first that has such a request: upgrade the member", ErrUnsendable, version, needed)
	}
	return nil
}

// validate calls check, and wraps its error in blame.
func (d *Descriptor) validate(m replica.Message, blame error) error {
	if d.check == nil {
		return nil
	}
	if err := d.check(m); err != nil {
		return fmt.Errorf("%w: %T: %w", blame, m, err)
	}
	return nil
}

// pointerTo is a generated message.
type pointerTo[P any] interface {
	*P
	proto.Message
}

// byHand returns a codec whose functions write and read the bytes of P themselves.
func byHand[P any, PP pointerTo[P], M replica.Message](size func(M) int, write func([]byte, M) ([]byte, error), parse func([]byte) (replica.Message, error)) codec {
	return codec{
		of: reflect.TypeFor[M](), field: fieldOf(PP(nil)), size: on(size), parse: parse,
		append: func(b []byte, m replica.Message) ([]byte, error) { return write(b, m.(M)) },
	}
}

// generated returns a codec that leaves the bytes to the generated code of P. That costs a few allocations more.
func generated[M, R replica.Message, P any, PP pointerTo[P]](size func(M) int, pack func(M) (PP, error), unpack func(PP) (R, error)) codec {
	write := func(b []byte, m M) ([]byte, error) {
		packed, err := pack(m)
		if err != nil {
			return b, err
		}
		if b, err = (proto.MarshalOptions{}).MarshalAppend(b, packed); err != nil {
			return b, fmt.Errorf("%w: %w", ErrUnsendable, err)
		}
		return b, nil
	}
	return byHand[P, PP](size, write, func(b []byte) (replica.Message, error) {
		packed := PP(new(P))
		if err := proto.Unmarshal(b, packed); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		return unpack(packed)
	})
}

// empty returns the codec of a message without fields.
func empty[M replica.Message, P any, PP pointerTo[P]]() codec {
	write := func(b []byte, _ M) ([]byte, error) { return b, nil }
	return byHand[P, PP](noBytes[M], write, func(b []byte) (replica.Message, error) {
		var none M
		f := fields{rest: b}
		for f.next() { // a later release may have added fields
		}
		return none, f.err
	})
}

// fieldOf returns the number of the field of peerpb.Envelope that holds messages of the type of m.
func fieldOf(m proto.Message) protowire.Number {
	want := m.ProtoReflect().Descriptor()
	fields := new(peerpb.Envelope).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if fields.Get(i).Message() == want {
			return fields.Get(i).Number()
		}
	}
	panic(fmt.Sprintf("peerpb.Envelope has no field for %s", want.FullName()))
}

// on turns a function of one type of message into a column of the table.
func on[M replica.Message, R any](f func(M) R) func(replica.Message) R {
	return func(m replica.Message) R { return f(m.(M)) }
}

func oneOf(answers ...replica.Message) (types []reflect.Type) {
	for _, m := range answers {
		types = append(types, reflect.TypeOf(m))
	}
	return types
}

func version(n uint32) func(replica.Message) uint32 { return func(replica.Message) uint32 { return n } }

func noBytes[M replica.Message](M) int { return 0 }
