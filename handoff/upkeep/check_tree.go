package upkeep

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// CheckTree is an event: the machine checks the Merkle trees of this member's vnode of a partition
// against the data, and corrects them. The check reads as fast as the throttle allows.
type CheckTree struct {
	Partition ring.PartitionID
	// The field Then is the callback that receives the report. An error means that the check is
	// incomplete.
	Then func(TreeReport, error)

	// retries is how often a page that fails is asked for again.
	retries int
}

// TreeReport is the result of checking a vnode's Merkle trees against its data.
type TreeReport struct {
	Records int           // records that were checked
	Wrong   []replica.Key // keys whose entries in the trees were wrong
	Hashes  int           // the number of wrong hashes in the Merkle trees
	Corrupt int           // keys whose records are corrupt, or whose large values are corrupt or missing
}

func (m *Machine) checkTree(c CheckTree) {
	m.checkRecords(c, replica.CheckTree{Limit: m.config.Pages.Check}, TreeReport{})
}

// checkPage asks the member's vnode to check one page. It retries a failure, unless the disk has caused it.
func (m *Machine) checkPage(c CheckTree, question replica.Message, then func(a replica.CheckAnswer, ok bool)) {
	m.do(Ask{To: m.config.Self, Partition: c.Partition, Message: question}, func(d Done) {
		answer, ok := d.Answer.(replica.CheckAnswer)
		failure, isFailure := d.Answer.(replica.Failure)
		hasDiskFailed := isFailure && failure.Err.Kind == replica.KindStorage
		if ok || hasDiskFailed || c.retries == 0 {
			then(answer, ok)
			return
		}
		c.retries--
		m.do(Pause{For: m.config.Pace.Losses}, func(Done) { m.checkPage(c, question, then) })
	})
}

// checkRecords checks the Merkle tree entries against the stored records, page by page.
func (m *Machine) checkRecords(c CheckTree, question replica.CheckTree, report TreeReport) {
	m.checkPage(c, question, func(a replica.CheckAnswer, ok bool) {
		if !ok {
			c.Then(report, errNotChecked(c.Partition))
			return
		}
		report.Records += a.Checked
		report.Wrong = append(report.Wrong, a.Keys...)
		report.Hashes += a.Hashes
		report.Corrupt += a.Corrupt
		m.charge(a.Bytes, func() {
			if a.Done {
				m.checkHashes(c, 1, 0, report)
				return
			}
			question.Started, question.After = true, a.Last
			m.checkRecords(c, question, report)
		})
	})
}

// checkHashes checks the hashes in the Merkle trees against their entries, page by page. There is one
// tree for each class (the keys with the same replication factor). The check starts at the given
// class and leaf.
func (m *Machine) checkHashes(c CheckTree, class int, from uint32, report TreeReport) {
	if class > replica.ClassesOf(m.ring()).Count() {
		c.Then(report, nil)
		return
	}
	// Only the number of entries ends a page, because most leaves have none, and each page waits for a sync.
	to := m.leaves()
	question := replica.CheckHashes{
		Class: class,
		Range: replica.LeafRange{From: from, To: to},
		Limit: m.config.Pages.Check,
	}
	m.checkPage(c, question, func(a replica.CheckAnswer, ok bool) {
		if !ok {
			c.Then(report, errNotChecked(c.Partition))
			return
		}
		report.Wrong = append(report.Wrong, a.Keys...)
		report.Hashes += a.Hashes
		m.charge(a.Bytes, func() {
			if next := to - a.LeavesLeft; next < to {
				m.checkHashes(c, class, next, report)
			} else {
				m.checkHashes(c, class+1, 0, report)
			}
		})
	})
}

func errNotChecked(p ring.PartitionID) error {
	return replica.Errorf(replica.KindUnavailable,
		"partition %d could not be checked: its vnode refused the request or did not answer", p)
}
