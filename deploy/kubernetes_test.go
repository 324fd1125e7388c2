package deploy

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	rbac "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/ringd/ringd/internal/testing/kubemock"
)

func statefulSet(t *testing.T, all objects, name string) (*apps.StatefulSet, core.Container) {
	set := find[*apps.StatefulSet](t, all, name)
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

// volumeWith returns the volume in which the container has a file or directory.
func volumeWith(t *testing.T, pod core.PodSpec, c core.Container, file string) core.Volume {
	t.Helper()
	for _, volume := range pod.Volumes {
		if slices.ContainsFunc(c.VolumeMounts, func(m core.VolumeMount) bool {
			return m.Name == volume.Name && strings.HasPrefix(file+"/", m.MountPath+"/")
		}) {
			return volume
		}
	}
	t.Fatalf("%s is in no volume of the container %s", file, c.Name)
	return core.Volume{}
}

func TestManifestsFitTogether(t *testing.T) { checkFitTogether(t, manifests(t), "ringd") }

// checkFitTogether checks the objects of the release with a name.
func checkFitTogether(t *testing.T, all objects, name string) {
	set, c := statefulSet(t, all, name)
	pod := set.Spec.Template
	clients, members := find[*core.Service](t, all, name), find[*core.Service](t, all, set.Spec.ServiceName)
	budget := find[*policy.PodDisruptionBudget](t, all, name)
	grpc := portNumber(c, clients.Spec.Ports[0].TargetPort)
	const stop = 10 // a member stops within ten seconds
	want := func(holds bool, rule string) {
		t.Helper()
		if !holds {
			t.Errorf("not true: %s", rule)
		}
	}

	for _, selector := range []map[string]string{set.Spec.Selector.MatchLabels, budget.Spec.Selector.MatchLabels, clients.Spec.Selector, members.Spec.Selector} {
		want(len(selector) == 1 && selector["app.kubernetes.io/name"] == name && pod.Labels["app.kubernetes.io/name"] == name, fmt.Sprint(selector, " selects the pods"))
	}
	for _, probe := range probes(c) {
		want(portNumber(c, probe.Port) == grpc+2, probe.Path+" is asked at the HTTP port")
	}
	want(flagValue(t, c.Args, "listen") == fmt.Sprint("0.0.0.0:", grpc), "members listen at the service's port")
	want(portNumber(c, clients.Spec.Ports[1].TargetPort) == grpc+2, "the service has HTTP")
	want(flagValue(t, c.Args, "redis") == fmt.Sprint("0.0.0.0:", portNumber(c, clients.Spec.Ports[2].TargetPort)), "the service has Redis")
	want(flagValue(t, c.Args, "join") == fmt.Sprint(members.Name, ":", grpc), "members join through their service")
	want(members.Spec.ClusterIP == core.ClusterIPNone && members.Spec.PublishNotReadyAddresses, "that service names all pods")
	want(set.Spec.PodManagementPolicy == apps.ParallelPodManagement, "pods start together")
	want(set.Spec.UpdateStrategy.Type == apps.RollingUpdateStatefulSetStrategyType && slices.Contains(c.Args, "--kubernetes"), "Kubernetes updates pods that wait for their turn")
	want(path.Dir(flagValue(t, c.Args, "data-dir")) == mountPath(t, c, set.Spec.VolumeClaimTemplates[0].Name), "the data is on the claimed volume")
	want(volumeWith(t, pod.Spec, c, "/tmp").EmptyDir != nil, `"ringctl restore -" has room`)
	want(*pod.Spec.TerminationGracePeriodSeconds >= 24*3600, "a pod has time to leave")
	for _, probe := range []*core.Probe{c.StartupProbe, c.LivenessProbe} {
		want(*probe.TerminationGracePeriodSeconds > stop && *probe.TerminationGracePeriodSeconds < 60, "a pod that hangs has time to stop, and is soon restarted")
	}
	want(c.ReadinessProbe.PeriodSeconds*c.ReadinessProbe.FailureThreshold < 5 && !clients.Spec.PublishNotReadyAddresses, "clients turn away from a pod before it stops")
	want(budget.Spec.MaxUnavailable.IntValue() == 1, "only one pod is evicted at a time")

	account, binding := find[*core.ServiceAccount](t, all, pod.Spec.ServiceAccountName), find[*rbac.RoleBinding](t, all, name)
	rules := find[*rbac.Role](t, all, binding.RoleRef.Name).Rules
	want(*pod.Spec.AutomountServiceAccountToken && binding.Subjects[0].Name == account.Name, "the pods have the role")
	want(rules[0].Resources[0] == "statefulsets" && rules[0].ResourceNames[0] == name, "the role covers the StatefulSet")
	for _, rule := range rules {
		want(slices.Equal(rule.Verbs, []string{"get"}) && len(rule.ResourceNames) == 1, "the role only gets single objects")
	}

	if certificate, ok := lookUp[*certmanager.Certificate](all, name+"-members"); ok {
		leaf, ca := certificate.Spec, find[*certmanager.Certificate](t, all, name+"-ca").Spec
		want(volumeWith(t, pod.Spec, c, flagValue(t, c.Args, "tls-dir")).Secret.SecretName == leaf.SecretName, "members have the certificate")
		want(leaf.URIs[0] == "ringd://member/"+name+"-*", "the certificate names the pods")
		want(slices.Contains(leaf.Usages, certmanager.UsageServerAuth) && slices.Contains(leaf.Usages, certmanager.UsageClientAuth), "members can serve and dial")
		want(ca.IsCA && find[*certmanager.Issuer](t, all, leaf.IssuerRef.Name).Spec.CA.SecretName == ca.SecretName, "the CA signs the members' certificate")
		want(ca.PrivateKey.RotationPolicy == certmanager.RotationPolicyNever, "the CA keeps its key, by which members know it")
		want(ca.IssuerRef.Kind == "ClusterIssuer" || find[*certmanager.Issuer](t, all, ca.IssuerRef.Name).Spec.SelfSigned != nil, "the CA has an issuer")
	}
}

// pods runs processes that have the arguments and the secrets of the pods of the release ringd.
type pods struct {
	*site
	spec core.PodSpec
	api  *kubemock.Server
}

func startPods(t *testing.T, all objects) pods {
	set, c := statefulSet(t, all, "ringd")
	p := pods{newSite(t), set.Spec.Template.Spec, kubemock.Start(t, set.Name, int(*set.Spec.Replicas))}
	p.mountSecrets(all)
	for _, v := range c.Env {
		p.setenv(v.Name, v.Value)
	}
	for range *set.Spec.Replicas {
		p.addPod()
	}
	p.start()
	if out := p.ask("status", "--wait", within.String()); strings.Contains(string(out), "no report") {
		t.Errorf("the first start looks ill:\n%s", out)
	}
	p.checkServes()
	return p
}

// addPod describes one more pod, and runs its init containers.
func (p pods) addPod() {
	name := fmt.Sprint("ringd-", len(p.members))
	args := slices.Concat(p.spec.Containers[0].Args, []string{"--partitions=16", "--redis=127.0.0.1:0"})
	for _, c := range p.spec.InitContainers {
		var command []string
		for _, arg := range slices.Concat(c.Command[1:], c.Args) {
			command = append(command, p.rooted(strings.ReplaceAll(arg, "$(POD_NAME)", name)))
		}
		_, err := p.ringctl(command...)
		must(p.t, err)
		// The pods share a file system here, so each gets a copy of its certificate.
		dir := flagValue(p.t, args, "tls-dir")
		must(p.t, os.CopyFS(p.root+dir+"-"+name, os.DirFS(p.root+dir)))
		must(p.t, os.Chmod(p.root+dir+"-"+name+"/tls.key", 0o600))
		args = append(args, "--tls-dir="+dir+"-"+name)
	}
	p.add(name, append(args, "--kubernetes-account-dir", p.api.AccountDir)...)
	host, port, err := net.SplitHostPort(p.api.Addr)
	must(p.t, err)
	p.members[len(p.members)-1].Wrap = []string{"env", "KUBERNETES_SERVICE_HOST=" + host, "KUBERNETES_SERVICE_PORT=" + port}
}

// mountSecrets writes the files that the pod gets from the chart, from cert-manager and from the operator.
func (p pods) mountSecrets(all objects) {
	for _, c := range slices.Concat(p.spec.InitContainers, p.spec.Containers) {
		for _, volume := range p.spec.Volumes {
			if volume.Secret == nil || !slices.ContainsFunc(c.VolumeMounts, func(m core.VolumeMount) bool { return m.Name == volume.Name }) {
				continue
			}
			name, dir := volume.Secret.SecretName, mountPath(p.t, c, volume.Name)
			if secret, ok := lookUp[*core.Secret](all, name); ok {
				for key, data := range secret.Data {
					if i := slices.IndexFunc(volume.Secret.Items, func(item core.KeyToPath) bool { return item.Key == key }); i >= 0 {
						key = volume.Secret.Items[i].Path
					}
					p.writeFile(dir+"/"+key, string(data))
				}
			} else if certificate, ok := lookUp[*certmanager.Certificate](all, name); ok {
				p.writeCertificate(dir, strings.TrimPrefix(certificate.Spec.URIs[0], "ringd://member/"), certificate.Spec.DNSNames...)
				must(p.t, os.Chmod(path.Join(p.root, dir, "tls.key"), os.FileMode(*volume.Secret.DefaultMode)))
			} else {
				p.writePassword(dir + "/password")
			}
		}
	}
}

// TestPods does what docs/kubernetes.md describes, with the plain manifests.
func TestPods(t *testing.T) {
	t.Parallel()
	p := startPods(t, manifests(t))
	for _, action := range probes(p.spec.Containers[0]) {
		patiently.For(t, "a probe to pass", func(context.Context) error { return probe(action, p.members[0].At.HTTP) })
	}

	t.Log("a restarted pod stays in the cluster")
	must(t, p.members[2].Stop(within))
	p.start()
	p.checkServes()

	t.Log("a pod joins and leaves")
	p.api.Scale(4)
	p.addPod()
	p.start()
	p.waitForOwners(4)
	p.api.Scale(3)
	must(t, p.members[3].Stop(within))
	p.waitForOwners(3)
	p.ask("get", "carts", "alice")
}

// TestPodLosesItsVolume does what docs/kubernetes.md describes, with the chart's own CA and password.
func TestPodLosesItsVolume(t *testing.T) {
	needHelm(t)
	t.Parallel()
	p := startPods(t, render(t, "ringd"))
	lost := p.members[1]
	lost.Kill()
	must(t, os.RemoveAll(lost.Dir))
	p.start()
	p.waitForOwners(3)
	if got := p.ask("get", "carts", "alice", "--r", "3", "--pr", "3"); string(got) != "milk" {
		t.Errorf("read %q, want milk", got)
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
