package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/proctest"
)

// TestRingctlWithAccounts goes through the life of a user that has grants on one bucket.
func TestRingctlWithAccounts(t *testing.T) {
	ca, dir := proctest.NewCA(t), t.TempDir()
	m := proctest.StartTLS(t, ca, 1).Members[0]
	for name, text := range map[string]string{"first": "sesame one\r\n", "second": "sesame two"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	plain := []string{"HOME=" + dir}
	admin := []string{"RINGCTL_TLS_DIR=" + m.ClientTLSDir}
	nobody := []string{"RINGCTL_TLS_CA=" + filepath.Join(m.TLSDir, "ca.crt")}
	shop := []string{nobody[0], "RINGCTL_USER=shop", "RINGCTL_PASSWORD=sesame one"}
	expired := []string{"RINGCTL_TLS_DIR=" + ca.Dir(ca.Client("admin", -time.Hour))}
	const denied = 8
	for _, step := range []struct {
		as   []string
		args string
		code int
		says string
	}{
		{nobody, "whoami", 0, "accounts are off"},
		{admin, "user create admin --no-password --role admin", 0, "created user admin"},
		{admin, "accounts enable", 0, "accounts are on"},
		{plain, "put carts a 1", denied, "requires TLS"},
		{nobody, "put carts a 1", denied, "--user"},
		{expired, "put carts a 1", denied, "expired certificate"},
		{admin, "user create shop --new-password-file first", 0, "created user shop"},
		{shop, "put carts a 1 -o json", denied, `"code":"denied"`},
		{shop, "buckets --all-types", denied, "denied"},

		{admin, "role create buyer", 0, "created role buyer"},
		{admin, "grant --action read,write --bucket carts --to-role buyer", 0, "to role buyer"},
		{admin, "grant --role buyer --to shop", 0, "role buyer to user shop"},
		{admin, "grant --action list --prefix car --to shop", 0, `list on prefix "car"`},
		{admin, "grant --action list --bucket logs-* --to admin", 0, "no wildcard"},
		{admin, "grant list", 0, `prefix "car"`},
		{admin, "grant list -o json", 0, `"role": "buyer"`},
		{admin, "grant show shop", 0, `read, write on bucket "carts"`},
		{admin, "user list", 0, "buyer"},
		{admin, "role list", 0, "administer on everything"},
		{admin, "role show buyer", 0, "users: shop"},

		{shop, "whoami", 0, "shop, logged in with a password"},
		{shop, "status", 0, m.Name},
		{shop, "bench --bucket carts --keys 10 --count 500 --warm-up 0 -q -o json", 0, "cpu_us_per_operation"},
		{shop, "put carts alice milk --overwrite", 0, ""},
		{shop, "export --bucket carts lines", 0, ""},
		{shop, "bucket delete carts --yes", 0, ""},
		{shop, "import lines --bucket carts", 0, ""},
		{shop, "get carts alice", 0, "milk"},
		{shop, "keys carts", 0, "alice"},
		{shop, "buckets", 0, "carts"},
		{admin, "bucket-type create closed", 0, ""},
		{shop, "buckets --all-types", 0, "default\tcarts"},
		{shop, "inspect carts alice", denied, `administer bucket "carts"`},
		{shop, "ring --key carts alice", 0, m.Name},
		{shop, "import lines --bucket payroll", denied, "the import stopped"},
		{shop, "bench --keys 10 --count 10 -q", denied, "denied"},
		{shop, "repair", denied, "administer"},
		{shop, "user list", denied, "administer"},

		{admin, "revoke --role buyer --from shop", 0, "role buyer from user shop"},
		{shop, "export --bucket carts more", denied, "the export stopped"},
		{shop, "bucket delete carts --yes", denied, "the deletion stopped"},
		{admin, "revoke --action list --prefix car --from shop", 0, "revoked list"},
		{shop, "keys carts", denied, "list"},
		{shop, "user password shop --new-password-file second --keep-old 1h", 0, "the old one works until"},
		{shop, "whoami --password-file second", 0, "shop"},
		{admin, "role remove buyer", 0, "removed role"},
		{admin, "user remove shop", 0, "removed user"},
		{shop, "whoami", denied, "check --user shop"},
		{admin, "accounts disable", 0, "accounts are off"},
		{nobody, "get carts alice", 0, "milk"},
	} {
		args := append(strings.Fields(step.args), "--addr", m.At.GRPC, "--timeout", proctest.Within.String())
		ringctl := proctest.NewCtl(t)
		ringctl.Dir = dir
		ringctl.Env = step.as
		r := ringctl.Run(within(t), args...)
		out := r.Output()
		t.Logf("ringctl %s\n%s", step.args, out)
		if r.Code != step.code || !strings.Contains(out, step.says) {
			t.Errorf("ringctl %s: %v; want exit code %d and %q", step.args, r.Err, step.code, step.says)
		}
		if strings.Contains(out, "sesame") || strings.Contains(out, "may have been applied") {
			t.Errorf("ringctl %s prints a password, or leaves the outcome open", step.args)
		}
	}
}

func TestAUserWhoMayOnlyWriteResumesAnImport(t *testing.T) {
	ca, dir := proctest.NewCA(t), t.TempDir()
	m := proctest.StartTLS(t, ca, 1).Members[0]
	var text strings.Builder
	for i := range 20 {
		fmt.Fprintf(&text, `{"key":"k%d","value":"v"}`+"\n", i)
	}
	text.WriteString(`{"value":"has no key"}` + "\n") // this line fails, so every run leaves its journal
	if err := os.WriteFile(filepath.Join(dir, "small"), []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	admin, loader := m.ClientTLSDir, ca.ClientDir("loader")
	for _, step := range []struct {
		as, args string
		code     int
		says     string
	}{
		{admin, "user create admin --no-password --role admin", 0, ""},
		{admin, "user create loader --no-password", 0, ""},
		{admin, "grant --action write --prefix in- --to loader", 0, ""},
		{admin, "accounts enable", 0, ""},
		{loader, "import small --bucket in-small", 1, "20 stored"},
		{admin, "delete in-small k0", 0, ""},
		{loader, "import small --bucket in-small", 1, "may not read its keys"},
		{loader, "import small --bucket in-small --trust-progress", 1, "0 stored, 1 failed, 20 lines done with before"},
		{admin, "count in-small", 0, "19"},
		{admin, "bucket drop in-small --yes", 0, ""},
		{loader, "import small --bucket in-small --from-start", 1, "20 stored"},
		{admin, "get in-small k0", 0, "v"},
		{admin, "bucket-type create newest --last-write-wins", 0, ""},
		{admin, "grant --action write --bucket-type newest --to loader", 0, ""},
		{loader, "import small --bucket-type newest --from-start", 8, "--overwrite"},
		{loader, "import small --bucket-type newest --overwrite", 1, "20 stored"},
	} {
		ringctl := proctest.NewCtl(t)
		ringctl.Dir = dir
		ringctl.Env = []string{"RINGCTL_TLS_DIR=" + step.as}
		r := ringctl.Run(within(t), append(strings.Fields(step.args), "--addr", m.At.GRPC, "--timeout", proctest.Within.String())...)
		if r.Code != step.code || !strings.Contains(r.Output(), step.says) {
			t.Fatalf("ringctl %s: %v; want exit code %d and %q in:\n%s", step.args, r.Err, step.code, step.says, r.Output())
		}
	}
}
