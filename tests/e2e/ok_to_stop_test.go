package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// askStopRoute returns the status and the text of a member's answer to GET /ok-to-stop.
func askStopRoute(t *testing.T, m *proctest.Process) string {
	t.Helper()
	response, err := http.Get("http://" + m.At.HTTP + "/ok-to-stop")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(response.StatusCode, " ", string(text))
}

// TestRollingRestart in tests/alarms has rolling restarts under load.
func TestOkToStop(t *testing.T) {
	t.Parallel()
	c := proctest.StartPartitioned(t, 3, 8)
	gateway := proctest.New(t, "front", t.TempDir())
	gateway.Start("--role", "gateway", "--join", c.Members[0].At.GRPC)
	ctl := proctest.NewCtl(t, "--addr", c.Members[0].At.GRPC, "--timeout", proctest.Within.String())
	expect := func(code int, want string, args ...string) {
		t.Helper()
		wait.For(t, strings.Join(args, " "), func(ctx context.Context) error {
			if r := ctl.Run(ctx, args...); r.Code != code || !strings.Contains(r.Output(), want) {
				return fmt.Errorf("exit code %d, want %d and %q: %s", r.Code, code, want, r.Output())
			}
			return nil
		})
	}
	expect(0, "m1 may stop", "ok-to-stop", "m1", "--wait")
	expect(3, `there is no member "m9"`, "ok-to-stop", "m9", "--wait")
	ctl.Must(t, "bucket-type", "create", "cache", "--n", "1")
	expect(0, "during the stop: cache", "ok-to-stop", "m1")
	wait.For(t, "the route to allow the stop", func(context.Context) error {
		if got := askStopRoute(t, c.Members[1]); !strings.HasPrefix(got, "200 ok") {
			return fmt.Errorf("it says %q", got)
		}
		return nil
	})

	c.Members[2].Kill()
	expect(6, "m1 must not stop yet: m2 does not serve", "ok-to-stop", "m1")
	expect(6, "m2 does not serve", "ok-to-stop", "m1", "--addr", gateway.At.GRPC)
	expect(0, "no member uses it", "ok-to-stop", "m2")
	expect(0, "a gateway keeps no data", "ok-to-stop", "front")
	if got := askStopRoute(t, c.Members[1]); got != "503 m2 does not serve\n" {
		t.Errorf("the route says %q", got)
	}

	gateway.Kill()
	c.Members[2].Start()
	expect(0, "m1 may stop", "ok-to-stop", "m1", "--wait")
	ctl.Must(t, "status", "--wait", "1m")
}

func TestOkToStopTheOnlyMember(t *testing.T) {
	t.Parallel()
	r := proctest.StartPartitioned(t, 1, 8).Ctl().Must(t, "ok-to-stop", "m0", "--wait")
	if !strings.Contains(r.Stderr, "during the stop: default") {
		t.Errorf("it warns of nothing: %s", r.Output())
	}
}

func TestOkToStopWaitsForUsableTLSFiles(t *testing.T) {
	t.Parallel()
	c := proctest.StartTLS(t, proctest.NewCA(t), 1)
	key := filepath.Join(c.Members[0].TLSDir, "tls.key")
	if err := os.Rename(key, key+".away"); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the refusal", func(ctx context.Context) error {
		if r := c.Ctl().Run(ctx, "ok-to-stop", "m0"); r.Code != 6 || !strings.Contains(r.Output(), "tls.key") {
			return fmt.Errorf("exit code %d: %s", r.Code, r.Output())
		}
		return nil
	})
	if err := os.Rename(key+".away", key); err != nil {
		t.Fatal(err)
	}
	c.Ctl().Must(t, "ok-to-stop", "m0", "--wait")
}
