package request

import (
	"testing"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// refusing is an Admission that refuses and counts all requests.
type refusing struct{ refused int }

func (a *refusing) Admit(_ admission.Class, _ string, r Applicant) {
	a.refused++
	r.Refuse(replica.Errorf(replica.KindOverloaded, "refused"))
}

func (*refusing) Leave(admission.Class) {}

func TestRefusedBundleEndsNoPut(t *testing.T) {
	gate, o := new(refusing), new(offers)
	c := New(struct{ Member }{}, gate)
	defer c.Close()
	for i := range bundleMin {
		o.all = append(o.all, offer{index: i, write: new(replica.Write)})
	}
	c.putBundles(t.Context(), o, func(put offer, _ quorum.Result, err error) { t.Errorf("put %d has ended with %v", put.index, err) })
	if gate.refused != 1 {
		t.Errorf("%d requests came to admission, want the one bundle", gate.refused)
	}
}
