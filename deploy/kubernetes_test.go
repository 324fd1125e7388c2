package deploy

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/ringd/ringd/internal/testing/process"
)

func statefulSet(t *testing.T) (*apps.StatefulSet, core.Container) {
	set := find[*apps.StatefulSet](t, "ringd")
	return set, set.Spec.Template.Spec.Containers[0]
}

func probes(c core.Container) []*core.HTTPGetAction {
	return []*core.HTTPGetAction{c.StartupProbe.HTTPGet, c.LivenessProbe.HTTPGet, c.ReadinessProbe.HTTPGet}
}

// portNumber returns the number of the container's port with the given name, or 0.
func portNumber(c core.Container, name intstr.IntOrString) int32 {
	for _, p := range c.Ports {
		if p.Name == name.StrVal {
			return p.ContainerPort
		}
	}
	return 0
}

// mountPath returns where the container has the volume with the given name.
func mountPath(t *testing.T, c core.Container, volume string) string {
	i := slices.IndexFunc(c.VolumeMounts, func(m core.VolumeMount) bool { return m.Name == volume })
	if i < 0 {
		t.Fatalf("the volume %s is not mounted", volume)
	}
	return c.VolumeMounts[i].MountPath
}

func TestManifestsFitTogether(t *testing.T) {
	set, c := statefulSet(t)
	pod := set.Spec.Template
	clients, members := find[*core.Service](t, "ringd"), find[*core.Service](t, set.Spec.ServiceName)
	budget := find[*policy.PodDisruptionBudget](t, "ringd")
	grpc := portNumber(c, clients.Spec.Ports[0].TargetPort)
	drain, err := time.ParseDuration(flagValue(t, c.Args, "drain-timeout"))
	must(t, err)
	stop := float64(c.Lifecycle.PreStop.Sleep.Seconds) + 10 // a member stops within ten seconds
	want := func(holds bool, rule string) {
		t.Helper()
		if !holds {
			t.Errorf("not true: %s", rule)
		}
	}

	for _, selector := range []map[string]string{set.Spec.Selector.MatchLabels, budget.Spec.Selector.MatchLabels, clients.Spec.Selector, members.Spec.Selector} {
		want(maps.Equal(selector, pod.Labels), fmt.Sprint(selector, " selects the pods"))
	}
	for _, probe := range probes(c) {
		want(portNumber(c, probe.Port) == grpc+2, probe.Path+" is asked at the HTTP port")
	}
	want(flagValue(t, c.Args, "listen") == fmt.Sprint("0.0.0.0:", grpc), "members listen at the service's port")
	want(flagValue(t, c.Args, "join") == fmt.Sprint(members.Name, ":", grpc), "members join through their service")
	want(members.Spec.ClusterIP == core.ClusterIPNone && members.Spec.PublishNotReadyAddresses, "that service names all pods")
	want(set.Spec.PodManagementPolicy == apps.ParallelPodManagement, "pods start together")
	want(set.Spec.UpdateStrategy.Type == apps.OnDeleteStatefulSetStrategyType, "no update stops a pod without the disruption budget")
	want(path.Dir(flagValue(t, c.Args, "data-dir")) == mountPath(t, c, set.Spec.VolumeClaimTemplates[0].Name), "the data is on the claimed volume")
	want(float64(*pod.Spec.TerminationGracePeriodSeconds) > drain.Seconds()+stop, "a pod has time to drain")
	want(float64(*c.LivenessProbe.TerminationGracePeriodSeconds) > stop, "a pod that is restarted has time to stop")
	want(budget.Spec.MaxUnavailable.IntValue() == 1, "only one pod is evicted at a time")

	leaf := find[*certmanager.Certificate](t, "ringd-members").Spec
	ca := find[*certmanager.Certificate](t, "ringd-ca").Spec
	want(slices.Contains(leaf.Usages, certmanager.UsageServerAuth) && slices.Contains(leaf.Usages, certmanager.UsageClientAuth), "members can serve and dial")
	want(ca.IsCA && find[*certmanager.Issuer](t, leaf.IssuerRef.Name).Spec.CA.SecretName == ca.SecretName, "the CA signs the members' certificate")
	want(ca.PrivateKey.RotationPolicy == certmanager.RotationPolicyNever, "the CA keeps its key, by which members know it")
	want(find[*certmanager.Issuer](t, ca.IssuerRef.Name).Spec.SelfSigned != nil, "the CA signs itself")
}

