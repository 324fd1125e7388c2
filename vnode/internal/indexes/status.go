package indexes

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/ringd/ringd/internal/base/sortkey"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/memberindex"
	"github.com/ringd/ringd/vnode/internal/records"
)

// A vnode stores the status of its indexes in two records, each with a checksum:
//
//   - localRecord lists the local copies, in the format of releases 0.3 to 0.5.
//   - memberindex.StatusKey has the last generation, and then lists the member-wide indexes.
//
// Indexes.save shows their layout.
const localRecord = "indexes"

// upToDate is a made-up index in localRecord. It says that the member-wide indexes have followed every
// change of the vnode's objects. An older release does not keep them, but it removes an unknown index
// from the record before its first write. A loss of data removes the whole record (see vnode.Lose).
var upToDate = indexID{name: "member-wide", isLocal: true}

const generationBytes = 4

// Load reads the stored status of the indexes, and calls Follow. An index whose status is corrupt or
// outdated is built anew.
func (ix *Indexes) Load() error {
	local, hasLocal, err := ix.batch.Lookup(records.PartitionKey(ix.batch.ID, localRecord))
	if err != nil {
		return err
	}
	wide, hasWide, err := ix.batch.Lookup(memberindex.StatusKey(ix.batch.ID))
	if err != nil {
		return err
	}
	var isUpToDate bool
	var localErr, wideErr error
	if hasLocal {
		isUpToDate, localErr = ix.loadLocal(local)
	}
	if localErr != nil {
		ix.batch.ReportUnreadable("secondary indexes: " + localErr.Error())
		ix.batch.Clear(storage.TermsRange(uint32(ix.batch.ID)))
	}
	if hasWide {
		wideErr = ix.loadMemberWide(wide, isUpToDate)
		ix.reportWork() // a restart may have interrupted the sweep
	}
	if wideErr != nil {
		ix.batch.ReportUnreadable("member-wide indexes: " + wideErr.Error())
	}
	if localErr != nil || wideErr != nil {
		ix.save()
	}
	return ix.Follow()
}

func (ix *Indexes) loadLocal(record []byte) (isUpToDate bool, _ error) {
	body, err := records.Unseal(record)
	if err != nil {
		return false, err
	}
	list, err := decodeIndexes(body, true)
	for _, s := range list {
		if s.indexID == upToDate {
			isUpToDate = true
		} else {
			ix.add(s)
		}
	}
	return isUpToDate, err
}

func (ix *Indexes) loadMemberWide(record []byte, isUpToDate bool) error {
	body, err := records.Unseal(record)
	if err != nil {
		return err
	}
	if len(body) < generationBytes {
		return causal.ErrMalformed
	}
	ix.lastGeneration = memberindex.Generation(binary.BigEndian.Uint32(body))
	list, err := decodeIndexes(body[generationBytes:], false)
	ix.add(list...)
	if !isUpToDate {
		ix.lastGeneration = 0 // a block that an older release has discarded may have had a later one
		ix.restart(list)
	}
	return err
}

// save stores the two records with the status of the indexes:
//
//	             +--------------+---------+----------+
//	local        | version (1B) | indexes | CRC (4B) |
//	             +--------------+---------+----------+
//	             +--------------+---------------------+---------+----------+
//	member-wide  | version (1B) | lastGeneration (4B) | indexes | CRC (4B) |
//	             +--------------+---------------------+---------+----------+
//	             +------------+------+------+-----------------+-----------------+
//	index        | bucketType | name | next | generation (4B) | needsSweep (1B) |
//	             +------------+------+------+-----------------+-----------------+
//
// The first three fields of an index are parts of a sortkey. A local index has only these.
func (ix *Indexes) save() {
	local := []byte{records.Version}
	wide := binary.BigEndian.AppendUint32([]byte{records.Version}, uint32(ix.lastGeneration))
	for _, s := range slices.Concat(ix.all, []*index{{indexID: upToDate}}) {
		if s.isLocal {
			local = appendIndex(local, s)
		} else {
			wide = appendIndex(wide, s)
		}
	}
	ix.batch.Set(records.PartitionKey(ix.batch.ID, localRecord), records.Seal(local))
	ix.batch.Set(memberindex.StatusKey(ix.batch.ID), records.Seal(wide))
}

func appendIndex(b []byte, s *index) []byte {
	b = sortkey.Append(b, []byte(s.bucketType))
	b = sortkey.Append(b, []byte(s.name))
	b = sortkey.Append(b, s.next)
	if s.isLocal {
		return b
	}
	b = binary.BigEndian.AppendUint32(b, uint32(s.generation))
	if s.needsSweep {
		return append(b, 1)
	}
	return append(b, 0)
}

func decodeIndexes(body []byte, areLocal bool) (list []*index, err error) {
	for len(body) > 0 {
		var parts [3][]byte
		for i := range parts {
			parts[i], body, err = sortkey.Cut(body)
			if err != nil {
				return nil, err
			}
		}
		s := &index{indexID: indexID{string(parts[0]), string(parts[1]), areLocal}, next: bytes.Clone(parts[2])}
		list = append(list, s)
		if areLocal {
			continue
		}
		if len(body) <= generationBytes {
			return nil, causal.ErrMalformed
		}
		s.generation = memberindex.Generation(binary.BigEndian.Uint32(body))
		s.needsSweep = body[generationBytes] != 0
		body = body[generationBytes+1:]
	}
	return list, nil
}
