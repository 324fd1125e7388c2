package wire

import (
	"errors"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

func checkPrepare(m replica.Prepare) error { return checkBallot(m.Ballot) }

func sizeOfPrepare(m replica.Prepare) int { return keyBytes(m.Key) }

func packPrepare(m replica.Prepare) (*peerpb.Prepare, error) {
	return &peerpb.Prepare{Key: packKey(m.Key), Ballot: uint64(m.Ballot), Verified: m.Verified, Revokes: m.Revokes}, nil
}

func unpackPrepare(m *peerpb.Prepare) (replica.Prepare, error) {
	key, err := unpackKey(m.GetKey())
	return replica.Prepare{
		Key: key, Ballot: causal.Ballot(m.GetBallot()), Verified: m.GetVerified(), Revokes: m.GetRevokes(),
	}, err
}

func checkPromise(m replica.Promise) error { return checkRegister(m.Object) }

func sizeOfPromise(m replica.Promise) int { return len(m.Object) }

func packPromise(m replica.Promise) (*peerpb.Promise, error) {
	return &peerpb.Promise{Object: m.Object, HasClosed: m.HasClosed, IsHeld: m.IsHeld, LacksData: m.LacksData}, nil
}

func unpackPromise(m *peerpb.Promise) (replica.Promise, error) {
	return replica.Promise{
		Object: nilIfEmpty(m.GetObject()), HasClosed: m.GetHasClosed(), IsHeld: m.GetIsHeld(), LacksData: m.GetLacksData(),
	}, nil
}

func checkAccept(m replica.Accept) error { return checkRegister(m.Object) }

func sizeOfAccept(m replica.Accept) int { return keyBytes(m.Key) + len(m.Object) }

// The fields of peerpb.Accept.
const (
	acceptKey     = 1<<3 | delimited
	acceptObject  = 2<<3 | delimited
	acceptIsOffer = 3<<3 | varint
)

func appendAccept(b []byte, m replica.Accept) ([]byte, error) {
	b = appendKeyField(b, acceptKey, m.Key)
	b = appendBytes(b, acceptObject, m.Object)
	return appendBool(b, acceptIsOffer, m.IsOffer), nil
}

func parseAccept(b []byte) (_ replica.Message, err error) {
	var m replica.Accept
	var key []byte
	f := fieldReader{rest: b}
	for f.next() {
		switch f.tag {
		case acceptKey:
			key = f.bytes
		case acceptObject:
			m.Object = keep(f.bytes)
		case acceptIsOffer:
			m.IsOffer = f.n != 0
		}
	}
	m.Key, err = unpackKey(key)
	return m, firstError(f.err, err)
}

func checkOutbid(m replica.Outbid) error { return checkBallot(m.Promised) }

func packOutbid(m replica.Outbid) (*peerpb.Outbid, error) {
	return &peerpb.Outbid{Promised: uint64(m.Promised), Closed: uint64(m.Closed)}, nil
}

func unpackOutbid(m *peerpb.Outbid) (replica.Outbid, error) {
	return replica.Outbid{Promised: causal.Ballot(m.GetPromised()), Closed: causal.Ballot(m.GetClosed())}, nil
}

func checkBallot(b causal.Ballot) error {
	if b == 0 {
		return errors.New("the message has no Paxos ballot")
	}
	return nil
}

func checkRegister(encoded []byte) error {
	if len(encoded) == 0 {
		return errors.New("the Paxos message has no object")
	}
	return nil
}
