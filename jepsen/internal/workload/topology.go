package workload

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/history"
)

const (
	// setting is the setting that clients change. It has no effect on this workload, and no upper
	// bound: each operation uses a higher value, and operations that fail at once use up thousands.
	setting = "batch_max"
	// settingFirst is more than the setting's default.
	settingFirst = 1000
	// creators is how many clients try to create the same bucket type, on average.
	creators = 3
	// topologyEvery is how long a client waits between two operations. All changes go through one log,
	// and every bucket type stays.
	topologyEvery = 50 * time.Millisecond
)

// topologyWorkload has clients change the cluster state through different members.
type topologyWorkload struct{ next atomic.Int64 }

func (*topologyWorkload) Name() string { return "topology" }

func (*topologyWorkload) Property() string {
	return "changes of what is agreed on are linearizable, and no member goes back behind what it showed or acknowledged"
}

func (*topologyWorkload) Setup(context.Context, *Session) error { return nil }

// The kinds of operations. The value of a bucket type is its default_ttl. Each client that tries to
// create the type uses another one.
const (
	kindSet     = "set"
	kindSetting = "setting"
	kindCreate  = "create"
	kindType    = "type"
	// refused is the value of a create that was answered with "exists already".
	refused = "refused"
)

func typeName(n int64) string { return fmt.Sprintf("type-%d", n/creators) }

func (w *topologyWorkload) Run(running context.Context, s *Session) {
	// The last requests may finish. On slow disks they are a large share of all.
	ctx := context.WithoutCancel(running)
	for running.Err() == nil {
		m, n := s.any(), w.next.Add(1)
		switch s.Rand.IntN(4) {
		case 0:
			w.set(ctx, s, m, n, false)
		case 1:
			w.create(ctx, s, m, n)
		case 2:
			lookAtType(ctx, s, m, typeName(s.Rand.Int64N(n)), false)
		default:
			lookAtSetting(ctx, s, m, false)
		}
		wait(running, topologyEvery)
	}
}

func wait(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

func (w *topologyWorkload) set(ctx context.Context, s *Session, m Member, n int64, final bool) history.Op {
	op := history.Op{Kind: kindSet, Write: true, Key: setting, Value: fmt.Sprint(settingFirst + n), Final: final}
	return s.Do(ctx, m, op, inOneIncarnation(m, func(ctx context.Context, op *history.Op) error {
		_, err := m.Admin.UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{
			Values: map[string]string{setting: op.Value},
		})
		return err
	}))
}

func (w *topologyWorkload) create(ctx context.Context, s *Session, m Member, n int64) {
	op := history.Op{Kind: kindCreate, Write: true, Key: typeName(n), Value: fmt.Sprint(n)}
	s.Do(ctx, m, op, func(ctx context.Context, op *history.Op) error {
		ttl := durationpb.New(time.Duration(n) * time.Hour)
		_, err := m.Admin.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{
			BucketType: &ringdv1.BucketType{Name: op.Key, DefaultTtl: ttl},
		})
		// A removed member refuses with the same code, so the text decides.
		if status.Code(err) == codes.FailedPrecondition && strings.Contains(err.Error(), "exists already") {
			op.Values = []string{refused}
		}
		return err
	})
}

func lookAtSetting(ctx context.Context, s *Session, m Member, final bool) history.Op {
	return s.Do(ctx, m, history.Op{Kind: kindSetting, Key: setting, Final: final},
		inOneIncarnation(m, func(ctx context.Context, op *history.Op) error {
			r, err := m.Admin.GetSettings(ctx, &ringdv1.GetSettingsRequest{})
			if err != nil {
				return err
			}
			for _, one := range r.Settings {
				if one.Name == setting {
					op.Values = []string{one.Value}
					return nil
				}
			}
			return errors.New("there is no such setting")
		}))
}

// inOneIncarnation sets the operation's Level to the member and its process. It leaves Level empty if the
// process changed during the operation.
func inOneIncarnation(m Member, call func(context.Context, *history.Op) error) func(context.Context, *history.Op) error {
	life := func(ctx context.Context) string {
		r, err := m.Admin.Status(ctx, &ringdv1.StatusRequest{})
		if err != nil {
			return ""
		}
		return incarnationOf(r)
	}
	return func(ctx context.Context, op *history.Op) error {
		before := life(ctx)
		err := call(ctx, op)
		if life(ctx) == before {
			op.Level = before
		}
		return err
	}
}

func lookAtType(ctx context.Context, s *Session, m Member, name string, final bool) history.Op {
	return s.Do(ctx, m, history.Op{
		Kind:  kindType,
		Key:   name,
		Final: final,
	}, func(ctx context.Context, op *history.Op) error {
		r, err := m.Admin.DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: name})
		if status.Code(err) == codes.NotFound {
			return nil
		}
		if err == nil {
			op.Values = []string{strconv.Itoa(int(r.BucketType.GetDefaultTtl().AsDuration() / time.Hour))}
		}
		return err
	})
}

func (w *topologyWorkload) Final(ctx context.Context, s *Session) (err error) {
	// Members hear of changes a little later than the one that made them. A member that acknowledged a
	// change knows all earlier ones, so each makes one before it is asked.
	for _, m := range s.Members() {
		err = errors.Join(err, s.untilGone(ctx, m, func() history.Op { return w.set(ctx, s, m, w.next.Add(1), true) }),
			s.untilGone(ctx, m, func() history.Op { return lookAtSetting(ctx, s, m, true) }))
	}
	for n := int64(0); n <= w.next.Load(); n += creators {
		err = errors.Join(err, until(ctx, func() history.Op { return lookAtType(ctx, s, s.any(), typeName(n), true) }))
	}
	return err
}

func (*topologyWorkload) Check(h history.History) []history.Anomaly {
	return append(judgeLinear(h.Ops), judgeOnward(h.Ops)...)
}
