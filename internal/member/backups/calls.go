package backups

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/feature/backup/objects"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/ring"
)

// These are the kinds of calls that the member running a backup makes to other members. Requests
// and answers are JSON.
const (
	callPrefix = "backup-"
	// callKey asks for the ID of the member's backup encryption key. The answer is empty if the member
	// can't write backups.
	callKey = callPrefix + "key"
	// callHints waits for the member's hinted handoff. The answer is the number of hints that are left.
	callHints = callPrefix + "hints"
	// callTask sends a vault.Task. The call returns a vault.TaskResult when the task is done.
	callTask = callPrefix + "task"
)

// earlierTaskWithin is how long a new task waits for a cancelled task to return.
const earlierTaskWithin = 5 * time.Second

// IsCall reports whether kind names a backup call, which the member must pass to HandleCall.
func IsCall(kind string) bool { return strings.HasPrefix(kind, callPrefix) }

// HandleCall answers a call from the member that runs a backup. This member must be serving.
func (s *Service) HandleCall(ctx context.Context, kind string, body []byte) ([]byte, error) {
	switch kind {
	case callKey:
		return json.Marshal(s.keyID())
	case callHints:
		left, err := s.config.Vnodes().AwaitHints(ctx)
		if err != nil {
			return nil, err
		}
		return json.Marshal(left)
	case callTask:
		task := new(vault.Task)
		if err := json.Unmarshal(body, task); err != nil {
			return nil, err
		}
		if task.Cluster != s.config.Node.State().ClusterID {
			return nil, errors.New("can't run the backup task: it belongs to another cluster")
		}
		result, err := s.superviseTask(request.OwnWork(ctx), task)
		if err != nil {
			return nil, err
		}
		return json.Marshal(result)
	}
	return nil, fmt.Errorf("unknown backup call %.40q", kind)
}

// call invokes HandleCall on the given member, which may be this one. It encodes the request and
// decodes the answer as JSON.
func (c Config) call(ctx context.Context, to ring.MemberID, kind string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	if body, err = c.Call(ctx, to, kind, body); err != nil {
		return err
	}
	return json.Unmarshal(body, out)
}

func (s *Service) keyID() string {
	v, err := s.config.openVault()
	if err != nil {
		return ""
	}
	defer v.Close()
	return v.KeyID()
}

// superviseTask carries out a task, and fails if it stalls. A call into a hung file system can't be
// cancelled, so the member refuses further tasks until that call has returned.
func (s *Service) superviseTask(ctx context.Context, task *vault.Task) (vault.TaskResult, error) {
	select {
	case s.working <- struct{}{}:
	case <-ctx.Done():
		return vault.TaskResult{}, ctx.Err()
	case <-time.After(earlierTaskWithin):
		return vault.TaskResult{}, errors.New("can't run the backup task: the member is still busy with an earlier task")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var result vault.TaskResult
	returned := make(chan error, 1)
	watch := newWatchdog()
	go func() {
		var err error
		result, err = s.config.doTask(ctx, task, watch)
		<-s.working
		returned <- err
	}()
	for {
		cancelled := ctx.Err()
		select {
		case err := <-returned:
			return result, err
		case <-time.After(stopWithin):
		}
		if cancelled != nil {
			return vault.TaskResult{}, cancelled
		}
		if watch.stalledFor() > stalledMax {
			return vault.TaskResult{}, errStalled
		}
	}
}

func (c Config) doTask(ctx context.Context, task *vault.Task, watch *watchdog) (vault.TaskResult, error) {
	v, err := c.openVault()
	if err != nil {
		return vault.TaskResult{}, err
	}
	defer v.Close()
	from := &partitionReader{config: c, watchdog: watch, pace: c.newPace(watch)}
	return v.Do(objects.WithProgress(ctx, watch.progress), task, from.readPiece, from.pace)
}
