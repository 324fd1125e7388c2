//go:build box

package kubetest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

// upgrade changes the pods' template, so that Kubernetes replaces all pods.
const upgrade = "helm upgrade ringd " + chart + " --set podAnnotations.upgraded=yes"

func scaleUpAndDown(t *testing.T, c *cluster) {
	c.scale(t, 5)
	c.run(t, upgrade)
	c.check(t, 5)
	c.scale(t, 3)
}

func upgradeWithPodDown(t *testing.T, c *cluster) {
	// A member that did not wait for its turn would have stopped well within this many writes, which take half a minute.
	const writesMeanwhile = int(30 * time.Second / writeEvery)

	before := c.mustPods(t)
	label := "unreachable-" + c.volumeOf(t, "ringd-0")
	c.run(t, "kubectl label node box "+label+"=yes; kubectl delete pod ringd-0")
	c.run(t, upgrade)
	patiently.Until(t, "Kubernetes has told ringd-2 to stop", func() bool {
		pod := c.mustPods(t)["ringd-2"]
		return pod.DeletionTimestamp != nil || pod.UID != before["ringd-2"].UID
	})
	c.writers[0].awaitWrites(t, writesMeanwhile)
	pods := c.mustPods(t)
	if isReady(pods["ringd-0"]) {
		t.Fatal("ringd-0 has started without its volume")
	}
	for _, name := range []string{"ringd-1", "ringd-2"} {
		if pod := pods[name]; pod.UID != before[name].UID || pod.Status.ContainerStatuses[0].State.Running == nil {
			t.Errorf("%s has stopped while ringd-0 was down", name)
		}
	}
	c.run(t, "kubectl label node box "+label+"-")
	c.check(t, 3)
}

func twoPodsAtOnce(t *testing.T, c *cluster) {
	c.run(t, "kubectl delete pod ringd-0 ringd-1") // which ignores the disruption budget
	c.check(t, 3)

	// As "kubectl drain" does, each eviction is repeated until the budget allows it.
	c.run(t, `evict() {
			until kubectl create --raw "`+c.path("api/v1", "pods/$1/eviction")+`" --filename - \
				<<<"{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$1\"}}"
			do sleep 1; done
		}
		evict ringd-1 & evict ringd-2 & wait`)
	c.check(t, 3)
}

func oldVolume(t *testing.T, c *cluster) {
	c.scale(t, 4)
	volume := c.volumeOf(t, "ringd-3")
	c.scale(t, 3)
	c.scale(t, 4)
	if again := c.volumeOf(t, "ringd-3"); again != volume {
		t.Errorf("ringd-3 had %s, and now has %s", volume, again)
	}
}

func rolloutRestart(t *testing.T, c *cluster) {
	c.run(t, "kubectl rollout restart statefulset ringd; kubectl rollout status statefulset ringd")
	c.check(t, 3)
}

// lostVolume takes the volume of ringd-0, which might be tempted to found a new cluster.
func lostVolume(t *testing.T, c *cluster) {
	volume := c.volumeOf(t, "ringd-0")
	c.run(t, "kubectl delete pvc/data-ringd-0 pod/ringd-0")
	c.check(t, 3)
	if c.volumeOf(t, "ringd-0") == volume {
		t.Fatal("ringd-0 still has its volume")
	}
	// Only the new ringd-0 and one other member are left to answer.
	c.run(t, "kubectl label node box unreachable-"+c.volumeOf(t, "ringd-1")+"=yes; kubectl delete pod ringd-1")
	c.readBack(t)
}

func toZeroAndBack(t *testing.T, c *cluster) {
	c.switchOff(t, "kubectl scale statefulset ringd --replicas=0")
	c.switchOn(t, "kubectl scale statefulset ringd --replicas=3")
}

// uninstall also installs again, because the volumes and the secrets outlive the release.
func uninstall(t *testing.T, c *cluster) {
	c.switchOff(t, "helm uninstall ringd")
	c.run(t, "helm install ringd "+chart+" --wait")
	c.settle(t, 3)
	c.writers[0].expectValues(t, c.access(t).allRoutes(t))
}

// switchOff runs a command that stops all pods. That has to be prompt: no member may wait for its turn.
func (c *cluster) switchOff(t *testing.T, command string) {
	const promptly = time.Minute
	c.off = period{from: time.Now(), to: time.Now().Add(24 * time.Hour)}
	c.run(t, command)
	patiently.For(t, "all pods are gone", func(ctx context.Context) error {
		pods, err := c.pods(ctx)
		if len(pods) > 0 {
			return fmt.Errorf("%d are left", len(pods))
		}
		return err
	})
	took := time.Since(c.off.from).Round(time.Second)
	t.Logf("the pods were gone after %v", took)
	if took > promptly {
		t.Errorf("%s took more than %v", command, promptly)
	}
}

// switchOn runs a command that brings three pods back. Once they are at rest, writes have to succeed again.
func (c *cluster) switchOn(t *testing.T, command string) {
	c.run(t, command)
	c.settle(t, 3)
	c.off.to = time.Now()
	c.check(t, 3)
}

func refusals(t *testing.T, c *cluster) {
	c.refused(t, "kubectl run unrestricted --image="+image, `violates PodSecurity "restricted`) // so the chart meets that level
	for _, pods := range []string{"1", "2"} {
		c.refused(t, "kubectl scale statefulset ringd --replicas="+pods, "3 pods or more")
		c.refused(t, `kubectl patch statefulset ringd --patch='{"spec": {"replicas": `+pods+`}}'`, "3 pods or more")
		c.refused(t, "helm upgrade ringd "+chart+" --set replicas="+pods, "3 pods or more")
	}
	c.check(t, 3)
}

func zones(t *testing.T, c *cluster) {
	if status := c.run(t, "kubectl exec ringd-0 -- ringctl status"); strings.Count(status, "│ "+zone+" ") != 3 {
		t.Errorf("the members are not in the node's zone:\n%s", status)
	}
}

func restoreFromPipe(t *testing.T, c *cluster) {
	const ringctl = "kubectl exec --stdin ringd-0 -- ringctl "
	c.run(t, ringctl+"put carts alice milk")
	c.run(t, ringctl+"backup - >backup")
	c.run(t, ringctl+"delete carts alice")
	c.run(t, ringctl+"restore - <backup")
	// kubectl may write warnings of its own.
	if value := c.run(t, ringctl+"get carts alice 2>warnings"); value != "milk" {
		t.Errorf("the restored key is %q", value)
	}
	c.check(t, 3)
}
