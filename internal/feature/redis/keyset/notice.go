package keyset

import (
	"math"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/value"
)

// WaiterNotice is a message between members about blocked clients. It is sent in place of a batch,
// and is never stored.
type WaiterNotice struct {
	// From is the id of the member that sends the notice.
	From [16]byte
	// Interests tells the owners of keys which clients are blocked on those keys at the sending member.
	Interests []BlockedClients
	// Wakes, if not 0, asks the receiver to wake that many of the clients blocked on Interests[0],
	// which is then the only element. After they have retried their commands, the receiver replies with
	// a notice that lists the clients still blocked.
	Wakes int
	// FoundNothing is set in the answer to a wake-up if a woken waiter found no element.
	FoundNothing bool
}

// BlockedClients describes the clients that are blocked on one wait condition at one member.
type BlockedClients struct {
	Want command.WaitCondition
	// Serial increases with each update that the member sends, so that receivers can order them.
	Serial int64
	// Arrivals holds the times at which the longest-waiting clients blocked, in Unix microseconds. It
	// is empty if no client is blocked any more.
	Arrivals []int64
}

// Size returns the approximate encoded size in bytes.
func (in *BlockedClients) Size() int {
	return stepOverhead + len(in.Want.Name) + len(in.Want.Group) + 8*len(in.Arrivals)
}

// noticeMark is the first byte of an encoded notice. It distinguishes notices from batches, which
// begin with a database number below 127.
const noticeMark = 127

// IsNotice reports whether encoded is a [WaiterNotice] rather than a batch of steps.
func IsNotice(encoded []byte) bool { return len(encoded) > 0 && encoded[0] == noticeMark }

// Encode returns the wire encoding of n.
func (n *WaiterNotice) Encode() []byte {
	buf := appendList(append([]byte{noticeMark}, n.From[:]...), n.Interests, appendInterest)
	return appendFlag(appendNumber(buf, n.Wakes), n.FoundNothing)
}

// DecodeNotice is the reverse of WaiterNotice.Encode.
func DecodeNotice(encoded []byte) (n WaiterNotice, _ error) {
	d := &decoder{rest: encoded}
	d.expect(d.number() == noticeMark)
	copy(n.From[:], d.take(len(n.From)))
	n.Interests = readList(d, (*decoder).interest)
	n.Wakes = d.below(math.MaxInt)
	n.FoundNothing = d.flag()
	d.expect(n.Wakes == 0 || len(n.Interests) == 1)
	return n, d.end()
}

func appendInterest(buf []byte, in BlockedClients) []byte {
	return appendList(appendNumber(appendWant(buf, in.Want), in.Serial), in.Arrivals, appendNumber)
}

func (d *decoder) interest() BlockedClients {
	return BlockedClients{Want: d.want(), Serial: d.number(), Arrivals: readList(d, (*decoder).number)}
}

func appendWant(buf []byte, w command.WaitCondition) []byte {
	buf = appendNumber(appendText(appendNumber(buf, w.DB), w.Name), w.Type)
	return appendText(appendFlag(appendWord(appendWord(buf, w.After.Time), w.After.Sequence), w.IsByGroup), w.Group)
}

func (d *decoder) want() command.WaitCondition {
	return command.WaitCondition{
		Key: command.Key{DB: d.database(), Name: d.text()}, Type: value.Type(d.below(math.MaxUint8)),
		After: value.StreamID{Time: d.word(), Sequence: d.word()}, IsByGroup: d.flag(), Group: d.text(),
	}
}
