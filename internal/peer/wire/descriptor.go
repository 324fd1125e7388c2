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

// Descriptor is a row of the table in messages.go. It holds all that the transport needs to know
// about one type of message.
type Descriptor struct {
	codec
	// answers lists the types that may answer this request, besides replica.Failure. It is empty if
	// the message is itself an answer.
	answers []reflect.Type
	// bulk marks a request for anti-entropy or rebalancing. The transport sends such requests on a separate
	// connection, so that they don't delay clients.
	bulk bool
	// held marks a request whose receiver delays the answer on purpose, as in a long poll. The
	// transport leaves such requests out when it measures round trips.
	held bool
	// applied marks an answer whose request has taken effect and is unsafe to repeat, such as a
	// forwarded write. See Item.Fail.
	applied bool
	// check, if set, returns an error if the message breaks a limit or an invariant. Both the
	// sender and the receiver call it.
	check func(replica.Message) error
}

// codec translates between one type of package replica and its encoding, which peerpb/peer.proto defines.
type codec struct {
	of    reflect.Type
	field protowire.Number // the field of peerpb.Envelope that holds the message
	// size returns an upper bound for the encoded size of a message, on top of envelopeBytes.
	size   func(replica.Message) int
	append func([]byte, replica.Message) ([]byte, error) // the error is ErrUnsendable
	parse  func([]byte) (replica.Message, error)         // the error is ErrMalformed
}

// byType finds a descriptor by the Go type of its message, and byField by its field in
// peerpb.Envelope. If two types share a field, they must have the same parse function.
var byType, byField = index(descriptors)

func index(all []Descriptor) (map[reflect.Type]*Descriptor, map[protowire.Number]*Descriptor) {
	types, fields := make(map[reflect.Type]*Descriptor), make(map[protowire.Number]*Descriptor)
	for i := range all {
		types[all[i].of] = &all[i]
		fields[all[i].field] = &all[i]
	}
	return types, fields
}

// describe returns the descriptor of m, or nil if messages of that type never leave a member.
func describe(m replica.Message) *Descriptor { return byType[reflect.TypeOf(m)] }

// IsRequest reports whether the message is a request to another member. d may be nil.
func (d *Descriptor) IsRequest() bool { return d != nil && len(d.answers) > 0 }

// IsBulk reports whether the message is a request for anti-entropy or rebalancing. No client waits
// for such a request.
func (d *Descriptor) IsBulk() bool { return d.bulk }

// IsHeld reports whether the receiver of the request delays its answer on purpose, as in a long
// poll.
func (d *Descriptor) IsHeld() bool { return d.held }

// AnsweredBy reports whether m is a valid answer to the request.
func (d *Descriptor) AnsweredBy(m replica.Message) bool {
	_, failed := m.(replica.Failure)
	return failed || slices.Contains(d.answers, reflect.TypeOf(m))
}

// sizeOf returns an upper bound for the encoded size of m with its envelope. The transport uses it
// to bound queues and frames, and for statistics.
func (d *Descriptor) sizeOf(m replica.Message) int {
	if d == nil {
		return envelopeBytes
	}
	return envelopeBytes + d.size(m)
}

// validate runs d.check on m. If the check fails, the error wraps the given sentinel:
// ErrUnsendable at the sender and ErrMalformed at the receiver.
func (d *Descriptor) validate(m replica.Message, blame error) error {
	if d.check == nil {
		return nil
	}
	if err := d.check(m); err != nil {
		return fmt.Errorf("%w: %T: %w", blame, m, err)
	}
	return nil
}

// pointerTo is a pointer to P, a message type that was generated from peer.proto.
type pointerTo[P any] interface {
	*P
	proto.Message
}

// byHand returns a codec from hand-written functions. The generated type P only selects the field of the envelope.
func byHand[P any, PP pointerTo[P], M replica.Message](
	size func(M) int, write func([]byte, M) ([]byte, error), parse func([]byte) (replica.Message, error),
) codec {
	return codec{
		of: reflect.TypeFor[M](), field: fieldOf(PP(nil)), size: on(size), parse: parse,
		append: func(b []byte, m replica.Message) ([]byte, error) { return write(b, m.(M)) },
	}
}

// generated returns a codec that converts a message to and from the generated type P, and lets the
// protobuf library encode that. It allocates more than a hand-written codec.
func generated[M, R replica.Message, P any, PP pointerTo[P]](
	size func(M) int, pack func(M) (PP, error), unpack func(PP) (R, error),
) codec {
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
		f := fieldReader{rest: b}
		for f.next() { // skip the fields that a later release may have added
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

// The function on wraps a function of one message type so that it accepts a replica.Message, as the
// fields of a Descriptor require.
func on[M replica.Message, R any](f func(M) R) func(replica.Message) R {
	return func(m replica.Message) R { return f(m.(M)) }
}

func oneOf(answers ...replica.Message) (types []reflect.Type) {
	for _, m := range answers {
		types = append(types, reflect.TypeOf(m))
	}
	return types
}

func noBytes[M replica.Message](M) int { return 0 }
