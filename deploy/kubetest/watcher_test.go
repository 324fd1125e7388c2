//go:build box

package kubetest

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// diaryLinesMax bounds what a failed scenario prints of its diary.
const diaryLinesMax = 1500

// diary has what happened in a scenario, in the order of time: the operator's commands, the states of the pods, the
// members' logs and the failed writes.
type diary struct {
	mu    sync.Mutex
	lines []string
}

func (d *diary) note(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lines = append(d.lines, now()+" "+fmt.Sprintf(format, args...))
}

func (d *diary) String() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return strings.Join(d.lines[max(0, len(d.lines)-diaryLinesMax):], "\n")
}

func now() string { return time.Now().UTC().Format("15:04:05.000") }

// watchPods follows the pods of the cluster and their logs until the test ends, and fails the test if a container
// crashes. A look at the end would miss a crash, because a replaced pod takes its restart count and its log with it.
func (c *cluster) watchPods(t *testing.T) {
	ctx := t.Context()
	events, err := c.node.open(ctx, c.path("api/v1", "pods?watch=true&resourceVersion=0&timeoutSeconds=86400"))
	must(t, err)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		defer events.Close()
		states := make(map[string]string) // by the pod's name
		var followed, crashed []string    // the ids of containers, the names of pods
		for decoder := json.NewDecoder(events); ; {
			var event struct{ Object corev1.Pod }
			if err := decoder.Decode(&event); err != nil {
				if ctx.Err() == nil {
					t.Errorf("the watch of the pods has ended: %v", err)
				}
				return
			}
			pod := event.Object
			if state := describe(pod); state != states[pod.Name] {
				states[pod.Name] = state
				c.diary.note("pod %s: %s", pod.Name, state)
			}
			for _, s := range containers(pod) {
				if hasCrashed(s) && !slices.Contains(crashed, pod.Name) {
					crashed = append(crashed, pod.Name)
					t.Errorf("%s %s has crashed: %s", now(), pod.Name, describe(pod))
				}
				if s.State.Waiting == nil && s.ContainerID != "" && !slices.Contains(followed, s.ContainerID) {
					followed = append(followed, s.ContainerID)
					running.Go(func() { c.followLog(ctx, pod.Name, s.Name) })
				}
			}
		}
	})
}

func containers(pod corev1.Pod) []corev1.ContainerStatus {
	return slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
}

func hasCrashed(s corev1.ContainerStatus) bool {
	// A container that never ran has no id. The kubelet makes up an exit code for it if its pod is deleted.
	return s.RestartCount > 0 || s.State.Terminated != nil && s.State.Terminated.ExitCode != 0 && s.ContainerID != ""
}

func describe(pod corev1.Pod) string {
	state := []string{string(pod.Status.Phase)}
	if pod.DeletionTimestamp != nil {
		state = append(state, "terminating")
	}
	for _, s := range containers(pod) {
		switch {
		case s.State.Terminated != nil:
			state = append(state, fmt.Sprintf("%s has ended with %d", s.Name, s.State.Terminated.ExitCode))
		case s.Ready:
			state = append(state, s.Name+" is ready")
		case s.State.Running != nil:
			state = append(state, s.Name+" runs")
		}
		if s.RestartCount > 0 {
			state = append(state, fmt.Sprintf("%s was restarted %d times", s.Name, s.RestartCount))
		}
	}
	return strings.Join(append(state, "address "+pod.Status.PodIP), ", ")
}

// followLog copies the log of a pod's container into the diary, until the container ends.
func (c *cluster) followLog(ctx context.Context, pod, container string) {
	log, err := c.node.open(ctx, c.path("api/v1", "pods/"+pod+"/log?follow=true&container="+container))
	if err != nil {
		c.diary.note("%s has no log: %v", pod, err)
		return
	}
	defer log.Close()
	for lines := bufio.NewScanner(log); lines.Scan(); {
		c.diary.note("%s | %s", pod, lines.Text())
	}
}
