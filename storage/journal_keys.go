package storage

import "encoding/binary"

// AppendJournalKey appends the key of a journal entry: a record into which package vnode/batch
// packs the frequently overwritten values of one batch.
func AppendJournalKey(dst []byte, journal, position uint32) []byte {
	return binary.BigEndian.AppendUint32(appendHead(dst, spaceJournal, journal), position)
}

// JournalsRange returns the range of the entries of all journals.
func JournalsRange() Range {
	return Range{Lower: []byte{spaceJournal}, Upper: []byte{spaceJournal + 1}}
}
