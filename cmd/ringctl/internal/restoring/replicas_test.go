package restoring

import (
	"testing"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
)

func TestATypeThatHadAllReplicasGetsAll(t *testing.T) {
	c := newTarget(t)
	c.BucketType = "t"
	for _, row := range []struct {
		replicas    uint32
		saved, want string
	}{
		{1, "n:1 r{symbol:QUORUM} w{symbol:ALL}", "n:3 r{symbol:QUORUM} w{symbol:ALL}"},
		{1, "n:1 r{number:1} w{number:1} dw{number:1}", "n:3 r{symbol:QUORUM} w{symbol:QUORUM} dw{symbol:QUORUM}"},
		{2, "n:2 r{number:1} w{number:2}", "n:3 r{number:1} w{symbol:ALL}"},
		{2, "n:2 pr{number:2} pw{number:1}", "n:3 pr{symbol:ALL} pw{number:1}"},
		{2, "n:2 r{number:1} w{number:1}", "n:3 r{number:1} w{number:1}"},
		{2, "n:1", "n:1"},
	} {
		var b backup
		b.BucketTypes = backupfile.BucketTypes{{Name: DefaultBucketType, N: row.replicas}, typeOf(t, row.saved)}
		var got *ringdv1.BucketType
		_, err := c.restore(b, func(request any) (any, error) {
			if r, ok := request.(*ringdv1.CreateBucketTypeRequest); ok {
				got = r.BucketType
				return new(ringdv1.CreateBucketTypeResponse), nil
			}
			return nil, nil
		})
		if err != nil || !proto.Equal(got, typeOf(t, row.want)) || c.noted("t has n=3") != (got.N == 3) {
			t.Errorf("%+v: got %v, %v, and the notes %q", row, got, err, c.notes)
		}
	}
}
