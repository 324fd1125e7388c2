package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	admission "k8s.io/api/admissionregistration/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const chart = "helm/ringd"

// withBackups are the values of a cluster that backs itself up.
const withBackups = "backup.to=s3://bucket/prefix?region=r,backup.key=AGE-SECRET-KEY-1,backup.credentials=aws_access_key_id=a"

func needHelm(t *testing.T) {
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("needs helm")
	}
}

// helm runs helm without the user's configuration, and returns what it prints. An error has its message.
func helm(t *testing.T, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("helm", args...)
	cmd.Env, cmd.Stderr = []string{"HOME=" + t.TempDir()}, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%w: %s%s", err, out, &stderr)
	}
	return string(out), nil
}

// render returns the objects of a release in the namespace shop.
func render(t *testing.T, name string, args ...string) objects {
	t.Helper()
	return renderChart(t, name, chart, args...)
}

// renderChart is render for the chart in a directory.
func renderChart(t *testing.T, name, dir string, args ...string) objects {
	t.Helper()
	out, err := helm(t, append([]string{"template", name, dir, "-n", "shop"}, args...)...)
	must(t, err)
	return decodeAll(t, out)
}

func TestChartPassesLint(t *testing.T) {
	needHelm(t)
	t.Parallel()
	_, err := helm(t, "lint", "--strict", chart, "--set", withBackups+",prometheus.serviceMonitor=true")
	must(t, err)
}

func TestChartVariants(t *testing.T) {
	needHelm(t)
	t.Parallel()
	var help []byte
	for _, command := range [][]string{{"ringd"}, {"ringctl", "restore"}} {
		out, err := exec.Command(program(t, command[0]), append(command[1:], "--help")...).Output()
		must(t, err)
		help = append(help, out...)
	}
	for values, wantArgs := range map[string][]string{
		"zones=false":               {"--memory=1024MiB"},
		"zones=true," + withBackups: {"--zone-of-node=$(NODE_NAME)", "--backup-to=s3://bucket/prefix?region=r", "--backup-credentials-file=/backup/credentials"},
		"tls.certManager=true,tls.issuerRef.kind=ClusterIssuer,tls.issuerRef.name=company,resources.requests.memory=1.5Gi":             {"--memory=1536MiB"},
		"tls.secret=mine,resources.requests.memory=8G,resources.limits.memory=4Gi,admissionPolicy=false":                               {"--memory=2048MiB"},
		"backup.to=s3://b,backup.secret=mine,backup.metadataCredentials=true,serviceAccountAnnotations.a=b,service.annotations.a=b":    {"--backup-metadata-credentials"},
		"backup.to=/backups/db,backup.secret=mine,backup.claim=mine,prometheus.serviceMonitor=true,prometheus.rules=true":              {"--backup-to=/backups/db"},
		"extraArgs={--log-level=debug},extraEnv[0].name=A,podLabels.a=b,nodeSelector.a=b,tolerations[0].key=a,imagePullSecrets={mine}": {"--log-level=debug"},
	} {
		t.Run(values, func(t *testing.T) {
			all := render(t, "db", "--set", values)
			checkFitTogether(t, all, "db")
			set, c := statefulSet(t, all, "db")
			for _, arg := range wantArgs {
				if !slices.Contains(c.Args, arg) {
					t.Errorf("%s is missing in %s", arg, c.Args)
				}
			}
			settings := slices.Clone(c.Args)
			for _, v := range c.Env {
				if strings.HasPrefix(v.Name, "RINGCTL_BACKUP") {
					settings = append(settings, v.Name+"="+v.Value)
				}
			}
			for _, setting := range settings {
				name, value, _ := strings.Cut(setting, "=")
				if !regexp.MustCompile(name + `[^\w-]`).Match(help) {
					t.Errorf("the programs don't know %s", name)
				}
				if strings.HasPrefix(value, "/") && name != "--data-dir" {
					checkProvided(t, all, volumeWith(t, set.Spec.Template.Spec, c, value), value)
				}
			}
		})
	}
}

