package deploy

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
)

func kubernetesPage(t *testing.T) string {
	text, err := os.ReadFile("../docs/kubernetes.md")
	must(t, err)
	return string(text)
}

func TestManualFitsTheManifests(t *testing.T) {
	needHelm(t)
	manual, certificate := kubernetesPage(t), find[*certmanager.Certificate](t, manifests(t), "ringd-members").Spec
	var objects []string
	for _, object := range slices.Concat(manifests(t), render(t, "ringd", "--set", withBackups)) {
		objects = append(objects, object.(meta.Object).GetName())
	}
	isMember := func(name string) bool {
		return strings.HasPrefix("ringd://member/"+name, strings.TrimSuffix(certificate.URIs[0], "*"))
	}
	for _, rule := range []struct {
		pattern string
		holds   func(found string) bool
		not     string
	}{
		{`exec ([a-z][a-z0-9-]*) --`, isMember, "is no member in the certificate"},
		{"dial `([a-z.-]+)`", func(host string) bool { return slices.Contains(certificate.DNSNames, host) }, "is no host in the certificate"},
		{"(?:secret `|get secret |statefulset/)([a-z-]+)", func(name string) bool { return slices.Contains(objects, name) }, "is in no manifest"},
	} {
		matches := regexp.MustCompile(rule.pattern).FindAllStringSubmatch(manual, -1)
		if len(matches) == 0 {
			t.Errorf("nothing in the manual matches %s", rule.pattern)
		}
		for _, match := range matches {
			if !rule.holds(match[1]) {
				t.Errorf("in %q, %q %s", match[0], match[1], rule.not)
			}
		}
	}
}

func TestManualNamesValuesOfTheChart(t *testing.T) {
	text, err := os.ReadFile(chart + "/values.yaml")
	must(t, err)
	var values map[string]any
	must(t, yaml.Unmarshal(text, &values))
	named := regexp.MustCompile("[ ,`]((?:tls|backup|storage|prometheus|resources)\\.[a-zA-Z.]+)[=`]")
	for _, match := range named.FindAllStringSubmatch(kubernetesPage(t), -1) {
		if _, ok, _ := unstructured.NestedFieldNoCopy(values, strings.Split(match[1], ".")...); !ok && match[1] != "prometheus.yml" {
			t.Errorf("the chart has no value %s", match[1])
		}
	}
}
