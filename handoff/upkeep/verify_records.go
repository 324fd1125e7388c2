package upkeep

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// queueVerification lets the vnode of p finish the comparison of its records with its Merkle trees,
// which a request has begun. One vnode scans at a time.
func (m *Machine) queueVerification(p ring.PartitionID) {
	if slices.Contains(m.unverified, p) {
		return
	}
	m.unverified = append(m.unverified, p)
	if len(m.unverified) == 1 {
		m.continueVerification()
	}
}

// continueVerification has the first vnode in the queue scan further records. A vnode that fails
// leaves the queue, until another request needs its scan.
func (m *Machine) continueVerification() {
	m.do(Ask{To: m.config.Self, Partition: m.unverified[0], Message: replica.VerifyRecords{}}, func(d Done) {
		if f, ok := d.Answer.(replica.Failure); !ok || f.Err.RetryAfter != replica.AskAgain {
			m.unverified = m.unverified[1:]
		}
		if len(m.unverified) > 0 {
			m.charge(replica.VerifiedBytes, m.continueVerification)
		}
	})
}
