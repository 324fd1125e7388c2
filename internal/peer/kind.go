package peer

import (
	"fmt"

	"github.com/ringd/ringd/replica"
)

// requestKind is the type of a request. It tells which answers fit after the request itself was released.
type requestKind uint8

const (
	noRequest requestKind = iota
	readRequest
	storeRequest
	forwardRequest
	listRequest
	partsRequest
	prepareRequest
	acceptRequest
	changesRequest
	callRequest
	// The kinds below are requests of comparisons and moves.
	statusRequest
	sumsRequest
	entriesRequest
	headsRequest
	scanHeadsRequest
	fetchRequest
	transferRequest
	addSeenRequest
	endExchangeRequest
	beginMoveRequest
	completeMoveRequest
)

// omitsValuesSince is the version of the protocol in which objects may leave out values that the receiver has.
const omitsValuesSince = 5

// strictSince is the version of the protocol that has the messages of strict keys.
const strictSince = 6

// callsSince is the version of the protocol that has the messages of change feeds and of services.
const callsSince = 6

// offersSince is the version that has Accept.IsOffer. An older member would accept the state without its condition.
const offersSince = 7

// wireNeeded returns the first version of the protocol that has the request m.
func wireNeeded(m replica.Message) uint32 {
	switch m := m.(type) {
	case replica.Store:
		if m.OmitsValues {
			return omitsValuesSince
		}
	case replica.Forward:
		if m.Write.Confirm || m.Write.Repeated {
			return strictSince
		}
	case replica.Prepare:
		return strictSince
	case replica.Accept:
		if m.IsOffer {
			return offersSince
		}
		return strictSince
	case replica.Changes, replica.Call:
		return callsSince
	}
	return 0
}

// checkWire returns an error if a member that speaks the given version of the protocol would not understand the
// request, or would misunderstand it. The error is ErrUnsendable.
func checkWire(env *replica.Envelope, wire uint32) error {
	if needed := wireNeeded(env.Message); wire < needed {
		return fmt.Errorf("%w: the member speaks version %d of the protocol between members, and version %d is the first that has such a request: upgrade the member", ErrUnsendable, wire, needed)
	}
	return nil
}

// isBulk reports whether the request belongs to a comparison or a move. Such requests have a stream of their
// own, for which no client waits.
func (k requestKind) isBulk() bool { return k >= statusRequest }

func kindOf(m replica.Message) requestKind {
	switch m.(type) {
	case replica.Read:
		return readRequest
	case replica.Store:
		return storeRequest
	case replica.Forward:
		return forwardRequest
	case replica.List:
		return listRequest
	case replica.Parts:
		return partsRequest
	case replica.Prepare:
		return prepareRequest
	case replica.Accept:
		return acceptRequest
	case replica.Changes:
		return changesRequest
	case replica.Call:
		return callRequest
	case replica.Status, replica.BeginExchange:
		return statusRequest
	case replica.Sums:
		return sumsRequest
	case replica.Entries:
		return entriesRequest
	case replica.Heads:
		return headsRequest
	case replica.ScanHeads:
		return scanHeadsRequest
	case replica.Fetch:
		return fetchRequest
	case replica.Transfer:
		return transferRequest
	case replica.AddSeen:
		return addSeenRequest
	case replica.EndExchange:
		return endExchangeRequest
	case replica.BeginMove:
		return beginMoveRequest
	case replica.CompleteMove:
		return completeMoveRequest
	}
	return noRequest
}

func (k requestKind) answeredBy(m replica.Message) bool {
	switch m.(type) {
	case replica.ReadAnswer:
		return k == readRequest
	case replica.StoreAnswer:
		return k == storeRequest
	case replica.ForwardAnswer:
		return k == forwardRequest
	case replica.ListAnswer:
		return k == listRequest
	case replica.PartsAnswer:
		return k == partsRequest
	case replica.Promise:
		return k == prepareRequest
	case replica.Accepted:
		return k == acceptRequest
	case replica.Outbid:
		return k == prepareRequest || k == acceptRequest
	case replica.ChangesAnswer:
		return k == changesRequest
	case replica.CallAnswer:
		return k == callRequest
	case replica.StatusAnswer:
		return k == statusRequest
	case replica.SumsAnswer:
		return k == sumsRequest
	case replica.EntriesAnswer:
		return k == entriesRequest
	case replica.HeadsAnswer:
		return k == headsRequest
	case replica.ScanHeadsAnswer:
		return k == scanHeadsRequest
	case replica.FetchAnswer:
		return k == fetchRequest
	case replica.TransferAnswer:
		return k == transferRequest
	case replica.AddSeenAnswer:
		return k == addSeenRequest
	case replica.EndExchangeAnswer:
		return k == endExchangeRequest
	case replica.BeginMoveAnswer:
		return k == beginMoveRequest
	case replica.CompleteMoveAnswer:
		return k == completeMoveRequest
	case replica.Failure:
		return k != noRequest
	}
	return false
}
