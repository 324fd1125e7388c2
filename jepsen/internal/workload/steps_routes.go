package workload

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/process"
)

// The deliveries of steps, as HTTP and ringctl name them. The default is never named in a request.
const (
	byDefault     = "default"
	byAtLeastOnce = "at-least-once"
	byAtMostOnce  = "at-most-once"
	byExactlyOnce = "exactly-once"
)

var clientDeliveries = map[string]client.Delivery{
	byAtLeastOnce: client.AtLeastOnce, byAtMostOnce: client.AtMostOnce, byExactlyOnce: client.ExactlyOnce,
}

// The routes of steps.
const (
	byClient  = "client"
	byHTTP    = "http"
	byRingctl = "ringctl"
	byHandler = "handler"
	// One in ringctlEvery steps goes through ringctl. A process costs as much as a hundred requests.
	ringctlEvery = 25
)

// errLostRace is the error of an at-most-once call at one of two copies of an entity. A healthy
// cluster may return it while the entity moves.
var errLostRace = fmt.Errorf("the call was aborted: %w", errMissed)

func (r *stepRunner) sendHTTP(ctx context.Context, q stepRequest, method, path, body string) error {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+q.at.HTTPAddr+"/v1/"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	switch q.delivery {
	case byAtLeastOnce, byAtMostOnce:
		request.URL.RawQuery = "delivery=" + q.delivery
	case byExactlyOnce:
		request.Header.Set("Idempotency-Key", fmt.Sprint("step ", q.n))
	}
	a, err := sendOnce(r.http, request)
	switch {
	case err != nil || a.status < http.StatusMultipleChoices:
		return err
	case a.status == http.StatusConflict:
		return errLostRace
	}
	return a.failure()
}

func sendRingctl(ctx context.Context, s *Session, q stepRequest, args ...string) error {
	const exitUnavailable, exitAborted = 5, 6
	if q.delivery != byDefault {
		args = append(args, "--delivery", q.delivery)
	}
	ringctl := process.IsolatedCtl(s.Processes.Ringctl, s.Processes.Dir, "--addr", q.at.Addr)
	out, err := ringctl.Command(ctx, args...).CombinedOutput()
	switch exit, hasExited := errors.AsType[*exec.ExitError](err); {
	case !hasExited:
		return err
	case exit.ExitCode() == exitAborted:
		return errLostRace
	case exit.ExitCode() == exitUnavailable:
		err = errNoEffect
	}
	return fmt.Errorf("%w: %s", err, out)
}
