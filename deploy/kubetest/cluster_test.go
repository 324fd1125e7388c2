//go:build box

package kubetest

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

const chart = "deploy/helm/ringd"

// cluster is a namespace for one installation of ringd, and its operator's shell.
type cluster struct {
	node      *node
	namespace string
	diary     *diary
	writers   []*writer
	off       period // in which the operator had switched the cluster off
}

// newCluster makes the directory in which the operator works, with deploy/ of the working tree. The namespace does not
// exist yet. It is deleted when the test ends.
func newCluster(t *testing.T, n *node, namespace string) *cluster {
	c := &cluster{node: n, namespace: namespace, diary: new(diary)}
	n.Run(t, "mkdir", c.home())
	c.run(t, `ln -s /src/deploy .
		cp `+kubeconfig+` kubeconfig
		kubectl config set-context --current --namespace=`+namespace)
	t.Cleanup(func() {
		if t.Failed() {
			state, _ := c.shell(context.Background(), `set +e
				kubectl get statefulsets,pods,persistentvolumeclaims --output=wide
				kubectl events --types=Warning
				kubectl exec ringd-0 -- ringctl status`)
			t.Logf("what happened:\n%s\nthe state now:\n%s", c.diary, state)
		}
		c.run(t, `kubectl delete statefulsets --all
			kubectl delete pods --all --grace-period=1
			kubectl delete --ignore-not-found namespace `+namespace+`
			kubectl delete --ignore-not-found {validatingadmissionpolicy,validatingadmissionpolicybinding}/ringd.`+namespace+`.ringd
			rm -r `+c.home())
	})
	c.watchPods(t)
	return c
}

func (c *cluster) home() string { return "/home/" + c.namespace }

// path returns the API's path of something in the namespace.
func (c *cluster) path(group, rest string) string {
	return "/" + group + "/namespaces/" + c.namespace + "/" + rest
}

