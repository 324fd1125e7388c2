package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
)

// decode reads a YAML document with the strict decoder of the API server.
func decode(t *testing.T, document string) (runtime.Object, error) {
	scheme := runtime.NewScheme()
	kinds := runtime.NewSchemeBuilder(core.AddToScheme, apps.AddToScheme, policy.AddToScheme, certmanager.AddToScheme)
	must(t, kinds.AddToScheme(scheme))
	strict := json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme, scheme, json.SerializerOptions{Yaml: true, Strict: true})
	return runtime.Decode(strict, []byte(document))
}

// manifests returns all objects in kubernetes/.
func manifests(t *testing.T) []runtime.Object {
	paths, err := filepath.Glob("kubernetes/*.yaml")
	must(t, err)
	var objects []runtime.Object
	for _, path := range paths {
		text, err := os.ReadFile(path)
		must(t, err)
		for document := range strings.SplitSeq(string(text), "\n---\n") {
			object, err := decode(t, document)
			if err != nil {
				t.Fatalf("%s: %v", path, err)
			}
			objects = append(objects, object)
		}
	}
	return objects
}

// find returns the object of type T with the given name.
func find[T meta.Object](t *testing.T, name string) (found T) {
	t.Helper()
	for _, object := range manifests(t) {
		if o, ok := object.(T); ok && o.GetName() == name {
			return o
		}
	}
	t.Fatalf("there is no %T named %q", found, name)
	return found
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
