package peer

import (
	"errors"
	"fmt"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

// encodeStrict is the part of encode for the messages of strict keys. The error is ErrUnsendable.
func encodeStrict(to *peerpb.Envelope, m replica.Message) error {
	if err := checkStrict(m); err != nil {
		return fmt.Errorf("%w: %T: %w", ErrUnsendable, m, err)
	}
	switch m := m.(type) {
	case replica.Prepare:
		to.Message = &peerpb.Envelope_Prepare{Prepare: &peerpb.Prepare{Key: packKey(m.Key), Ballot: uint64(m.Ballot)}}
	case replica.Promise:
		to.Message = &peerpb.Envelope_Promise{Promise: &peerpb.Promise{Object: m.Object, HasClosed: m.HasClosed}}
	case replica.Accept:
		to.Message = &peerpb.Envelope_Accept{Accept: &peerpb.Accept{Key: packKey(m.Key), Object: m.Object, IsOffer: m.IsOffer}}
	case replica.Accepted:
		to.Message = &peerpb.Envelope_Accepted{Accepted: new(peerpb.Accepted)}
	case replica.Outbid:
		to.Message = &peerpb.Envelope_Outbid{Outbid: &peerpb.Outbid{Promised: uint64(m.Promised), Closed: uint64(m.Closed)}}
	}
	return nil
}

// decodeStrict is the part of decode for the messages of strict keys. The error is errMalformed.
func decodeStrict(from *peerpb.Envelope) (replica.Message, error) {
	var out replica.Message
	var key replica.Key
	var err error
	switch m := from.GetMessage().(type) {
	case *peerpb.Envelope_Prepare:
		key, err = unpackKey(m.Prepare.GetKey())
		out = replica.Prepare{Key: key, Ballot: causal.Ballot(m.Prepare.GetBallot())}
	case *peerpb.Envelope_Promise:
		out = replica.Promise{Object: some(m.Promise.GetObject()), HasClosed: m.Promise.GetHasClosed()}
	case *peerpb.Envelope_Accept:
		key, err = unpackKey(m.Accept.GetKey())
		out = replica.Accept{Key: key, Object: some(m.Accept.GetObject()), IsOffer: m.Accept.GetIsOffer()}
	case *peerpb.Envelope_Accepted:
		out = replica.Accepted{}
	case *peerpb.Envelope_Outbid:
		out = replica.Outbid{Promised: causal.Ballot(m.Outbid.GetPromised()), Closed: causal.Ballot(m.Outbid.GetClosed())}
	}
	if err != nil {
		return nil, err
	}
	if err := checkStrict(out); err != nil {
		return nil, fmt.Errorf("%w: %T: %w", errMalformed, out, err)
	}
	return out, nil
}

// checkStrict returns an error if a message of a strict key lacks its ballot or its object. Both the sender and the
// receiver call it.
func checkStrict(m replica.Message) error {
	switch m := m.(type) {
	case replica.Prepare:
		return checkBallot(m.Ballot)
	case replica.Outbid:
		return checkBallot(m.Promised)
	case replica.Promise:
		return checkRegister(m.Object)
	case replica.Accept:
		return checkRegister(m.Object)
	}
	return nil
}

func checkBallot(b causal.Ballot) error {
	if b == 0 {
		return errors.New("no ballot")
	}
	return nil
}

func checkRegister(encoded []byte) error {
	if len(encoded) == 0 {
		return errors.New("no object")
	}
	return nil
}
