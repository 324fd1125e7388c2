package group

import "slices"

// This file has the steps of a transaction, in their order.

func (r *Round) lock(s *Step) Result {
	g, namesBytes := r.group, sizeOfTexts(s.Names)
	for _, in := range g.Intents {
		namesBytes += sizeOfTexts(in.names)
	}
	switch own, holder := g.IntentOf(s.Transaction), g.holderOf(s.Names...); {
	case own == nil && s.Kind == StepLockMore:
		return Result{Outcome: Aborted}
	case holder != nil:
		return holder.blocks(r.draft.Earliest)
	case namesBytes > r.draft.BytesMax:
		return Result{Outcome: TooLarge}
	case own == nil:
		g.Intents = append(g.Intents, Intent{Transaction: s.Transaction, since: r.draft.Earliest.UnixMilli()})
	}
	own := g.IntentOf(s.Transaction)
	own.names, r.hasEffect = append(own.names, s.Names...), true
	slices.Sort(own.names)
	if entries := g.EntriesOf(s.Names); SizeOf(entries) <= resultBytesMax {
		return Result{Entries: entries}
	}
	return Result{Outcome: Unread}
}

func (r *Round) stage(s *Step) Result {
	own := r.group.IntentOf(s.Transaction)
	switch {
	case own == nil:
		return Result{Outcome: Aborted}
	case !r.hasRoomFor(s.Entries):
		return Result{Outcome: TooLarge}
	}
	for _, e := range s.Entries {
		r.noteWrite(r.group.Entry(e.Name), e)
	}
	own.Writes = s.Entries
	return Result{}
}

func (r *Round) commit(s *Step) Result {
	if staged := r.stage(s); staged.Outcome != Done {
		return staged
	}
	if len(s.Others) > 0 {
		r.group.Commits = append(r.group.Commits, Commit{ID: s.Transaction.ID, Others: s.Others})
	}
	return r.finish(s)
}

func (r *Round) decide(s *Step) Result {
	if r.group.HasCommitted(s.Transaction) {
		return Result{}
	}
	r.release(s)
	return Result{Outcome: Aborted}
}

func (r *Round) finish(s *Step) Result {
	if own := r.group.IntentOf(s.Transaction); own != nil {
		r.group.Put(own.Writes...)
	}
	return r.release(s)
}

func (r *Round) release(s *Step) Result {
	if g := r.group; g.IntentOf(s.Transaction) != nil {
		g.Intents, r.hasEffect = slices.DeleteFunc(g.Intents, func(in Intent) bool { return in.ID == s.Transaction.ID }), true
	}
	return Result{}
}

func (r *Round) forget(s *Step) Result {
	if g := r.group; g.HasCommitted(s.Transaction) {
		g.Commits, r.hasEffect = slices.DeleteFunc(g.Commits, func(c Commit) bool { return c.ID == s.Transaction.ID }), true
	}
	return Result{}
}

// hasRoomFor reports whether the group stays within its limit after the writes, or at least does not grow.
func (r *Round) hasRoomFor(writes []Entry) bool {
	growth := r.group.growthBy(writes)
	return growth <= 0 || r.group.promisedBytes()+growth <= r.draft.BytesMax
}

func (g *Group) growthBy(writes []Entry) (bytes int) {
	for _, e := range writes {
		bytes += e.size() - g.Entry(e.Name).size()
	}
	return bytes
}

// promisedBytes returns the size that the entries may reach by the writes that are staged.
func (g *Group) promisedBytes() int {
	bytes := g.bytes
	for _, in := range g.Intents {
		bytes += max(g.growthBy(in.Writes), 0)
	}
	return bytes
}
