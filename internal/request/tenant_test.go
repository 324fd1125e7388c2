package request

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// tenantRecorder is an Admission that notes the tenant of each request, and refuses it.
type tenantRecorder struct {
	refusingAdmission
	mu      sync.Mutex
	tenants map[admission.Tenant]bool
	// hasBundle says whether a request had several keys.
	hasBundle bool
}

func (a *tenantRecorder) Admit(t admission.Ticket, r Applicant) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tenants[t.Tenant] = true
	a.hasBundle = a.hasBundle || t.Work >= bundleMin
	a.refusingAdmission.Admit(t, r)
}

// bundlingMember is a member for which the core bundles puts.
type bundlingMember struct{ *instantMember }

func (bundlingMember) PutNewKeys(context.Context, []replica.Write) ([]replica.WriteResult, error) {
	panic("no bundle is admitted")
}

func TestARestoreIsOneTenant(t *testing.T) {
	recorder := &tenantRecorder{tenants: make(map[admission.Tenant]bool)}
	m := newInstant()
	owners := slices.Repeat([][]ring.MemberID{{{1}}}, m.state.Ring.Partitions())
	m.state.Ring = must(m.state.Ring.WithSlots(ring.Epoch{Generation: 1, Number: 2}, owners))
	c := New(bundlingMember{m}, recorder)
	defer c.Close()
	restore := &ringdv1.RestoreRequest{BucketType: replica.DefaultBucketType}
	for i := range 100 {
		key := &ringdv1.Key{BucketType: restore.BucketType, Bucket: fmt.Append(nil, "b", i), Key: []byte("k")}
		restore.Records = append(restore.Records, &ringdv1.Record{Key: key, Siblings: []*ringdv1.Sibling{{Value: []byte("v")}}})
	}
	must(c.Open(Program).Do(t.Context(), restore))
	equal(t, "bundles were tried", recorder.hasBundle, true)
	equal(t, "tenants", len(recorder.tenants), 1)
}
