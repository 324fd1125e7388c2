//go:build box

package kubetest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/deploy/box"
	"github.com/ringd/ringd/internal/testing/wait"
)

const (
	repository = "../.."
	kubeconfig = "/etc/kubernetes/super-admin.conf"
	apiProxy   = "http://127.0.0.1:8001" // of "kubectl proxy", in the box
	zone       = "attic"
	volumes    = 60 // enough for all scenarios, because none is used twice

	// within bounds every wait and every command. It is generous, for a busy machine.
	within = 6 * time.Minute
)

var patiently = wait.Limits{Within: within, Every: time.Second, Attempt: time.Minute}

// programs are what the box needs from the host's PATH.
var programs = []string{
	"coredns", "etcd", "helm", "kubeadm", "kubectl", "kubelet", "weed",
	"kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler",
}

const installPrograms = "micromamba create -n kube-test -c conda-forge kubernetes-server=1.34 kubernetes-node=1.34 " +
	"kubernetes-client=1.34 kubernetes-helm etcd coredns seaweedfs && micromamba run -n kube-test make kube-test"

// node is a Kubernetes cluster of one machine.
type node struct {
	*box.Box
	http *http.Client // reaches addresses in the box
}

// startNode returns a node that is ready for pods, and has the image of the working tree.
func startNode(t *testing.T) *node {
	box.Require(t)
	binds := []box.Bind{{From: filepath.Join(repository, "deploy"), To: "/src/deploy"}}
	for _, name := range programs {
		path, err := exec.LookPath(name)
		if err != nil {
			t.Skipf("%s is not in PATH. To get all programs: %s", name, installPrograms)
		}
		binds = append(binds, box.Bind{From: path, To: "/usr/local/bin/" + name})
	}
	b := box.Start(t, binds...)
	n := &node{b, &http.Client{Transport: &http.Transport{DialContext: b.DialContext}}}
	isUp := false
	t.Cleanup(func() {
		if !isUp {
			t.Log("the node's journal:\n" + n.Run(t, "journalctl", "--lines=200", "--no-hostname"))
		}
	})
	n.Run(t, "install", "-d", "/root/.kube")
	n.Run(t, "ln", "-s", kubeconfig, "/root/.kube/config")
	n.startControlPlane(t)
	n.startRuntime(t)
	n.addImage(t, image, repository)
	n.Run(t, "cp", imageContext(image)+"/"+architecture+"/bin/ringctl", "/usr/local/bin")
	n.addVolumes(t)
	n.await(t, "kubectl", "wait", "node/box", "--for=condition=Ready")
	n.Run(t, "kubectl", "label", "node/box", "topology.kubernetes.io/zone="+zone)
	isUp = true
	return n
}

func (n *node) startControlPlane(t *testing.T) {
	const pki = "/etc/kubernetes/pki/"
	config := n.configure(t, "kubeadm.yaml", "VERSION", n.Run(t, "kubeadm", "version", "--output=short"))
	n.Run(t, "kubeadm", "init", "phase", "certs", "all", "--config", config)
	n.Run(t, "kubeadm", "init", "phase", "kubeconfig", "super-admin", "--config", config)
	n.serve(t, "etcd", "--data-dir=/run/etcd") // in memory, so that its syncs don't delay the members'
	n.serve(t, "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--advertise-address="+box.Address,
		"--service-cluster-ip-range=10.96.0.0/16", "--authorization-mode=RBAC", "--client-ca-file="+pki+"ca.crt",
		"--tls-cert-file="+pki+"apiserver.crt", "--tls-private-key-file="+pki+"apiserver.key",
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file="+pki+"sa.pub", "--service-account-signing-key-file="+pki+"sa.key",
		"--kubelet-client-certificate="+pki+"apiserver-kubelet-client.crt",
		"--kubelet-client-key="+pki+"apiserver-kubelet-client.key", "--kubelet-preferred-address-types=InternalIP",
		"--admission-control-config-file="+n.configure(t, "admission.yaml"),
		"--feature-gates=MutatingAdmissionPolicy=true", "--runtime-config=admissionregistration.k8s.io/v1beta1=true")
	n.await(t, "kubectl", "get", "--raw=/readyz")
	n.Run(t, "kubectl", "create", "clusterrolebinding", "exec-and-logs", "--clusterrole=system:kubelet-api-admin",
		"--user=kube-apiserver-kubelet-client")
	n.Run(t, "kubectl", "create", "--filename", n.configure(t, "no-requests.yaml"))
	n.serve(t, "kube-controller-manager", "--kubeconfig="+kubeconfig, "--leader-elect=false", "--secure-port=0",
		"--root-ca-file="+pki+"ca.crt", "--service-account-private-key-file="+pki+"sa.key")
	n.serve(t, "kube-scheduler", "--kubeconfig="+kubeconfig, "--leader-elect=false", "--secure-port=0")
	n.serve(t, "coredns", "-conf", n.configure(t, "Corefile"))
	n.serve(t, "kubectl", "proxy", "--kubeconfig="+kubeconfig)
}

