package deploy

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// existing maps the paths of objects in the namespace shop, such as secrets/ringd-ca, to their fields in JSON.
type existing map[string]string

// flags starts an API server that has the objects, and returns the flags with which "helm template" looks them up.
func (e existing) flags(t *testing.T) []string {
	kinds := map[string][]string{
		"v1": {"Pod", "Secret", "Service", "ServiceAccount", "PersistentVolumeClaim"}, "apps/v1": {"StatefulSet"},
		"policy/v1": {"PodDisruptionBudget"}, "rbac.authorization.k8s.io/v1": {"Role", "RoleBinding"},
	}
	answers := map[string]any{"/version": map[string]string{"gitVersion": "v1.34.0", "major": "1", "minor": "34"}, "/api": meta.APIVersions{Versions: []string{"v1"}}}
	var groups meta.APIGroupList
	for version, names := range kinds {
		root := "/api/v1"
		if version != "v1" {
			root = "/apis/" + version
			groups.Groups = append(groups.Groups, meta.APIGroup{Name: path.Dir(version), Versions: []meta.GroupVersionForDiscovery{{GroupVersion: version, Version: "v1"}}})
		}
		resources := meta.APIResourceList{GroupVersion: version}
		for _, kind := range names {
			plural := strings.ToLower(kind) + "s"
			resources.APIResources = append(resources.APIResources, meta.APIResource{Name: plural, Kind: kind, Namespaced: true})
			items := []any{}
			for name, fields := range e {
				if path.Dir(name) == plural {
					object := map[string]any{"apiVersion": version, "kind": kind, "metadata": map[string]any{}}
					must(t, json.Unmarshal([]byte(fields), &object))
					object["metadata"].(map[string]any)["name"] = path.Base(name)
					answers[root+"/namespaces/shop/"+name], items = object, append(items, object)
				}
			}
			answers[root+"/namespaces/shop/"+plural] = map[string]any{"apiVersion": version, "kind": kind + "List", "items": items}
		}
		answers[root] = resources
	}
	answers["/apis"] = groups
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answer, ok := answers[r.URL.Path]; ok {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(answer)
		} else {
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return []string{"--kube-apiserver", server.URL, "--dry-run=server", "--disable-openapi-validation", "--take-ownership", "--set", "admissionPolicy=false"}
}

// running returns the objects of a cluster with so many pods, of which so many are ready. The pods have one flag.
func running(pods, ready int, flag string) existing {
	const secret = `{"metadata": {"annotations": {"meta.helm.sh/release-name": "ringd"}}, "data": {"kept": "eWVz"}}`
	return existing{
		"secrets/ringd-admin": secret, "secrets/ringd-ca": secret, "persistentvolumeclaims/data-ringd-0": "{}",
		"statefulsets/ringd": fmt.Sprintf(`{"spec": {"replicas": %d, "template": {"spec": {"containers": [{"name": "ringd", "args": [%q]}]}}}, "status": {"readyReplicas": %d}}`, pods, flag, ready),
	}
}

// with returns e with another object. Without fields, the object is removed.
func (e existing) with(name, fields string) existing {
	if e[name] = fields; fields == "" {
		delete(e, name)
	}
	return e
}

func TestChartKeepsWhatExists(t *testing.T) {
	needHelm(t)
	t.Parallel()
	uninstalled := running(0, 0, "").with("statefulsets/ringd", "").with("persistentvolumeclaims/data-ringd-4", "{}").with("persistentvolumeclaims/data-ringd-2-7", "{}")
	for pods, e := range map[int32]existing{4: running(4, 3, "--kubernetes"), 0: running(0, 0, "--kubernetes"), 5: uninstalled} {
		all := render(t, "ringd", e.flags(t)...)
		if set, _ := statefulSet(t, all, "ringd"); *set.Spec.Replicas != pods {
			t.Errorf("got %d pods, want %d", *set.Spec.Replicas, pods)
		}
		for _, name := range []string{"ringd-admin", "ringd-ca"} {
			if s := find[*core.Secret](t, all, name); len(s.Data) != 1 || s.Data["kept"] == nil || s.Annotations["helm.sh/resource-policy"] != "keep" {
				t.Errorf("the secret is not kept: %v", s)
			}
		}
	}

	fromManifests := running(3, 3, "--drain").with("secrets/ringd-ca", "{}")
	if _, ok := lookUp[*core.Secret](render(t, "ringd", fromManifests.flags(t)...), "ringd-ca"); ok {
		t.Error("the chart takes over a secret that it has not made")
	}
}

func TestChartRefusesToHarmARunningCluster(t *testing.T) {
	needHelm(t)
	t.Parallel()
	for want, e := range map[string]existing{
		"would end the backups":      running(3, 3, "--backup-to=s3://b"),
		"would not trust a new CA":   running(3, 3, "--kubernetes").with("secrets/ringd-ca", ""),
		"give its password":          running(3, 3, "--kubernetes").with("secrets/ringd-admin", ""),
		"when all of them are ready": running(3, 2, "--drain"),
		"share the node a":           running(3, 3, "--kubernetes").with("pods/ringd-0", podOn("a")).with("pods/ringd-2", podOn("a")),
	} {
		if _, err := helm(t, append([]string{"template", "ringd", chart, "-n", "shop"}, e.flags(t)...)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// podOn returns the fields of a pod of the release ringd.
func podOn(node string) string {
	return fmt.Sprintf(`{"metadata": {"labels": {"app.kubernetes.io/name": "ringd"}}, "spec": {"nodeName": %q}}`, node)
}

func TestChartGivesEachPodANode(t *testing.T) {
	needHelm(t)
	t.Parallel()
	const ownRule = "affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey=rack"
	for _, c := range []struct{ values, secondNode, want string }{
		{"zones=false", "b", "kubernetes.io/hostname"},
		{ownRule, "b", "rack kubernetes.io/hostname"},
		{"shareNodes=true", "a", ""},
	} {
		e := running(3, 3, "--kubernetes").with("pods/ringd-0", podOn("a")).with("pods/ringd-1", podOn(c.secondNode))
		set, _ := statefulSet(t, render(t, "ringd", append(e.flags(t), "--set", c.values)...), "ringd")
		var keys []string
		if affinity := set.Spec.Template.Spec.Affinity; affinity != nil && affinity.PodAntiAffinity != nil {
			for _, rule := range affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
				keys = append(keys, rule.TopologyKey)
				if rule.TopologyKey == core.LabelHostname && rule.LabelSelector.String() != set.Spec.Selector.String() {
					t.Errorf("%s: the rule is for the pods %v", c.values, rule.LabelSelector)
				}
			}
		}
		if got := strings.Join(keys, " "); got != c.want {
			t.Errorf("%s: the pods have to differ in %q, want %q", c.values, got, c.want)
		}
	}
}

func TestChartKeepsTheKeyOfTheBackups(t *testing.T) {
	needHelm(t)
	t.Parallel()
	const key, otherKey = "AGE-SECRET-KEY-1", "AGE-SECRET-KEY-2"
	const withoutKey = "backup.to=s3://b,backup.credentials=aws_access_key_id=a"
	uninstalled := existing{"secrets/ringd-backup": fmt.Sprintf(
		`{"metadata": {"annotations": {"meta.helm.sh/release-name": "ringd"}}, "data": {"key": %q}}`, base64.StdEncoding.EncodeToString([]byte(key)))}
	for _, c := range []struct {
		before       existing
		values, want string
	}{
		{existing{}, withBackups, key},
		{uninstalled, withBackups, key},
		{uninstalled, withoutKey, key},
		{uninstalled, "backup.to=none", key},
		{uninstalled, withoutKey + ",backup.key=" + otherKey + "\n" + key, otherKey + "\n" + key},
	} {
		s := find[*core.Secret](t, render(t, "ringd", append(c.before.flags(t), "--set", c.values)...), "ringd-backup")
		if string(s.Data["key"]) != c.want || s.Annotations["helm.sh/resource-policy"] != "keep" {
			t.Errorf("%s: the key is not kept: %v", c.values, s)
		}
	}
	replace := append([]string{"template", "ringd", chart, "-n", "shop", "--set", withoutKey + ",backup.key=" + otherKey}, uninstalled.flags(t)...)
	if _, err := helm(t, replace...); err == nil || !strings.Contains(err.Error(), "would replace the key") {
		t.Errorf("with another key: %v", err)
	}
}
