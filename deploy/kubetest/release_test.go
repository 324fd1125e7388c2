//go:build box

package kubetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/released"
)

const (
	moveToChart  = "Moving from the manifests to the chart"
	ringctlInPod = "kubectl exec ringd-0 -- ringctl "
)

// chartToChart installs the chart and the image of the last release, with backups, and follows the manual to the present
// ones. The backups from before and after that have to restore.
func chartToChart(t *testing.T, c *cluster) {
	source, releaseImage := c.addRelease(t, released.Last)
	c.node.Copy(t, source+"/"+chart, c.home()+"/released")
	c.prepareBackups(t)
	c.run(t, path.Join(imageContext(releaseImage), architecture, "bin/ringctl")+
		" backup init '"+backupPlace+"' --key-file backup.key --credentials-file credentials")
	c.run(t, "helm install ringd ./released --create-namespace --wait --set image="+releaseImage+
		" --set backup.to='"+backupPlace+"' --set-file backup.key=backup.key,backup.credentials=credentials")
	c.write(t, c.access(t).allRoutes(t))
	c.check(t, 3)
	c.expectImage(t, releaseImage)
	numbers := make(map[string]int) // of the backups, by the value that they have
	backUp := func(value string) {
		c.run(t, ringctlInPod+"put carts "+value+" "+value)
		var made struct{ Number int }
		must(t, json.Unmarshal([]byte(c.run(t, ringctlInPod+"backup now --output=json 2>warnings || { cat warnings; false; }")), &made))
		numbers[value] = made.Number
	}
	backUp("milk")
	volume := c.volumeOf(t, "ringd-0")

	c.follow(t, "Updating", 2)
	c.check(t, 3)
	c.expectImage(t, image)
	if now := c.volumeOf(t, "ringd-0"); now != volume {
		t.Errorf("ringd-0 had %s, and now has %s", volume, now)
	}
	backUp("tea")
	for value, number := range numbers {
		c.run(t, fmt.Sprintf("%s restore --number %d --bucket carts --into %s", ringctlInPod, number, value))
		if got := c.run(t, ringctlInPod+"get "+value+" "+value+" 2>warnings"); got != value {
			t.Errorf("backup %d restores %q, not %q", number, got, value)
		}
	}
	c.check(t, 3)
}

func releaseToManifestsToChart(t *testing.T, c *cluster) {
	c.installOldManifests(t)
	c.run(t, `cp --recursive deploy/kubernetes manifests
		sed --in-place '/^ *affinity:/d' manifests/statefulset.yaml # There is only one node.
		kubectl -n ringd apply -f manifests/`)
	c.checkMoved(t)
	c.follow(t, moveToChart, 3)
	c.check(t, 3)
}

func releaseToChart(t *testing.T, c *cluster) {
	c.installOldManifests(t)
	c.follow(t, moveToChart, 3)
	c.checkMoved(t)
	// The chart has to own all that it needs for an upgrade, and the members have to know their StatefulSet.
	c.run(t, "helm upgrade ringd "+chart+" --reset-then-reuse-values --set replicas=4")
	c.check(t, 4)
}

// addRelease gives the node the image of a release. It returns the release's source tree, and the name of the image.
func (c *cluster) addRelease(t *testing.T, commit string) (source, releaseImage string) {
	releaseImage = image + "-" + commit
	source, err := released.Source(repository, commit)
	if errors.Is(err, released.ErrNoHistory) {
		t.Skip(err)
	}
	must(t, err)
	if !strings.Contains(c.run(t, "ctr --namespace=k8s.io images list --quiet"), releaseImage) {
		c.node.addImage(t, releaseImage, source)
	}
	return source, releaseImage
}

// installOldManifests installs the last release that had no chart from its manifests. It then upgrades to the manifests
// of release 0.8, because the present release refuses members of an earlier one. The Go client needs 0.8 too, so the
// writers begin only then.
func (c *cluster) installOldManifests(t *testing.T) {
	c.run(t, "kubectl create namespace ringd")
	c.standInForCertManager(t)
	c.run(t, "kubectl create secret generic ringd-admin --from-literal=password='a password for tests'")
	c.applyRelease(t, released.Sites)
	c.run(t, ringctlInPod+"put carts alice milk")
	c.applyRelease(t, released.Audits)
	c.write(t, c.access(t).allRoutes(t))
	c.readBack(t)
}

// applyRelease applies the manifests of a release, and waits until all pods run it.
func (c *cluster) applyRelease(t *testing.T, commit string) {
	source, releaseImage := c.addRelease(t, commit)
	c.node.Copy(t, source+"/deploy/kubernetes", c.home()+"/"+commit)
	c.run(t, `sed --in-place --regexp-extended 's|image: "?localhost/ringd"?|image: `+releaseImage+`|' `+commit+`/statefulset.yaml
		kubectl apply -f `+commit+`/`)
	c.settle(t, 3)
	c.expectImage(t, releaseImage)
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

// checkMoved checks a cluster that has come from installOldManifests to the present release.
func (c *cluster) checkMoved(t *testing.T) {
	t.Helper()
	c.check(t, 3)
	c.expectImage(t, image)
	if got := c.run(t, ringctlInPod+"get carts alice 2>warnings"); got != "milk" {
		t.Errorf("the value that the oldest release has stored is %q, not milk", got)
	}
}

func (c *cluster) expectImage(t *testing.T, want string) {
	t.Helper()
	for name, pod := range c.mustPods(t) {
		if have := pod.Spec.Containers[0].Image; have != want {
			t.Fatalf("%s has the image %s, not %s", name, have, want)
		}
	}
}
