package deploy

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// parentChart returns the directory of a chart that has ringd's as a dependency, with the given values for it.
func parentChart(t *testing.T, name, values string) string {
	dir := t.TempDir()
	must(t, os.CopyFS(filepath.Join(dir, "charts", "ringd"), os.DirFS(chart)))
	must(t, os.WriteFile(filepath.Join(dir, "Chart.yaml"), []byte("apiVersion: v2\nversion: 1.0.0\nname: "+name), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "values.yaml"), []byte("ringd: "+values), 0o600))
	return dir
}

// names returns the kind and the name of each object, sorted.
func (all objects) names() (names []string) {
	for _, o := range all {
		names = append(names, o.GetObjectKind().GroupVersionKind().Kind+"/"+o.(meta.Object).GetName())
	}
	slices.Sort(names)
	return names
}

func TestChartAsADependencyHasNamesOfItsOwn(t *testing.T) {
	needHelm(t)
	t.Parallel()
	for name, values := range map[string]string{
		"shop-ringd": "{enabled: true, zones: true, prometheus: {serviceMonitor: true, rules: true}}",
		"db":         "{fullnameOverride: db, tls: {certManager: true}}",
	} {
		all := renderChart(t, "shop", parentChart(t, "shop", values))
		checkFitTogether(t, all, name)
		for _, object := range all.names() {
			if !strings.Contains(object, name) {
				t.Errorf("%s is not named after %s", object, name)
			}
		}
	}
}

func TestChartUpgradesEarlierInstallationsInPlace(t *testing.T) {
	needHelm(t)
	t.Parallel()
	want := strings.Fields(`PodDisruptionBudget/ringd Role/ringd RoleBinding/ringd Secret/ringd-admin Secret/ringd-ca
		Service/ringd Service/ringd-members ServiceAccount/ringd StatefulSet/ringd`)
	const values = "{admissionPolicy: false}"
	colliding := parentChart(t, "ring", values) // the release's name contains this one
	for name, args := range map[string][]string{
		"alone":              {chart, "--set", "admissionPolicy=false"},
		"with reused values": {chart, "--set", "admissionPolicy=false,enabled=null,podSecurityContext=null,terminationGracePeriodSeconds=null"},
		"in another chart":   {parentChart(t, "shop", values)},
		"running":            append([]string{colliding}, running(3, 3, "--kubernetes").flags(t)...),
		"uninstalled":        append([]string{colliding}, running(0, 0, "").with("statefulsets/ringd", "").flags(t)...),
	} {
		t.Run(name, func(t *testing.T) {
			all := renderChart(t, "ringd", args[0], args[1:]...)
			if got := all.names(); !slices.Equal(got, want) {
				t.Errorf("the objects are %s", got)
			}
			checkImmutableFields(t, all)
			checkFitTogether(t, all, "ringd")
			set, _ := statefulSet(t, all, "ringd")
			if ids := set.Spec.Template.Spec.SecurityContext; *ids.RunAsUser != 65532 || *ids.RunAsGroup != 65532 || *ids.FSGroup != 65532 {
				t.Errorf("the files get another owner: %v", ids)
			}
		})
	}
}

func TestChartRefusesToRenameACluster(t *testing.T) {
	needHelm(t)
	t.Parallel()
	named := existing{"statefulsets/db": `{"metadata": {"annotations": {"meta.helm.sh/release-name": "shop"}}}`}
	for want, args := range map[string][]string{
		"set fullnameOverride=db":       append([]string{chart, "--is-upgrade"}, named.flags(t)...),
		"set fullnameOverride: to shop": {parentChart(t, "shop", "{admin: {password: long-enough}}")},
	} {
		if _, err := helm(t, append([]string{"template", "shop", "-n", "shop"}, args...)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestChartTakesNamesThatYAMLReadsAsOtherTypes(t *testing.T) {
	needHelm(t)
	t.Parallel()
	const values = "zones=true,prometheus.serviceMonitor=true,prometheus.rules=true,backup.to=/backups"
	all := render(t, "no", "--set", values+",tls.certManager=true,backup.claim=mine,backup.secret=mine")
	checkFitTogether(t, all, "no")

	for _, name := range []string{"123", "no", "null"} {
		names := strings.ReplaceAll("admin.secret=X,tls.secret=X,prometheus.secret=X,backup.secret=X,backup.claim=X", "X", name)
		set, c := statefulSet(t, render(t, "db", "--set", values, "--set-string", names), "db")
		pod := set.Spec.Template.Spec
		for _, dir := range []string{"/admin", "/tls", "/prometheus", "/backup"} {
			if got := volumeWith(t, pod, c, dir+"/file").Secret.SecretName; got != name {
				t.Errorf("%s has the secret %q, want %q", dir, got, name)
			}
		}
		if got := volumeWith(t, pod, c, "/backups").PersistentVolumeClaim.ClaimName; got != name {
			t.Errorf("the claim is %q, want %q", got, name)
		}
	}
}