// shell runs commands as the operator, and returns all their output. It stops at the first command that fails.
// There is only one node, so it lets the chart's pods share it.
func (c *cluster) shell(ctx context.Context, commands string) (string, error) {
	commands = strings.ReplaceAll(commands, " ringd "+chart, " ringd "+chart+" --set shareNodes=true")
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	cmd := c.node.Command(ctx, "env", "--chdir="+c.home(), "KUBECONFIG="+c.home()+"/kubeconfig",
		"bash", "-e", "-o", "pipefail", "-c", commands)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", commands, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// run is shell for commands that have to succeed. It also works in a cleanup.
func (c *cluster) run(t *testing.T, commands string) string {
	t.Helper()
	c.diary.note("$ %s", commands)
	out, err := c.shell(context.Background(), commands)
	must(t, err)
	return out
}

// refused fails the test unless a command fails, and gives the reason.
func (c *cluster) refused(t *testing.T, command, reason string) {
	t.Helper()
	if out, err := c.shell(t.Context(), command); err == nil || !strings.Contains(out, reason) {
		t.Fatalf("%s was not refused with %q: %s", command, reason, out)
	}
}

// install installs the chart with some flags of helm, and begins to write.
func (c *cluster) install(t *testing.T, flags string) {
	c.run(t, "helm install ringd "+chart+" --create-namespace --wait "+flags)
	c.write(t, c.access(t).allRoutes(t))
	c.check(t, 3)
}

// write begins to write. The end of the test judges the writes.
func (c *cluster) write(t *testing.T, routes []route) *writer {
	w := startWriter(t, c.diary, routes)
	c.writers = append(c.writers, w)
	t.Cleanup(func() {
		w.stop()
		w.expectNoFailures(t, c.off)
	})
	return w
}

// scale sets the number of pods, and checks the cluster.
func (c *cluster) scale(t *testing.T, pods int) {
	t.Helper()
	c.run(t, fmt.Sprint("kubectl scale statefulset ringd --replicas=", pods))
	c.check(t, pods)
}

// check waits until the cluster is at rest with so many pods. It then reads back all that was written.
func (c *cluster) check(t *testing.T, pods int) {
	t.Helper()
	c.settle(t, pods)
	c.readBack(t)
}

// readBack waits for a few more writes, and then reads all that was written.
func (c *cluster) readBack(t *testing.T) {
	t.Helper()
	for _, w := range c.writers {
		w.awaitWrites(t, 5)
		w.expectValues(t, w.routes)
	}
}

// settle waits until so many pods are ready and up to date, and are the members of a cluster in which all is well.
func (c *cluster) settle(t *testing.T, pods int) {
	t.Helper()
	var names []string
	for i := range pods {
		names = append(names, fmt.Sprint("ringd-", i))
	}
	patiently.For(t, fmt.Sprintf("%d pods are the cluster", pods), func(ctx context.Context) error {
		if err := c.podsAre(ctx, names); err != nil {
			return err
		}
		return c.membersAre(ctx, names)
	})
	c.diary.note("the cluster is at rest with %d pods", pods)
}

func (c *cluster) podsAre(ctx context.Context, names []string) error {
	var set appsv1.StatefulSet
	if err := c.node.get(ctx, c.path("apis/apps/v1", "statefulsets/ringd"), &set); err != nil {
		return err
	}
	if set.Status.ObservedGeneration != set.Generation || int(*set.Spec.Replicas) != len(names) {
		return fmt.Errorf("the StatefulSet wants %d pods, and has the status %+v", *set.Spec.Replicas, set.Status)
	}
	pods, err := c.pods(ctx)
	if err != nil {
		return err
	}
	for name, pod := range pods {
		isCurrent := pod.Labels[appsv1.StatefulSetRevisionLabel] == set.Status.UpdateRevision
		if !slices.Contains(names, name) || !isCurrent || !isReady(pod) {
			return fmt.Errorf("%s is %s (up to date: %t)", name, describe(pod), isCurrent)
		}
	}
	if len(pods) != len(names) {
		return fmt.Errorf("there are %d pods", len(pods))
	}
	return nil
}

func isReady(pod corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// These match what "ringctl status" prints.
var (
	allIsWell = regexp.MustCompile(`(?m)^health +all is well$`)
	unrest    = regexp.MustCompile(`(?m)^(moves|staged)`)
	memberRow = regexp.MustCompile(`(?m)^│ (\S+) +│ \S+:7600 `)
	ownerRow  = regexp.MustCompile(`(?m)^│ \S+ +│ \S+ +│ alive +│ joined +│(?:[^│]*│){3} +[1-9]\d* │`) // it has slots
)

func (c *cluster) membersAre(ctx context.Context, names []string) error {
	status, err := c.shell(ctx, "kubectl exec ringd-0 -- ringctl status")
	if err != nil {
		return err
	}
	var members []string
	for _, row := range memberRow.FindAllStringSubmatch(status, -1) {
		members = append(members, row[1])
	}
	slices.Sort(members)
	owners := len(ownerRow.FindAllString(status, -1))
	if !slices.Equal(members, names) || owners != len(names) || !allIsWell.MatchString(status) || unrest.MatchString(status) {
		return fmt.Errorf("the status is:\n%s", status)
	}
	return nil
}

// pods returns the pods by their names.
func (c *cluster) pods(ctx context.Context) (map[string]corev1.Pod, error) {
	var list corev1.PodList
	err := c.node.get(ctx, c.path("api/v1", "pods"), &list)
	pods := make(map[string]corev1.Pod)
	for _, pod := range list.Items {
		pods[pod.Name] = pod
	}
	return pods, err
}

func (c *cluster) mustPods(t *testing.T) map[string]corev1.Pod {
	t.Helper()
	pods, err := c.pods(t.Context())
	must(t, err)
	return pods
}

// volumeOf returns the name of a pod's volume.
func (c *cluster) volumeOf(t *testing.T, pod string) string {
	t.Helper()
	var claim corev1.PersistentVolumeClaim
	must(t, c.node.get(t.Context(), c.path("api/v1", "persistentvolumeclaims/data-"+pod), &claim))
	return claim.Spec.VolumeName
}
