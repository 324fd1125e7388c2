package proxy

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/wait"
)

// within bounds every wait. It is generous, for a busy machine.
const within = 90 * time.Second

var patiently = wait.Limits{Within: within, Every: 20 * time.Millisecond}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func write(t *testing.T, path, text string) string {
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// installed returns the path of a program, or skips the test.
func installed(t *testing.T, name string) string {
	for _, where := range []string{name, "/usr/sbin/" + name} {
		if path, err := exec.LookPath(where); err == nil {
			return path
		}
	}
	t.Skip(name, "is not installed")
	return ""
}

// built returns the path of ringd or ringctl.
func built(t *testing.T, name string) string {
	path, err := filepath.Abs("../../bin/" + name)
	must(t, err)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf(`%v: run "make build" first`, err)
	}
	return path
}

func ringctl(t *testing.T, dir string, args ...string) {
	t.Helper()
	ctl := process.IsolatedCtl(built(t, "ringctl"), dir)
	ctl.Dir = dir
	if r := ctl.Run(t.Context(), args...); r.Err != nil {
		t.Fatalf("ringctl %s: %v\n%s", args, r.Err, r.Stdout)
	}
}

// startMembers starts a cluster.
func startMembers(t *testing.T, n int, args ...string) (members []*process.Process) {
	first := freeAddress(t)
	for i := range n {
		m := &process.Process{
			Name: fmt.Sprint("m", i+1), Dir: t.TempDir(), Program: built(t, "ringd"), Host: "127.0.0.1", Output: t.Output(),
			Args: append([]string{"--bootstrap-expect", fmt.Sprint(n), "--replicas", fmt.Sprint(n), "--partitions", "8", "--memory", "512MiB"}, args...),
		}
		if i == 0 {
			m.Args = append(m.Args, "--listen", first)
		}
		if n > 1 {
			m.Args = append(m.Args, "--join", first)
		}
		members = append(members, m)
		must(t, m.Begin())
		t.Cleanup(m.Kill)
	}
	for _, m := range members {
		awaitServing(t, m)
	}
	return members
}

func awaitServing(t *testing.T, m *process.Process) {
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	must(t, m.Serving(ctx))
}

func freeAddress(t *testing.T) string {
	free, err := process.FreeAddresses("127.0.0.1", 1)
	must(t, err)
	return free[0]
}

// balancer is nginx or HAProxy.
type balancer struct {
	program, file string
	// args returns the arguments that run a configuration in the foreground, with all its files in dir.
	args func(t *testing.T, dir, config string) []string
}

var (
	nginx = balancer{"nginx", "nginx.conf", func(t *testing.T, dir, config string) []string {
		main := "daemon off; master_process off; pid DIR/pid; events {} http { access_log off; include " + config + ";"
		for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
			main += kind + "_temp_path DIR/temp;"
		}
		return []string{"-e", "stderr", "-c", write(t, dir+"/main.conf", strings.ReplaceAll(main+"}", "DIR", dir))}
	}}
	haproxy = balancer{"haproxy", "haproxy.cfg", func(_ *testing.T, _, config string) []string { return []string{"-db", "-f", config} }}
)

func withEach(t *testing.T, test func(*testing.T, balancer)) {
	for _, b := range []balancer{nginx, haproxy} {
		t.Run(b.program, func(t *testing.T) { test(t, b) })
	}
}

// start runs the balancer's file in front of the members' HTTP addresses.
func (b balancer) start(t *testing.T, members ...string) *front {
	return b.run(t, read(t, b.file), members...)
}

// run runs a configuration. With fewer than three members, it names some of them again.
func (b balancer) run(t *testing.T, config string, members ...string) *front {
	program, dir, address := installed(t, b.program), t.TempDir(), freeAddress(t)
	replace := []string{"127.0.0.1:8080", address, "0.0.0.0:8443", address}
	for i := range 3 {
		replace = append(replace, fmt.Sprintf("127.0.0.1:76%d2", i), members[i%len(members)])
	}
	cmd := exec.Command(program, b.args(t, dir, write(t, dir+"/"+b.file, strings.NewReplacer(replace...).Replace(config)))...)
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	patiently.For(t, b.program+" to listen", func(context.Context) error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return frontAt(t, address)
}

// front is a client of a balancer.
type front struct {
	t         *testing.T
	url       string
	transport *http.Transport
}

func frontAt(t *testing.T, address string) *front {
	f := &front{t, "http://" + address, new(http.Transport)}
	t.Cleanup(f.transport.CloseIdleConnections)
	return f
}

func (f *front) useTLS(c *tls.Config) {
	f.url, f.transport.TLSClientConfig = strings.Replace(f.url, "http", "https", 1), c
}

// begin sends a request such as "GET /readyz" as it is written. Headers have the form "Name: value".
func (f *front) begin(request, body string, headers ...string) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(f.t.Context(), within)
	f.t.Cleanup(cancel)
	method, target, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(ctx, method, f.url, strings.NewReader(body))
	must(f.t, err)
	r.URL.Opaque = target
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	return f.transport.RoundTrip(r)
}

// broken stands for the status of a request whose connection has broken.
const broken = 0

func (f *front) send(request, body string, headers ...string) (status int, answer string) {
	response, err := f.begin(request, body, headers...)
	if err != nil {
		return broken, err.Error()
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	if err != nil {
		return broken, err.Error()
	}
	return response.StatusCode, string(got)
}

// expect ends the test unless the answer has the status, and its body has the part.
func (f *front) expect(status int, part, request, body string, headers ...string) {
	f.t.Helper()
	if got, answer := f.send(request, body, headers...); got != status || !strings.Contains(answer, part) {
		f.t.Fatalf("%.100s: got %d %.300q, want %d with %.100q", request, got, answer, status, part)
	}
}

func (f *front) awaitReady() {
	f.t.Helper()
	patiently.For(f.t, "a member to be ready", func(context.Context) error {
		if status, answer := f.send("GET /readyz?api", ""); status != http.StatusOK {
			return fmt.Errorf("got %d %s", status, answer)
		}
		return nil
	})
}
