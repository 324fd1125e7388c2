package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/process"
)

// WaitServing waits until every member runs, has the ring, and sees all others.
func (c *Cluster) WaitServing(ctx context.Context) error {
	return Wait(ctx, "all members to serve and see each other", func(ctx context.Context) error {
		members := c.Members()
		epochs := make(map[string][]string)
		for _, m := range members {
			if !m.Running() {
				return fmt.Errorf("%s does not run", m.Name)
			}
		}
		err := c.each(ctx, func(_ context.Context, m *Member, s *ringdv1.StatusResponse) error {
			if err := process.CheckServing(s, len(members)); err != nil {
				return fmt.Errorf("%s: %w", m.Name, err)
			}
			if s.Leader == "" {
				return fmt.Errorf("%s knows of no leader", m.Name)
			}
			epoch := s.Epoch.String()
			epochs[epoch] = append(epochs[epoch], m.Name)
			return nil
		})
		if err == nil && len(epochs) > 1 {
			err = fmt.Errorf("the members have different rings: %v", epochs)
		}
		return err
	})
}

// WaitWhole waits until the cluster is whole: every member serves and sees the others, no slot
// moves, no hint is kept, and all owners agree on all keys. It starts anti-entropy sessions instead
// of waiting for the regular ones.
func (c *Cluster) WaitWhole(ctx context.Context) error {
	if err := c.WaitServing(ctx); err != nil {
		return err
	}
	if err := c.Settled(ctx); err != nil {
		return err
	}
	if err := c.hintsDelivered(ctx); err != nil {
		return err
	}
	last := errors.New("the owners were not compared yet")
	for {
		differ, err := c.Verify(ctx)
		if err == nil && len(differ) == 0 {
			return nil
		}
		if err == nil {
			err = errors.New(strings.Join(differ, "; "))
		}
		if ctx.Err() == nil {
			last = err
		}
		_, repairErr := c.Repair(ctx)
		if err := pause(ctx); err != nil {
			return fmt.Errorf("waiting for all owners to agree: %w", errors.Join(last, repairErr, err))
		}
	}
}

func (c *Cluster) hintsDelivered(ctx context.Context) error {
	return Wait(ctx, "all hints to be delivered", func(ctx context.Context) error {
		for _, m := range c.Members() {
			t, err := m.Admin().Transfers(ctx, &ringdv1.TransfersRequest{})
			if err != nil {
				return fmt.Errorf("%s: %w", m.Name, err)
			}
			if n := t.Hints.GetKept(); n > 0 {
				return fmt.Errorf("%s keeps %d hints", m.Name, n)
			}
		}
		return nil
	})
}

// Copied waits until every acknowledged write is at all its owners, even if there was only one copy:
// no slot moves, no hint is kept, and all owners were compared. New writes go on meanwhile.
func (c *Cluster) Copied(ctx context.Context) error {
	if err := c.Settled(ctx); err != nil {
		return err
	}
	if err := c.hintsDelivered(ctx); err != nil {
		return err
	}
	for {
		_, err := c.Repair(ctx)
		if err == nil || ctx.Err() != nil {
			return err
		}
		if err := pause(ctx); err != nil {
			return err
		}
	}
}

// reportedKeysMax is how many differing keys are named.
const reportedKeysMax = 5

// Verify compares all owners of all keys and returns the differences in words. It returns an error if
// some owners could not be compared.
func (c *Cluster) Verify(ctx context.Context) (differ []string, err error) {
	members := c.Members()
	s, err := members[0].Admin().Verify(ctx, &ringdv1.VerifyRequest{List: true})
	if err != nil {
		return nil, err
	}
	err = stream(s, func(v *ringdv1.VerifyProgress) error {
		if len(v.Unreachable) > 0 {
			return errors.New(v.Unreachable[0])
		}
		for _, d := range v.Differences {
			if len(differ) < reportedKeysMax {
				differ = append(differ, fmt.Sprintf("%s/%s: %v", d.Key.GetBucket(), d.Key.GetKey(), d.Copies))
			}
		}
		if v.Done && v.KeysDiffer > 0 {
			differ = slices.Insert(differ, 0, fmt.Sprintf("%d of %d keys differ", v.KeysDiffer, v.KeysCompared))
		}
		return nil
	})
	return differ, err
}

// Repair has every member compare its partitions now, and returns how many keys differed.
func (c *Cluster) Repair(ctx context.Context) (keys uint64, err error) {
	for _, m := range c.Members() {
		s, err := m.Admin().Repair(ctx, &ringdv1.RepairRequest{})
		if err == nil {
			err = stream(s, func(p *ringdv1.RepairProgress) error {
				if p.Done && p.SessionsFailed > 0 {
					return fmt.Errorf("%d comparisons failed: %s", p.SessionsFailed, p.LastError)
				}
				if p.Done {
					keys += p.KeysDiffered
				}
				return nil
			})
		}
		if err != nil {
			return keys, fmt.Errorf("repair by %s: %w", m.Name, err)
		}
	}
	return keys, nil
}

// WaitReleased waits until no joint write holds a key at any member.
func (c *Cluster) WaitReleased(ctx context.Context) error {
	return Wait(ctx, "all joint writes to end", func(ctx context.Context) error {
		for _, m := range c.Members() {
			holds, err := process.Metric(ctx, m.HTTPAddr(), "ringd_vnode_holds")
			if err != nil {
				return fmt.Errorf("%s: %w", m.Name, err)
			}
			if holds > 0 {
				return fmt.Errorf("%s has %v holds", m.Name, holds)
			}
		}
		return nil
	})
}

// WaitGone waits until all removed members have ended. They end by themselves once another member
// tells them that they were removed.
func (c *Cluster) WaitGone(ctx context.Context) error {
	for _, m := range c.all() {
		m.mu.Lock()
		waits := m.mu.gone && m.Running()
		m.mu.Unlock()
		if !waits {
			continue
		}
		select {
		case <-m.Done():
		case <-ctx.Done():
			return fmt.Errorf("%s is out of the cluster and runs on: %w", m.Name, ctx.Err())
		}
	}
	return nil
}

// Quiet describes the problems that remain in a healed cluster: a repair that still finds
// differences, or Merkle trees that don't match the data.
func (c *Cluster) Quiet(ctx context.Context) (wrong []string, err error) {
	keys, err := c.Repair(ctx)
	if err != nil {
		return nil, err
	}
	if keys > 0 {
		wrong = append(wrong, fmt.Sprintf("a repair of owners that agree found %d keys that differ", keys))
	}
	for _, m := range c.Members() {
		s, err := m.Admin().CheckTrees(ctx, &ringdv1.CheckTreesRequest{})
		if err == nil {
			err = stream(s, func(p *ringdv1.CheckTreesProgress) error {
				if len(p.Failed) > 0 {
					return errors.New(p.Failed[0])
				}
				if p.Done && p.EntriesWrong+p.SumsWrong > 0 {
					wrong = append(wrong, fmt.Sprintf("%s: %d entries and %d sums of hash trees were wrong, such as %v",
						m.Name, p.EntriesWrong, p.SumsWrong, p.Wrong))
				}
				return nil
			})
		}
		if err != nil {
			return wrong, fmt.Errorf("hash trees of %s: %w", m.Name, err)
		}
	}
	return wrong, nil
}

func stream[T any](s grpc.ServerStreamingClient[T], each func(*T) error) error {
	for {
		v, err := s.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := each(v); err != nil {
			return err
		}
	}
}
