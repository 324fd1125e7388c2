package ordered

import (
	"slices"

	"github.com/ringd/ringd/internal/format/scanpage"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// scanFanout is the Fanout of a replica.MemberScan. It asks each executor for one page.
type scanFanout struct {
	scan  replica.MemberScan
	asked [][]ring.PartitionID // by VnodeRequest.Index
	pages []replica.MemberPage
}

func newScanFanout(request replica.Envelope, m replica.MemberScan, executors int) (Fanout, []VnodeRequest) {
	f := &scanFanout{scan: m}
	objects, versions := make([][]ring.PartitionID, executors), make([][]ring.PartitionID, executors)
	for i, id := range m.Partitions {
		if x := int(id) % executors; i < len(m.Partitions)-m.VersionsOnly {
			objects[x] = append(objects[x], id)
		} else {
			versions[x] = append(versions[x], id)
		}
	}
	var asks []VnodeRequest
	for x := range executors {
		share := scanpage.Narrow(m, objects[x], versions[x])
		if len(share.Partitions) == 0 {
			continue
		}
		request.Partition = share.Partitions[0] // selects the executor
		request.Message = share
		asks = append(asks, VnodeRequest{len(asks), request})
		f.asked = append(f.asked, share.Partitions)
	}
	return f, asks
}

// Take implements Fanout.
func (f *scanFanout) Take(index int, answer replica.Message) (more []VnodeRequest, whole replica.Message) {
	page, isPage := answer.(replica.MemberPage)
	if !isPage {
		page = scanpage.RefuseAll(f.asked[index], answer.(replica.Failure).Err)
	}
	f.pages = append(f.pages, page)
	if len(f.pages) < len(f.asked) {
		return nil, nil
	}
	page = scanpage.Order{Reverse: f.scan.Range.Reverse}.Merge(f.pages)
	isOtherKind := func(r replica.ScanRefusal) bool { return r.Err.Kind != page.Refused[0].Err.Kind }
	if len(page.Refused) == len(f.scan.Partitions) && !slices.ContainsFunc(page.Refused, isOtherKind) {
		return nil, replica.Failure{Err: page.Refused[0].Err} // only a Failure brings the sender a newer ring
	}
	return nil, page
}
