package layout

import "encoding/binary"

// The sizes of bbolt's structures, and the offsets of the fields in a meta page.
const (
	pageHeaderBytes   = 16
	elementBytes      = 16
	bucketHeaderBytes = 16
	metaBytes         = 80

	metaPageSize    = 24
	metaRoot        = 32
	metaFreelist    = 48
	metaTransaction = 64
)

// boltFile is the bbolt file that holds a raft log.
type boltFile struct {
	content   []byte
	pageBytes int
	records   Records
}

func (f boltFile) uint16(at int) int { return int(binary.NativeEndian.Uint16(f.content[at:])) }
func (f boltFile) uint32(at int) int { return int(binary.NativeEndian.Uint32(f.content[at:])) }
func (f boltFile) uint64(at int) int { return int(binary.NativeEndian.Uint64(f.content[at:])) }

// ofBolt returns the records of the last transaction. The file also has unused copies of its pages.
func ofBolt(content []byte) Records {
	f := boltFile{content: content, records: Records{}}
	f.pageBytes = f.uint32(metaPageSize)
	meta := 0
	if f.uint64(f.pageBytes+metaTransaction) > f.uint64(metaTransaction) {
		meta = f.pageBytes
	}
	f.records.add("meta-page", meta, metaBytes)
	if page := f.uint64(meta + metaFreelist); page > 0 {
		at := page * f.pageBytes
		f.records.add("freelist", at, pageHeaderBytes+8*f.elements(at))
	}
	f.visit(f.uint64(meta+metaRoot)*f.pageBytes, "")

	// A start does not apply the entries that a snapshot covers, so the newest are a kind of their own.
	const newEntries = 4
	if entries := f.records["entry"]; len(entries) > newEntries {
		f.records["entry"] = entries[:len(entries)-newEntries]
		f.records["new-entry"] = entries[len(entries)-newEntries:]
	}
	return f.records
}

// elements returns the number of elements in the page at an offset.
func (f boltFile) elements(page int) int { return f.uint16(page + 10) }

// visit adds the records in and below the page at an offset, which belongs to the named bucket.
func (f boltFile) visit(page int, bucket string) {
	f.records.add("page-header", page, pageHeaderBytes+elementBytes*f.elements(page))
	isBranch := f.uint16(page+8) == 1
	for i := range f.elements(page) {
		element := page + pageHeaderBytes + i*elementBytes
		if isBranch {
			f.records.add("key", element+f.uint32(element), f.uint32(element+4))
			f.visit(f.uint64(element+8)*f.pageBytes, bucket)
			continue
		}
		key := element + f.uint32(element+4)
		value := key + f.uint32(element+8)
		end := value + f.uint32(element+12)
		switch isBucket := f.uint32(element) == 1; {
		case isBucket:
			f.records.add("bucket", key, value+bucketHeaderBytes-key)
			root := f.uint64(value) * f.pageBytes
			if root == 0 {
				root = value + bucketHeaderBytes // a small bucket has its page inline
			}
			f.visit(root, string(f.content[key:value]))
		case bucket == "logs":
			f.records.add("key", key, value-key)
			f.records.add("entry", value, end-value)
		default:
			f.records.add("vote", key, end-key)
		}
	}
}
