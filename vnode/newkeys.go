package vnode

import "github.com/ringd/ringd/replica"

// errNoNewKey answers a Coordinate of whose NewKeys the vnode takes none.
var errNoNewKey = replica.Errorf(replica.KindAborted, "none of the keys is known to be new")

// probedMin is the least number of keys that is worth a probe, for which all vnodes of the executor wait.
const probedMin = 16

// probe has the engine say which of the n keys of a bundle are new, if the table of versions can't.
func (p *partition) probe(n int, key func(int) replica.Key) {
	if n < probedMin || p.x.versions.IsComplete(uint32(p.id)) {
		return
	}
	diskKeys := make([][]byte, n)
	for i := range diskKeys {
		diskKeys[i] = p.batch.DiskKey(key(i))
	}
	p.x.versions.Probe(diskKeys)
}

// isNew reports whether the vnode can tell without a read that it has no record of a key.
func (p *partition) isNew(k replica.Key) bool {
	diskKey := p.batch.DiskKey(k)
	return !p.batch.Changes(diskKey) && p.x.versions.IsAbsent(diskKey)
}

// findNew tells a coordinator which keys are new here.
func (p *partition) findNew(m replica.FindNew) error {
	if err := p.ownership.checkComplete(); err != nil {
		return err
	}
	p.probe(len(m.Keys), func(i int) replica.Key { return m.Keys[i] })
	answer := replica.FindNewAnswer{IsNew: make([]bool, len(m.Keys))}
	for i, k := range m.Keys {
		answer.IsNew[i] = p.isNew(k)
	}
	p.answerAfterAll(answer) // the removal of a record may not be durable yet
	return nil
}

// coordinateNew does what coordinate does, for each put of m.NewKeys whose key is new. It leaves the other puts out, because
// each of them may need a read of the disk, and all vnodes of the executor would wait for these reads.
func (p *partition) coordinateNew(m replica.Coordinate) error {
	if err := p.view.CheckType(m.Write.Key.Type); err != nil {
		return err
	}
	if err := p.view.CheckRoom(false); err != nil {
		return err
	}
	if m.NewKeys[0].IfAbsent { // a majority has just found these keys new
		p.probe(len(m.NewKeys), func(i int) replica.Key { return m.NewKeys[i].Key })
	}
	var answer replica.Prepared
	for i := range m.NewKeys {
		if m.Write = m.NewKeys[i]; !p.isNew(m.Write.Key) {
			continue
		}
		put, err := p.prepare(m)
		if err != nil {
			continue // nothing was saved, and the put gets this error when it comes by itself
		}
		if err := p.save(put.before, put.after, put.encoded); err != nil {
			failure := p.x.readFailed(err)
			failure.MaybeApplied = len(answer.Taken) > 0
			return failure
		}
		if len(answer.Taken) == 0 {
			left := len(m.NewKeys) - i
			answer = replica.Prepared{Object: put.encoded, Dot: put.dot, Also: make([]replica.Item, 0, left-1), Taken: make([]int, 0, left)}
		} else {
			answer.Also = append(answer.Also, replica.Item{Key: m.Write.Key, Object: put.encoded})
		}
		answer.Taken = append(answer.Taken, i)
	}
	if len(answer.Taken) == 0 {
		return errNoNewKey
	}
	answer.Seen = p.history.Seen()
	p.answerNow(answer)
	p.answerAfterAll(replica.Committed{})
	return nil
}
