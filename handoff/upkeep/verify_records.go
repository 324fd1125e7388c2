package upkeep

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Verification describes a vnode's scan for records that its disk may have lost.
type Verification struct {
	Partition ring.PartitionID
	// Began is zero while the scan waits for those of other vnodes.
	Began time.Time
	// Bytes estimates how much the scan has read.
	Bytes int64
}

// Verifications returns the scan that is running, followed by those that wait.
func (m *Machine) Verifications() []Verification {
	if len(m.unverified) == 0 {
		return nil
	}
	all := []Verification{m.verification}
	for _, p := range m.unverified[1:] {
		all = append(all, Verification{Partition: p})
	}
	return all
}

// queueVerification lets the vnode of p finish the comparison of its records with its Merkle trees,
// which a request has begun. One vnode scans at a time.
func (m *Machine) queueVerification(p ring.PartitionID) {
	if slices.Contains(m.unverified, p) {
		return
	}
	m.unverified = append(m.unverified, p)
	if len(m.unverified) == 1 {
		m.verification = Verification{Partition: p, Began: m.now}
		m.continueVerification()
	}
}

// continueVerification has the first vnode in the queue scan further records. A vnode that fails
// leaves the queue, until another request needs its scan.
func (m *Machine) continueVerification() {
	m.do(Ask{To: m.config.Self, Partition: m.unverified[0], Message: replica.VerifyRecords{}}, func(d Done) {
		m.verification.Bytes += replica.VerifiedBytes
		if f, ok := d.Answer.(replica.Failure); !ok || f.Err.RetryAfter != replica.AskAgain {
			m.unverified = m.unverified[1:]
			if len(m.unverified) == 0 {
				return
			}
			m.verification = Verification{Partition: m.unverified[0], Began: m.now}
		}
		m.charge(replica.VerifiedBytes, m.continueVerification)
	})
}
