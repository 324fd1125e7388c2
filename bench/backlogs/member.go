package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/daemon"
	"github.com/ringd/ringd/service"
)

// As the first argument, these make the program a member.
const (
	plainMember    = "member"
	memberWithJobs = "member-with-jobs"
)

// A job is an entity that sends one message, or sets one timer. The handler of either appends the
// job's key to the file Log, so that counting arrivals costs the members nothing.
type job struct{ Log string }

var (
	jobs = service.Strict[job]("jobs", service.Options{SendsMessages: true})

	done = service.Receive(jobs, "done", func(_ context.Context, _ *service.Entity[job], m service.Envelope, j job) error {
		return j.record(m.FromKey)
	})
	sendMessage = service.Handle(jobs, "send", func(_ context.Context, e *service.Entity[job], j job) (bool, error) {
		i, err := strconv.Atoi(e.Key())
		if err != nil || e.State == j {
			return false, err
		}
		e.State = j
		return true, done.Send(e, hotKey(i), j)
	})
	setTimer = service.Handle(jobs, "set", func(_ context.Context, e *service.Entity[job], j job) (bool, error) {
		if e.State == j {
			return false, nil
		}
		e.State = j
		e.SetTimer("done", e.Now().Add(time.Second))
		return true, nil
	})
)

func (j job) record(key string) error {
	log, err := os.OpenFile(j.Log, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(log, key)
	return errors.Join(err, log.Close())
}

// serve runs a member. args has the flags of ringd.
func serve(ctx context.Context, kind string, args []string) error {
	var services []ringd.Service
	if kind == memberWithJobs {
		jobs.OnTimer(func(_ context.Context, e *service.Entity[job], _ string) error { return e.State.record(e.Key()) })
		services = append(services, jobs)
	}
	cmd := daemon.Command("ringd", services...)
	cmd.SetArgs(args)
	return cmd.ExecuteContext(ctx)
}

// jobsOf returns the preparation of a workload that calls the method once for each job.
func jobsOf(method service.Method[job, bool]) func(context.Context, *trial) (workload, error) {
	return func(_ context.Context, t *trial) (workload, error) {
		j := job{Log: filepath.Join(t.dir, "arrivals")}
		call := func(ctx context.Context, i int) error {
			_, err := method.Call(ctx, t.client, strconv.Itoa(i), j)
			return err
		}
		arrived := func(context.Context) (int, error) {
			log, err := os.ReadFile(j.Log)
			keys := slices.Sorted(strings.FieldsSeq(string(log)))
			return len(slices.Compact(keys)), err
		}
		return workload{request: call, arrived: arrived}, os.WriteFile(j.Log, nil, 0o600)
	}
}
