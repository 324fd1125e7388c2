package wire

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func genRanges(t *rapid.T) replica.Message {
	if rapid.Bool().Draw(t, "is answer") {
		return replica.RangesAnswer{Answers: genList(t, func(t *rapid.T) replica.Message {
			if rapid.Bool().Draw(t, "failed") {
				return replica.Failure{Err: &replica.Error{Kind: replica.KindNotOwner, Message: genText(t, "text")}}
			}
			return replica.PartsAnswer{Seen: genVector(t), Done: rapid.Bool().Draw(t, "done")}
		})}
	}
	return genRangesRequest(t)
}

func genRangesRequest(t *rapid.T) replica.Ranges {
	return replica.Ranges{
		Range: replica.Range{
			Verified: rapid.Bool().Draw(t, "verified"),
			Type:     genText(t, "type"), Bucket: genText(t, "bucket"), Keys: replica.KeyRange{From: genText(t, "from"), To: genText(t, "to")},
			Reverse: rapid.Bool().Draw(t, "reverse"), Limit: rapid.IntRange(0, maxUint32).Draw(t, "limit"), Heads: rapid.Bool().Draw(t, "heads"),
			BytesMax: rapid.IntRange(0, maxUint32).Draw(t, "bytes"), Index: genText(t, "index"),
		},
		Partitions: rapid.SliceOfN(rapid.Make[ring.PartitionID](), 1, 5).Draw(t, "partitions"),
	}
}

func goldenFrameOfRanges(t testing.TB) *peerpb.Frame {
	return frameOf(t, []replica.Message{
		replica.Ranges{
			Range:      replica.Range{Type: "t", Bucket: "b\xff", Keys: replica.KeyRange{From: "a", To: "z"}, Reverse: true, Limit: 10, BytesMax: 4096, Heads: true},
			Partitions: []ring.PartitionID{0, 255},
		},
		replica.RangesAnswer{Answers: []replica.Message{
			replica.PartsAnswer{Names: []string{"k"}, Objects: [][]byte{[]byte("object")}, Done: true},
			replica.Failure{Err: replica.Errorf(replica.KindNotOwner, "fenced")},
		}},
	}, false)
}

func genMemberScan(t *rapid.T) replica.Message {
	if rapid.Bool().Draw(t, "is request") {
		m := genRangesRequest(t)
		return replica.MemberScan{
			Range: m.Range, Partitions: m.Partitions,
			VersionsOnly: rapid.IntRange(0, len(m.Partitions)).Draw(t, "versions"), ExpiredBy: rapid.Int64().Draw(t, "expired by"),
		}
	}
	partition := rapid.Make[ring.PartitionID]()
	return replica.MemberPage{
		Through: genText(t, "through"),
		Entries: genList(t, func(t *rapid.T) replica.ScanEntry {
			return replica.ScanEntry{
				Name: genText(t, "name"), Partition: partition.Draw(t, "partition"), Object: genBytes(t, "object"),
				State: replica.ScanState(rapid.IntRange(0, 2).Draw(t, "state")), Version: rapid.Uint64().Draw(t, "version"),
			}
		}),
		Refused: genList(t, func(t *rapid.T) replica.ScanRefusal {
			return replica.ScanRefusal{Partition: partition.Draw(t, "refused"), Err: &replica.Error{Kind: replica.KindNotOwner, Message: genText(t, "text")}}
		}),
	}
}

func goldenFrameOfScans(t testing.TB) *peerpb.Frame {
	return frameOf(t, []replica.Message{
		replica.MemberScan{
			Range:      replica.Range{Type: "t", Bucket: "b", Index: "i", Keys: replica.KeyRange{From: "a"}, Limit: 10, BytesMax: 4096},
			Partitions: []ring.PartitionID{0, 7, 255}, VersionsOnly: 1, ExpiredBy: 1000,
		},
		replica.MemberPage{
			Entries: []replica.ScanEntry{{Name: "k", Partition: 7, State: replica.ScanUnsure, Version: 9, Object: []byte("object")}},
			Through: "l",
			Refused: []replica.ScanRefusal{{Partition: 255, Err: replica.Errorf(replica.KindNotOwner, "fenced")}},
		},
	}, false)
}