// startRuntime starts the programs that run pods and connect them.
func (n *node) startRuntime(t *testing.T) {
	subnet := netip.MustParsePrefix(box.Address + "/24").Masked().String()
	n.configure(t, "pods.conflist", "SUBNET", subnet)
	n.serve(t, "containerd", "--config", n.configure(t, "containerd.toml"))
	n.buildImage(t, "localhost/pause", n.configure(t, "pause.Dockerfile"), "/usr/bin")

	// The kubelet ends unless it can change these settings of the whole machine, and open the kernel's log. It gets
	// ordinary files in their place.
	for _, setting := range []string{
		"kernel/keys/root_maxbytes", "kernel/keys/root_maxkeys", "kernel/panic", "kernel/panic_on_oops",
		"vm/overcommit_memory", "vm/panic_on_oom",
	} {
		n.WriteFile(t, "/run/sysctl/"+setting, []byte("0\n"), 0o644)
		n.Run(t, "mount", "--bind", "/run/sysctl/"+setting, "/proc/sys/"+setting)
	}
	n.Run(t, "ln", "-s", "null", "/dev/kmsg")
	n.serve(t, "kubelet", "--config", n.configure(t, "kubelet.yaml"), "--kubeconfig="+kubeconfig,
		"--node-ip="+box.Address, "--root-dir="+box.Disk+"/kubelet")
	// The zeros leave the settings of the machine alone.
	n.serve(t, "kube-proxy", "--kubeconfig="+kubeconfig, "--proxy-mode=nftables", "--cluster-cidr="+subnet,
		"--oom-score-adj=0", "--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0",
		"--conntrack-tcp-timeout-close-wait=0")
	// The kernel misses the reset of about one connection in 400, and keeps its route to the pod for five minutes. The clients
	// open thousands from one address, so one of them would get that port again, and be sent to a pod that is gone.
	must(t, n.Tune("netfilter/nf_conntrack_tcp_timeout_unacknowledged", "5"))
}

func (n *node) addVolumes(t *testing.T) {
	var manifests string
	mkdir := []string{"--parents"}
	for i := range volumes {
		name := fmt.Sprint("volume-", i)
		manifests += expand(t, "volume.yaml", "VOLUME", name)
		mkdir = append(mkdir, box.Disk+"/volumes/"+name)
	}
	n.Run(t, "mkdir", mkdir...)
	n.WriteFile(t, "/etc/node/volumes.yaml", []byte(manifests), 0o644)
	n.Run(t, "kubectl", "create", "--filename=/etc/node/volumes.yaml")
}

// serve runs a program until the box ends. The program finds its neighbours by trying again.
func (n *node) serve(t *testing.T, program string, args ...string) {
	t.Helper()
	n.Run(t, "systemd-run", append([]string{
		"--unit=node-" + program, "--property=Delegate=yes", "--property=Restart=always", "--property=RestartSec=2",
		"--setenv=AWS_EC2_METADATA_DISABLED=true", program,
	}, args...)...)
}

// await repeats a command until it succeeds.
func (n *node) await(t *testing.T, program string, args ...string) {
	t.Helper()
	patiently.For(t, program+" "+strings.Join(args, " "), func(ctx context.Context) error {
		if out, err := n.Command(ctx, program, args...).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// configure expands a file of testdata into the box, and returns its path there.
func (n *node) configure(t *testing.T, name string, variables ...string) string {
	t.Helper()
	path := "/etc/node/" + name
	n.WriteFile(t, path, []byte(expand(t, name, variables...)), 0o644)
	return path
}

// expand returns a file of testdata, with values in place of ${NAME}. The variables are pairs of name and value.
func expand(t *testing.T, name string, variables ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	must(t, err)
	variables = append(variables, "ADDRESS", box.Address, "BRIDGE", box.Bridge, "DISK", box.Disk)
	for i := 0; i < len(variables); i += 2 {
		variables[i] = "${" + variables[i] + "}"
	}
	return strings.NewReplacer(variables...).Replace(string(text))
}

// open returns the body of the API server's answer to a GET. That costs far less than a start of kubectl.
func (n *node) open(ctx context.Context, path string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, apiProxy+path, nil)
	if err != nil {
		return nil, err
	}
	return bodyOf(n.http.Do(request))
}

// get decodes the API server's answer to a GET.
func (n *node) get(ctx context.Context, path string, object any) error {
	body, err := n.open(ctx, path)
	if err != nil {
		return err
	}
	defer body.Close()
	return json.NewDecoder(body).Decode(object)
}

// bodyOf returns the body of a successful answer. Any other answer becomes an error.
func bodyOf(answer *http.Response, err error) (io.ReadCloser, error) {
	if err != nil {
		return nil, err
	}
	if answer.StatusCode/100 != 2 {
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		return nil, fmt.Errorf("%s: %s", answer.Status, text)
	}
	return answer.Body, nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
