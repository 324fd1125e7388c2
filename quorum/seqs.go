package quorum

import "github.com/ringd/ringd/replica"

// Every Send of an op has a sequence number, and the Answer or Lost brings that number back. The
// numbers mean nothing outside the op. This file divides them up.
//
// An op that contains another op gives it a range of numbers: see seqOffset. An op with several
// kinds of Send gives each kind a range. These ops contain others:
//
//	ringFollower      any op for each attempt, which needs no range: see attemptSeqs
//	ownerWrite        a Put, then a Forward
//	Put               a Get before the write, one if it is repeated, and those of a crdtPreRead; a Forward if it hands the write over
//	Forward           a Put or a strictWrite, when this member's turn comes
//	strictWrite       a Forward for each time that it hands the write on
//	newKeysPut        a Put, whose lowest numbers it uses itself
//	strictRead        a Forward
//	listedNamesCheck  a pageRead for each read
//	sumThenPage       two pageReads
//	changesPageRead   a Get or a strictRead for each key
//
// Each block below lists where the sequence number ranges of one op begin, in ascending order. The
// first range is not listed. It starts at 1, belongs to the op's first phase, and uses a few
// numbers for each member that is asked.

// The sequence number ranges of a Put. Lower numbers belong to the read that precedes the write.
const (
	checkRepeatedSeqs seqOffset = 1 << 15 // Put.check

	deliverySeqs = 1 << 16       // plus the index in Put.deliveries
	wholeSeq     = countSeqs - 1 // the read of the object with all its values
	countSeqs    = 1 << 19       // the requests of the keySizeQuery, by round and slot
	copySeq      = 1 << 21       // all Sends to members with copies, whose answers are ignored

	catchUpSeqs seqOffset = 1 << 22 // Put.catchUp, which has partSeqs numbers for each part of the write
	partSeqs    seqOffset = 1 << 8
	handSeqs    seqOffset = 1 << 24 // Put.handed
)

// forwardSeqs is where the sequence numbers of ownerWrite.forward begin. Lower numbers belong to
// ownerWrite.put.
const forwardSeqs seqOffset = 1 << 28

// ownSeqs is where the sequence numbers of Forward.own begin. Lower numbers belong to the messages
// that forward the write.
const ownSeqs seqOffset = 1 << 20

// successorSeqs is where the sequence numbers of strictWrite.successor begin, with partSeqs numbers
// for each round. Lower numbers belong to the write's own Paxos rounds.
const successorSeqs seqOffset = 1 << 18

// confirmSeqs is where the sequence numbers of strictRead.confirm begin. Lower numbers belong to
// the reads from the owners.
const confirmSeqs seqOffset = 1 << 10

// The sequence number ranges of a sumThenPage. Lower numbers belong to the first read of the page.
const (
	sumSeqs          seqOffset = 1 << 10
	repeatedPageSeqs seqOffset = 1 << 11
)

// digestSeqs is where the sequence numbers of a digestCheck begin. Lower numbers belong to the
// requests that list the changed keys.
const digestSeqs = 1 << 10

// An op that reads many keys gives each read a range of sequence numbers of the following size.
// Read i uses range i+1. Range 0 belongs to the requests that list the keys.
const (
	checkSeqs = 1 << 12 // in a listedNamesCheck
	readSeqs  = 1 << 22 // in a changesPageRead
)

// These constants check at compile time that each inner op fits into its range. If a range is too
// small, the difference is negative, and the compiler rejects it as a seqOffset, which is unsigned.
const (
	_ = forwardSeqs - (handSeqs + ownSeqs + copySeq) // a Put that hands a write over, and then coordinates it itself
	_ = readSeqs - (confirmSeqs + 2*ownSeqs)         // a strictRead whose member is the key's leader
)

// seqOffset is the start of the range of sequence numbers that an op assigns to a nested op. It is
// added to the nested op's Sends, and subtracted from answers. The nested op ignores answers to
// other Sends, because the subtraction yields numbers that it never uses.
type seqOffset uint32

func (o seqOffset) addTo(fx Effects) Effects {
	for i := range fx.Sends {
		fx.Sends[i].Seq += uint32(o)
	}
	return fx
}

func (o seqOffset) subtractFrom(e replica.Event) replica.Event {
	if o == 0 {
		return e // avoids an allocation in the common case
	}
	switch e := e.(type) {
	case replica.Answer:
		e.Seq -= uint32(o)
		return e
	case replica.Lost:
		e.Seq -= uint32(o)
		return e
	}
	return e
}

// seqOf returns the sequence number of e if it is an Answer or a Lost event. Otherwise it reports
// false.
func seqOf(e replica.Event) (uint32, bool) {
	switch e := e.(type) {
	case replica.Answer:
		return e.Seq, true
	case replica.Lost:
		return e.Seq, true
	}
	return 0, false
}
