package vnode

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/changelog"
	"github.com/ringd/ringd/vnode/internal/records"
)

// exportLog answers another site with the objects in m.Cell (a subset of the partition's keys) that
// have changed since that site's position in the change log.
func (p *partition) exportLog(m replica.ExportLog) error {
	c, err := p.openCell(m.Cell, 0)
	if err != nil {
		return err
	}
	if !p.view.Types[c.Type].Feed.IsOn() {
		return replica.Errorf(replica.KindUnavailable,
			"bucket type %q keeps no change feed, which replication between sites requires",
			c.Type)
	}
	l, err := p.objects.ownChangeLog(c.Type)
	if err != nil {
		return err
	}
	var changed []records.StoredObject
	answer, err := l.Export(changelog.ExportRequest{
		Told: m.Told.Common(), Last: m.Last, BytesMax: m.BytesMax, IsWanted: c.has,
		Take: func(s records.StoredObject) bool {
			if changelog.ReaderHas(c.vectorOf(m.Told, s.Key), s.Object) {
				return false
			}
			changed = append(changed, s)
			return true
		},
	})
	if err != nil {
		return err
	}
	return c.export(changed, answer)
}

// exportRange answers another site with the objects between m.From and m.To that differ from the
// versions which that site has listed in m.Theirs.
func (p *partition) exportRange(m replica.ExportRange) error {
	c, err := p.openCell(m.Cell, m.Incarnation)
	if err != nil {
		return err
	}
	equal := make(map[replica.Entry]bool, len(m.Theirs))
	for _, e := range m.Theirs {
		equal[e] = true
	}
	var differing []records.StoredObject
	held := make(map[replica.Key]bool)
	room := max(0, min(m.BytesMax, p.x.config.AnswerBytes))
	next, err := c.scan(m.From, m.To, func(s records.StoredObject) bool {
		if room < 0 || len(differing) == p.x.config.AnswerEntries {
			return false
		}
		held[s.Key] = true
		if !equal[replica.Entry{Key: s.Key, Version: siblingsVersion(s.Object)}] {
			differing = append(differing, s)
			room -= len(s.Key.Key) + max(len(s.Encoded), replica.SizeOf(s.Object).Bytes)
		}
		return true
	})
	if err != nil {
		return err
	}
	for _, e := range m.Theirs {
		if !held[e.Key] && e.Key.IsBetween(m.From, next) {
			differing = append(differing, records.StoredObject{Key: e.Key})
		}
	}
	if len(differing) > 0 && len(m.Theirs) > 0 {
		// If a loss has uncovered an older record, the other site would drop the newer value.
		if err := p.verify(); err != nil {
			return err
		}
	}
	return c.export(differing, replica.ExportAnswer{Done: next == m.To, Next: next})
}

// export adds objects to an answer, and sends it. The caller must have read them in this call of
// Executor.Step. Otherwise the vectors in answer.Known could cover newer writes that the objects
// lack, and the other site would drop those as overwritten.
func (c replicationCell) export(objects []records.StoredObject, answer replica.ExportAnswer) error {
	for _, s := range objects {
		c.p.batch.PrefetchValues(s.Key, s.Object)
	}
	if err := c.p.batch.Reads.Check(); err != nil {
		return err
	}
	if slices.ContainsFunc(objects, func(s records.StoredObject) bool { return len(s.Encoded) == 0 }) {
		if err := c.p.trees.CheckNoneLost(); err != nil {
			return err
		}
	}
	for _, s := range objects {
		_, encoded, err := c.p.batch.Whole(s)
		if err != nil {
			return err
		}
		answer.Items = append(answer.Items, replica.Item{Key: s.Key, Object: encoded})
	}
	answer.Known = c.known()
	answer.Incarnation = c.p.ownership.incarnation
	answer.DiskFull = c.p.view.RefusesWrites
	c.p.answerAfterAll(answer)
	return nil
}
