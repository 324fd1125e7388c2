package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// BenchmarkSecurity runs "ringctl bench" against a cluster with TLS and accounts, and against one without, in turn. The
// client logs in with a password. The metrics are the median, the least and the greatest ratio of the throughputs.
func BenchmarkSecurity(b *testing.B) {
	passwordFile := filepath.Join(b.TempDir(), "password")
	if err := os.WriteFile(passwordFile, []byte("secret of admin\n"), 0o600); err != nil {
		b.Fatal(err)
	}
	plain := proctest.Start(b, 3)
	secured := proctest.StartTLS(b, proctest.NewCA(b), 3, "--admin-password-file", passwordFile)
	login := []string{"--tls-ca", filepath.Join(secured.Members[0].TLSDir, certs.CAFile), "--user", "admin", "--password-file", passwordFile}
	for _, mix := range []string{"put=100", "get=100"} {
		b.Run(mix, func(b *testing.B) {
			var ratios []float64
			for i := range *pairs {
				var with, without float64
				turns := []func(){
					func() { with = benchRate(b, secured, mix, login...) },
					func() { without = benchRate(b, plain, mix) },
				}
				turns[i%2]()
				turns[1-i%2]()
				ratios = append(ratios, with/without)
				b.Logf("%.0f/s with TLS and accounts, %.0f/s without", with, without)
			}
			reportRatios(b, "with/without", ratios)
		})
	}
}

// benchRate returns the operations per second that "ringctl bench" reaches with 256 workers and values of 100 bytes.
func benchRate(b *testing.B, c *proctest.Cluster, mix string, login ...string) float64 {
	cmd := proctest.NewCtl(b).Command(b.Context(), append(login,
		"bench", "--addr", strings.Join(c.Addrs(), ","), "--mix", mix, "--workers", "256", "--value-size", "100", "--keys", "5000",
		"--distribution", "uniform", "--warm-up", "1s", "--duration", window.String(), "--keep", "-o", "json")...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		b.Fatalf("%v: %s", err, &stderr)
	}
	var report struct {
		PerSecond float64 `json:"per_second"`
	}
	if err := json.Unmarshal(out, &report); err != nil {
		b.Fatal(err)
	}
	return report.PerSecond
}

// reportRatios reports the median of ratios under the given name, and the least and the greatest one.
func reportRatios(b *testing.B, name string, ratios []float64) {
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], name)
	b.ReportMetric(ratios[0], "least")
	b.ReportMetric(ratios[len(ratios)-1], "most")
	b.ReportMetric(0, "ns/op")
}
