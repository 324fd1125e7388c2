//go:build box

package kubetest

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/released"
)

const (
	releaseImage = "localhost/ringd-released"
	moveToChart  = "Moving from the manifests to the chart"
)

func releaseToManifestsToChart(t *testing.T, c *cluster) {
	c.installRelease(t)
	c.run(t, "kubectl -n ringd apply -f deploy/kubernetes/")
	c.checkMoved(t)
	c.follow(t, moveToChart, 3)
	c.check(t, 3)
}

func releaseToChart(t *testing.T, c *cluster) {
	c.installRelease(t)
	c.follow(t, moveToChart, 3)
	c.checkMoved(t)
	// The chart has to own all that it needs for an upgrade, and the members have to know their StatefulSet.
	c.run(t, "helm upgrade ringd "+chart+" --reset-then-reuse-values --set replicas=4")
	c.check(t, 4)
}

// installRelease installs the last release that had no chart from its manifests, and begins to write.
// Its Service has only gRPC.
func (c *cluster) installRelease(t *testing.T) {
	source, err := released.Source(repository, released.Sites)
	if errors.Is(err, released.ErrNoHistory) {
		t.Skip(err)
	}
	must(t, err)
	if !strings.Contains(c.run(t, "ctr --namespace=k8s.io images list --quiet"), releaseImage) {
		c.node.addImage(t, releaseImage, source)
	}
	c.node.Copy(t, source+"/deploy/kubernetes", c.home()+"/released")
	c.run(t, "kubectl create namespace ringd")
	c.standInForCertManager(t)
	c.run(t, `kubectl create secret generic ringd-admin --from-literal=password='a password for tests'
		sed --in-place 's|image: localhost/ringd |image: `+releaseImage+` |' released/statefulset.yaml
		kubectl apply -f released/`)
	c.settle(t, 3)
	c.expectImage(t, releaseImage)
	c.write(t, c.access(t).goRoutes(t))
	c.readBack(t)
}

// standInForCertManager lets the API server accept the manifests' certificates, and makes the secrets that they ask for.
func (c *cluster) standInForCertManager(t *testing.T) {
	for _, kind := range []string{"Issuer", "Certificate"} {
		c.run(t, "kubectl apply -f "+c.node.configure(t, "cert-manager-kind.yaml", "KIND", kind, "PLURAL", strings.ToLower(kind)+"s"))
	}
	c.run(t, `kubectl wait customresourcedefinitions --all --for=condition=Established
		ringctl cert ca
		ringctl cert member 'ringd-*' ringd ringd.ringd.svc --out members
		kubectl create secret tls ringd-ca --cert=certs/ca.crt --key=certs/ca.key
		kubectl create secret generic ringd-members --from-file=members`)
}

// checkMoved checks a cluster that has left the last release, and begins to write over the Service's new ports.
func (c *cluster) checkMoved(t *testing.T) {
	t.Helper()
	c.settle(t, 3)
	c.expectImage(t, image)
	c.write(t, c.access(t).otherRoutes())
	c.readBack(t)
}

func (c *cluster) expectImage(t *testing.T, want string) {
	t.Helper()
	for name, pod := range c.mustPods(t) {
		if have := pod.Spec.Containers[0].Image; have != want {
			t.Fatalf("%s has the image %s, not %s", name, have, want)
		}
	}
}