// startPods runs processes that have the pods' arguments and secrets. It also returns a function that describes one more.
func startPods(t *testing.T) (s *site, addPod func()) {
	set, c := statefulSet(t)
	s = newSite(t)
	mountSecrets(s, set.Spec.Template.Spec)
	for _, v := range c.Env {
		s.setenv(v.Name, v.Value)
	}
	addPod = func() { s.add(fmt.Sprint(set.Name, "-", len(s.members)), append(c.Args, "--partitions=16")...) }
	for range *set.Spec.Replicas {
		addPod()
	}
	s.start()
	if out := s.ask("status", "--wait", within.String()); strings.Contains(string(out), "no report") {
		t.Errorf("the first start looks ill:\n%s", out)
	}
	s.checkServes()
	return s, addPod
}

// TestPods does what docs/install.md describes.
func TestPods(t *testing.T) {
	t.Parallel()
	_, c := statefulSet(t)
	s, addPod := startPods(t)
	for _, p := range probes(c) {
		patiently.For(t, "a probe to pass", func(context.Context) error { return probe(p, s.members[0].At.HTTP) })
	}

	t.Log("a restarted pod stays in the cluster, despite --drain")
	must(t, s.members[2].Stop(within))
	s.start()
	s.checkServes()

	t.Log("with elastic on, a pod joins and leaves")
	s.checkUpdateRuns(true)
	s.ask("settings", "set", "elastic", "true")
	s.checkUpdateRuns(false)
	addPod()
	s.start()
	s.waitForOwners(4)
	must(t, s.members[3].Stop(within))
	s.waitForOwners(3)
	s.ask("get", "carts", "alice")
}

// TestPodLosesItsVolume does what docs/cluster.md describes.
func TestPodLosesItsVolume(t *testing.T) {
	t.Parallel()
	s, addPod := startPods(t)
	lost := s.members[1]
	lost.Kill()
	must(t, os.RemoveAll(lost.Dir))
	must(t, lost.Begin("--join", s.members[0].At.GRPC))
	patiently.For(t, "the pod without data to end", func(context.Context) error { return checkEnded(lost) }) // its name is taken
	addPod()
	s.startOnly(s.members[3])
	s.ask("replace", "ringd-1", "ringd-3", "--gone")
	s.ask("commit", "--yes", "--wait")
	s.waitForOwners(3)

	s.start() // as the kubelet does again and again
	s.ask("replace", "ringd-3", "ringd-1")
	s.ask("commit", "--yes", "--wait")
	patiently.For(t, "the removed member to end", func(context.Context) error { return checkEnded(s.members[3]) })
	s.waitForOwners(3)
	if got := s.ask("get", "carts", "alice", "--r", "3", "--pr", "3"); string(got) != "milk" {
		t.Errorf("read %q, want milk", got)
	}
}

func checkEnded(p *process.Process) error {
	if p.Running() {
		return fmt.Errorf("%s still runs", p.Name)
	}
	return nil
}

// mountSecrets writes the files that the pod gets from cert-manager and from the operator.
func mountSecrets(s *site, pod core.PodSpec) {
	certificate := find[*certmanager.Certificate](s.t, "ringd-members").Spec
	for _, volume := range pod.Volumes {
		dir := mountPath(s.t, pod.Containers[0], volume.Name)
		switch volume.Secret.SecretName {
		case certificate.SecretName:
			s.writeCertificate(dir, strings.TrimPrefix(certificate.URIs[0], "ringd://member/"), certificate.DNSNames...)
			must(s.t, os.Chmod(path.Join(s.root, dir, "tls.key"), os.FileMode(*volume.Secret.DefaultMode)))
		case "ringd-admin":
			s.writePassword(dir + "/password")
		}
	}
}

// probe asks as the kubelet does, which has no credentials and checks no certificate.
func probe(p *core.HTTPGetAction, address string) error {
	kubelet := http.Client{Timeout: within, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true,
	}}
	answer, err := kubelet.Get(fmt.Sprint(p.Scheme, "://", address, p.Path))
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", p.Path, answer.Status)
	}
	return nil
}