func TestChartSetsCores(t *testing.T) {
	needHelm(t)
	t.Parallel()
	for values, want := range map[string]string{
		"resources.requests.cpu=100m":                     "2",
		"resources.requests.cpu=2200m":                    "5",
		"resources.requests.cpu=1.5":                      "3",
		"resources.requests.cpu=8":                        "16",
		"resources.limits.cpu=4":                          "",
		"extraEnv[0].name=GOMAXPROCS,extraEnv[0].value=7": "7",
	} {
		_, c := statefulSet(t, render(t, "db", "--set-string", values), "db")
		var got string
		for _, v := range c.Env {
			if v.Name == "GOMAXPROCS" {
				got += v.Value
			}
		}
		if got != want {
			t.Errorf("%s: GOMAXPROCS is %q, want %q", values, got, want)
		}
	}
}

// checkProvided checks that a file in a secret's volume is there, unless the secret is the user's or cert-manager's.
func checkProvided(t *testing.T, all objects, volume core.Volume, file string) {
	if volume.Secret == nil || volume.Secret.SecretName == "mine" || file == "/tls" {
		return
	}
	if len(find[*core.Secret](t, all, volume.Secret.SecretName).Data[file[strings.LastIndex(file, "/")+1:]]) == 0 {
		t.Errorf("the secret %s lacks %s", volume.Secret.SecretName, file)
	}
}

func TestChartKeepsReleasesApart(t *testing.T) {
	needHelm(t)
	t.Parallel()
	all := render(t, "db", "--set", "prometheus.serviceMonitor=true,prometheus.rules=true")
	const unique = "ringd.shop.db"
	binding := find[*admission.ValidatingAdmissionPolicyBinding](t, all, unique)
	match := find[*admission.ValidatingAdmissionPolicy](t, all, binding.Spec.PolicyName).Spec.MatchConstraints
	if rule := match.ResourceRules[0]; match.NamespaceSelector.MatchLabels[core.LabelMetadataName] != "shop" ||
		!slices.Equal(rule.ResourceNames, []string{"db"}) || !slices.Contains(rule.Resources, "statefulsets/scale") {
		t.Errorf("the policy matches %v", match)
	}

	var monitoring string
	for _, object := range all {
		if u, ok := object.(*unstructured.Unstructured); ok {
			monitoring += fmt.Sprint(u.Object)
		}
	}
	alerts, err := os.ReadFile("monitoring/alerts.yml")
	must(t, err)
	if got, want := strings.Count(monitoring, "alert:"), strings.Count(string(alerts), "- alert:"); got != want {
		t.Errorf("the chart has %d alerts, want %d", got, want)
	}
	if !strings.Contains(monitoring, "replacement:"+unique) || !strings.Contains(monitoring, `job="`+unique) || strings.Contains(monitoring, "job=~") {
		t.Errorf("the rules are not for the job of this release alone:\n%s", monitoring)
	}
}

// Users copy or mount either directory by itself, so neither file can be a link to the other.
func TestChartHasACopyOfTheAlerts(t *testing.T) {
	original, err := os.ReadFile("monitoring/alerts.yml")
	must(t, err)
	copied, err := os.ReadFile(chart + "/alerts.yml")
	must(t, err)
	if string(copied) != string(original) {
		t.Error(`the chart has other alerts: change monitoring/alerts.yml, and run "make generate"`)
	}
}

func TestChartNamesMistakes(t *testing.T) {
	needHelm(t)
	t.Parallel()
	for values, want := range map[string]string{
		"replica=5":                                    "replica",
		"backup.too=s3://b":                            "too",
		"resources.requests.memory=1GB":                "memory",
		"resources.limits.memory=512Mi":                "1Gi or more",
		"enabled=false":                                "condition: ringd.enabled",
		"admin.password=long-enough,admin.secret=a":    "only one",
		"replicas=2":                                   "3 pods or more",
		"admin.password=short":                         "8 or more",
		"tls.certManager=true,tls.secret=a":            "only one",
		"backup.to=s3://b":                             "needs a key",
		"backup.secret=mine":                           "backup.to is missing",
		"backup.to=s3://b,backup.key=./key":            "--set-file",
		"backup.to=s3://b,backup.key=AGE-SECRET-KEY-1": "needs credentials",
		"backup.to=/backups,backup.secret=mine":        "needs backup.claim",
		withBackups + ",backup.credentials=KEY_ID=a":   "aws_access_key_id",
	} {
		if _, err := helm(t, "template", "ringd", chart, "--set", values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", values, err, want)
		}
	}
}
