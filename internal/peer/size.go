package peer

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

// Upper bounds for the bytes of parts of a message, without texts and values.
const (
	// envelopeBytes covers an envelope, and the fields of its message that are not repeated.
	envelopeBytes = 132
	traceBytes    = 58 // of a traceparent
	writeBytes    = 118
	callBytes     = 56
	entryBytes    = 18 // of a vector
	metaBytes     = 16
	nameBytes     = 32 // of a list
	fieldBytes    = 6  // a tag and a length
	keyParts      = 10 // the lengths within a key
	leafBytes     = 3  // the number of a leaf
	sumBytes      = 8
)

// sizeOf estimates the size of m when it is encoded. The estimate is never too small, and hardly too large.
// Queues, frames and statistics use it.
func sizeOf(m replica.Message) int {
	n := envelopeBytes
	switch m := m.(type) {
	case replica.Read:
		n += keyBytes(m.Key)
	case replica.ReadAnswer:
		n += len(m.Object) + entryBytes*(len(m.Context)+len(m.Seen))
	case replica.Store:
		n += keyBytes(m.Key) + len(m.Object) + itemsBytes(m.Also) + entryBytes*len(m.Seen)
		if m.Replaces != (replica.Predecessor{}) {
			n += 2*fieldBytes + 2*sumBytes
		}
	case replica.Forward:
		n += traceBytes + writtenBytes(&m.Write)
	case replica.ForwardAnswer:
		n += entryBytes*(len(m.Result.Context.Seen)+len(m.Result.Context.Own)) + objectBytes(&m.Result.Object)
	case replica.List:
		n += nameBytes + len(m.Type) + len(m.Bucket) + len(m.After)
	case replica.ListAnswer:
		for i := range m.Entries {
			n += nameBytes + len(m.Entries[i].Name) + entryBytes*len(m.Entries[i].Context)
		}
	case replica.Parts:
		n += nameBytes + keyBytes(m.Key) + len(m.After)
	case replica.PartsAnswer:
		n += entryBytes * len(m.Seen)
		for i := range m.Names {
			n += 2*fieldBytes + len(m.Names[i]) + len(m.Objects[i])
		}
	case replica.Prepare:
		n += keyBytes(m.Key)
	case replica.Promise:
		n += len(m.Object)
	case replica.Accept:
		n += keyBytes(m.Key) + len(m.Object)
	case replica.Changes:
		n += nameBytes + len(m.Type) + len(m.Bucket) + positionBytes(&m.From)
	case replica.ChangesAnswer:
		n += keysBytes(m.Keys) + positionBytes(&m.Next)
	case replica.Call:
		n += traceBytes + callBytes + len(m.Service) + len(m.Key) + len(m.Method) + len(m.Body)
	case replica.CallAnswer:
		n += len(m.Body) + len(m.Code)
	case replica.Failure:
		n += nameBytes + len(m.State)
		if m.Err != nil {
			n += len(m.Err.Message) + len(m.Err.Field)
		}
	default:
		n += sizeOfExchange(m)
	}
	return n
}

// sizeOfExchange is the part of sizeOf for messages of comparisons and moves. It leaves out the envelope.
func sizeOfExchange(m replica.Message) int {
	switch m := m.(type) {
	case replica.StatusAnswer:
		return entryBytes*len(m.Seen) + (2+sumBytes)*len(m.Roots)
	case replica.Sums:
		return 2 * leafBytes * len(m.Ranges)
	case replica.SumsAnswer:
		return sumBytes * len(m.Sums)
	case replica.Entries:
		return keyParts + keyBytes(m.After) + leafBytes*len(m.Leaves)
	case replica.EntriesAnswer:
		n := 0
		for i := range m.Entries {
			n += fieldBytes + keyParts + keyBytes(m.Entries[i].Key) + leafBytes + sumBytes
		}
		return n
	case replica.Heads:
		return keysBytes(m.Keys)
	case replica.HeadsAnswer:
		return entryBytes*len(m.Seen) + headsBytes(m.Heads)
	case replica.ScanHeads:
		return keyParts + keyBytes(m.After)
	case replica.ScanHeadsAnswer:
		return entryBytes*len(m.Seen) + keysBytes(m.Keys) + headsBytes(m.Heads)
	case replica.Fetch:
		return keysBytes(m.Keys)
	case replica.FetchAnswer:
		n := 0
		for _, o := range m.Objects {
			n += fieldBytes + len(o)
		}
		return n
	case replica.Transfer:
		return itemsBytes(m.Items)
	case replica.AddSeen:
		return entryBytes * len(m.Seen)
	case replica.BeginMoveAnswer:
		return keyParts + keyBytes(m.After)
	}
	return 0
}

func writtenBytes(w *replica.Write) int {
	n := writeBytes + keyBytes(w.Key) + len(w.Value) + len(w.ContentType) + entryBytes*(len(w.Context.Seen)+len(w.Context.Own))
	for _, e := range w.Meta {
		n += metaBytes + len(e.Key) + len(e.Value)
	}
	for i := range w.Also {
		n += fieldBytes + writtenBytes(&w.Also[i])
	}
	return n
}

func itemsBytes(items []replica.Item) int {
	n := 0
	for i := range items {
		n += 2*fieldBytes + keyParts + keyBytes(items[i].Key) + len(items[i].Object)
	}
	return n
}

func keysBytes(keys []replica.Key) int {
	n := 0
	for i := range keys {
		n += fieldBytes + keyParts + keyBytes(keys[i])
	}
	return n
}

func headsBytes(heads []replica.Head) int {
	n := 0
	for i := range heads {
		n += fieldBytes + objectBytes(&heads[i].Object)
	}
	return n
}

// objectBytes returns an upper bound for the encoding of o.
func objectBytes(o *causal.Object) int {
	if isNone(o) {
		return 0
	}
	return causal.SizeBound(*o)
}

func keyBytes(k replica.Key) int { return len(k.Type) + len(k.Bucket) + len(k.Key) }
