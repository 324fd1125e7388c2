package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	admission "k8s.io/api/admissionregistration/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	rbac "k8s.io/api/rbac/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
)

// decode reads a YAML document with the strict decoder of the API server.
func decode(t *testing.T, document string) (runtime.Object, error) {
	scheme := runtime.NewScheme()
	kinds := runtime.NewSchemeBuilder(core.AddToScheme, apps.AddToScheme, policy.AddToScheme, rbac.AddToScheme, admission.AddToScheme, certmanager.AddToScheme)
	must(t, kinds.AddToScheme(scheme))
	strict := json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme, scheme, json.SerializerOptions{Yaml: true, Strict: true})
	if strings.Contains(document, "apiVersion: monitoring.coreos.com/v1\n") { // The Prometheus Operator's types would be a further module.
		object, _, err := strict.Decode([]byte(document), nil, &unstructured.Unstructured{})
		return object, err
	}
	return runtime.Decode(strict, []byte(document))
}

// objects are the objects of one installation.
type objects []runtime.Object

var hasKind = regexp.MustCompile(`(?m)^kind: `)

func decodeAll(t *testing.T, text string) (all objects) {
	t.Helper()
	for document := range strings.SplitSeq(text, "\n---\n") {
		if !hasKind.MatchString(document) {
			continue // only comments
		}
		object, err := decode(t, document)
		if err != nil {
			t.Fatalf("%v:\n%s", err, document)
		}
		all = append(all, object)
	}
	return all
}

// manifests returns all objects in kubernetes/.
func manifests(t *testing.T) objects { return manifestsIn(t, "kubernetes") }

func manifestsIn(t *testing.T, dir string) (all objects) {
	paths, err := filepath.Glob(dir + "/*.yaml")
	must(t, err)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		must(t, err)
		all = append(all, decodeAll(t, string(text))...)
	}
	return all
}

// lookUp returns the object of type T with the given name.
func lookUp[T meta.Object](all objects, name string) (found T, ok bool) {
	for _, object := range all {
		if o, ok := object.(T); ok && o.GetName() == name {
			return o, true
		}
	}
	return found, false
}

// find is lookUp for an object that has to exist.
func find[T meta.Object](t *testing.T, all objects, name string) T {
	t.Helper()
	found, ok := lookUp[T](all, name)
	if !ok {
		t.Fatalf("there is no %T named %q", found, name)
	}
	return found
}

func TestManifestsAreThoseOfTheChart(t *testing.T) {
	needHelm(t)
	t.Parallel()
	dir := t.TempDir()
	if out, err := exec.Command("make", "-C", "..", "manifests", "MANIFESTS="+dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if !reflect.DeepEqual(manifests(t), manifestsIn(t, dir)) {
		t.Error(`kubernetes/ differs from the chart: run "make manifests"`)
	}
}

// checkImmutableFields checks that the StatefulSet ringd is that of earlier releases in all that Kubernetes refuses to change.
func checkImmutableFields(t *testing.T, all objects) {
	t.Helper()
	earlier, err := decode(t, `
apiVersion: apps/v1
kind: StatefulSet
spec:
  serviceName: ringd-members
  podManagementPolicy: Parallel
  selector: {matchLabels: {app.kubernetes.io/name: ringd}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}`)
	must(t, err)
	set, _ := statefulSet(t, all, "ringd")
	fixed := apps.StatefulSetSpec{
		ServiceName: set.Spec.ServiceName, PodManagementPolicy: set.Spec.PodManagementPolicy,
		Selector: set.Spec.Selector, VolumeClaimTemplates: set.Spec.VolumeClaimTemplates,
	}
	if want := earlier.(*apps.StatefulSet).Spec; !reflect.DeepEqual(fixed, want) {
		t.Errorf("got %v, want %v", &fixed, &want)
	}
}

// The secrets have the CA and the password of a running cluster.
func TestManifestsApplyOverThoseOfEarlierReleases(t *testing.T) {
	all := manifests(t)
	checkImmutableFields(t, all)
	set, c := statefulSet(t, all, "ringd")
	if dir := flagValue(t, c.Args, "data-dir"); dir != "/data/ringd" {
		t.Errorf("the data is now in %s", dir)
	}
	for flag, want := range map[string]string{"tls-dir": "ringd-members", "admin-password-file": "ringd-admin"} {
		if got := volumeWith(t, set.Spec.Template.Spec, c, flagValue(t, c.Args, flag)).Secret.SecretName; got != want {
			t.Errorf("--%s is in the secret %s, want %s", flag, got, want)
		}
	}
	if got := find[*certmanager.Certificate](t, all, "ringd-ca").Spec; got.SecretName != "ringd-ca" || got.CommonName != "ringd CA" {
		t.Errorf("the CA is now %+v", got)
	}
}

func TestDecodingIsStrict(t *testing.T) {
	const valid = "apiVersion: apps/v1\nkind: StatefulSet\nspec: {replicas: 3}"
	_, err := decode(t, valid)
	must(t, err)
	for _, mistake := range [][2]string{
		{"replicas", "replica"}, {"replicas", "Replicas"}, {"3", "three"}, {"3", "3, replicas: 4"}, {"apps/v1", "v1"},
	} {
		if _, err := decode(t, strings.Replace(valid, mistake[0], mistake[1], 1)); err == nil {
			t.Errorf("%q is accepted in place of %q", mistake[1], mistake[0])
		}
	}
}
