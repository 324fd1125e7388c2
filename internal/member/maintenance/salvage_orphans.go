package maintenance

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// The owners may have given up writes of the disk that is salvaged (see replica.Classes.MarksOf). They take
// such a value for deleted, even if they have never had it. To merge it would remove the value that
// it has replaced, and leave the key without any. So it is *in doubt*, like a missing strict key.

const errGivenUp = inDoubtError(
	"was lost or deleted since, and the owners can't tell which: --in-doubt writes such values, except for exactly-once increments")

// salvageHeads is how many keys are looked up at an owner at a time.
const salvageHeads = 256

// withoutDoubts returns the items that may be merged at the owners of p, and reports the
// others as left. If the operator has asked for it, it returns these too, as new writes.
func (s *salvageJob) withoutDoubts(ctx context.Context, p ring.PartitionID, items []replica.Item) []replica.Item {
	owners, seen, err := s.seenOfOwners(ctx, p)
	if err != nil {
		s.reportLeft(p, len(items), fmt.Errorf("partition %d: %w", p, err))
		return nil
	}
	classes := replica.ClassesOf(s.runner.node.State().Ring)
	var sound []replica.Item
	for chunk := range slices.Chunk(items, salvageHeads) {
		known := sync.OnceValue(func() []causal.Vector { return s.contextsAt(ctx, p, owners, chunk) })
		for i, item := range chunk {
			o, _ := causal.DecodeObject(item.Object) // the caller has decoded it before
			isLost := func(v causal.Sibling) bool { return !seen.Covers(v.Dot) && !known()[i].Covers(v.Dot) }
			if !s.scope.InDoubt {
				if err := s.checkLostWrites(ctx, item.Key, o, seen, isLost); err != nil {
					s.reportLeft(p, 1, fmt.Errorf("partition %d: %w", p, err))
					continue
				}
			}
			isInDoubt := func(v causal.Sibling) bool {
				return !v.Tombstone && classes.IsMarked(seen, v.Dot) && !known()[i].Covers(v.Dot)
			}
			switch {
			case !slices.ContainsFunc(o.Siblings, isInDoubt):
				sound = append(sound, item)
			case s.scope.InDoubt && s.mayWriteAnew(item.Key, o):
				item.Object = causal.AppendObject(nil, s.writtenAnew(o, isInDoubt))
				sound = append(sound, item)
			default:
				s.reportLeft(p, 1, fmt.Errorf("partition %d: the value of %q in bucket %q %w", p, item.Key.Key, item.Key.Bucket, errGivenUp))
			}
		}
	}
	return sound
}

// seenOfOwners returns those of the owners of p that answer, and the join of their seen
// vectors. It first keeps them from giving up writes for which that vector has no mark.
func (s *salvageJob) seenOfOwners(
	ctx context.Context, p ring.PartitionID,
) (owners []ring.MemberID, seen causal.Vector, _ error) {
	if _, err := s.runner.AskOwn(ctx, p, replica.Salvaging{}); err != nil {
		return nil, nil, err
	}
	for _, id := range s.runner.node.State().Ring.Owners(p) {
		if status, ok := s.ask(ctx, p, id, replica.Status{}).(replica.StatusAnswer); ok {
			owners = append(owners, id)
			seen = seen.Join(status.Seen)
		}
	}
	if len(owners) == 0 {
		return nil, nil, replica.Errorf(replica.KindUnavailable, "none of the owners answers")
	}
	return owners, seen, nil
}

// contextsAt returns, for each item, the join of the contexts that the owners have for its key.
func (s *salvageJob) contextsAt(
	ctx context.Context, p ring.PartitionID, owners []ring.MemberID, items []replica.Item,
) []causal.Vector {
	var question replica.Heads
	for _, item := range items {
		question.Keys = append(question.Keys, item.Key)
	}
	contexts := make([]causal.Vector, len(items))
	for _, id := range owners {
		answer, _ := s.ask(ctx, p, id, question).(replica.HeadsAnswer)
		for i := range min(len(answer.Heads), len(items)) {
			contexts[i] = contexts[i].Join(answer.Heads[i].Object.Context)
		}
	}
	return contexts
}

// ask returns the answer of a member's vnode, or nil if there is none.
func (s *salvageJob) ask(ctx context.Context, p ring.PartitionID, id ring.MemberID, m replica.Message) replica.Message {
	if !s.runner.coord.Reaches(id) {
		return nil
	}
	env := replica.Envelope{To: id, Epoch: s.runner.node.State().Ring.Epoch(), Partition: p, Message: m}
	answer, _ := s.runner.askWithRetries(ctx, env)
	return answer
}

// mayWriteAnew reports false for an exactly-once increment. The counter's sum may include it already.
func (s *salvageJob) mayWriteAnew(k replica.Key, o causal.Object) bool {
	isCounter := s.runner.node.State().BucketTypes[k.Type].Data.Kind == crdt.Counter
	return !isCounter || !slices.ContainsFunc(o.Siblings, func(v causal.Sibling) bool { return v.Once })
}

// writtenAnew gives the chosen siblings of o to actors that no seen vector has. The context still
// covers their old dots, so another salvage finds them known.
func (s *salvageJob) writtenAnew(o causal.Object, isChosen func(causal.Sibling) bool) causal.Object {
	o.Siblings = slices.Clone(o.Siblings)
	for i := range o.Siblings {
		if v := &o.Siblings[i]; isChosen(*v) {
			v.Dot.Actor ^= s.salt
			o.Context = o.Context.With(v.Dot)
		}
	}
	slices.SortFunc(o.Siblings, func(a, b causal.Sibling) int { return a.Dot.Compare(b.Dot) })
	return o
}
