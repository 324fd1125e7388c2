package proxy

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/ringd/ringd/internal/testing/process"
)

func TestInFrontOfACluster(t *testing.T) {
	members := startMembers(t, 3, "--http-hosts", "db.example.com")
	var addresses []string
	for _, m := range members {
		addresses = append(addresses, m.At.HTTP)
		frontAt(t, m.At.HTTP).awaitReady()
	}
	ringctl(t, t.TempDir(), "--addr", members[0].At.GRPC, "bucket-type", "create", "fed", "--feed")
	ringctl(t, t.TempDir(), "--addr", members[0].At.GRPC, "bucket-type", "create", "strict", "--strict")

	t.Run("an nginx with its defaults", func(t *testing.T) { checkLongHeaders(t, addresses[0]) })
	withEach(t, func(t *testing.T, b balancer) {
		f := b.start(t, addresses...)
		f.awaitReady()
		checkWhoIsLetIn(f)
		checkOddKeys(f, "/v1/types/strict/buckets/"+b.program)
		checkLargeRequests(f, "/v1/buckets/large")
		checkStreams(f, b.program)
	})
	t.Run("a member goes and comes", func(t *testing.T) {
		checkRestarts(t, members, nginx.start(t, addresses...), haproxy.start(t, addresses...))
	})
}

func checkWhoIsLetIn(f *front) {
	f.expect(200, "", "GET /v1/status", "", "Host: db.example.com:8080", "Origin: http://db.example.com:8080")
	f.expect(403, "--http-hosts", "GET /v1/status", "", "Host: other.example.com")
	f.expect(503, "--http-hosts", "GET /readyz?api", "", "Host: other.example.com")
	f.expect(403, "", "GET /debug/pprof/cmdline", "")
	f.expect(403, "", "GET /debug/%70prof/cmdline", "")
}

func checkOddKeys(f *front, bucket string) {
	longest := strings.Repeat("%FF", 1024)
	for _, path := range []string{"p//q", "p/q", "a/../b", "b", "a/", "c%2Fd", "1+1", "%25", "%2525", "%3F%23%20", "%FF%FE", "%0D%0A", longest} {
		key, err := url.PathUnescape(path)
		must(f.t, err)
		f.expect(204, "", "PUT "+bucket+"/keys/"+path, "<"+path+">", "If-None-Match: *")
		f.expect(200, "<"+path+">", "GET "+bucket+"/keys/"+path, "")
		f.expect(200, "<"+path+">", "POST "+bucket+"/batch/get", `{"items":[{"key_b64":"`+base64.StdEncoding.EncodeToString([]byte(key))+`"}]}`)
	}
	f.expect(200, `{"end":true}`, "GET "+bucket+"/keys", "")
}

func checkLargeRequests(f *front, bucket string) {
	value := strings.Repeat("v", 1<<20)
	f.expect(204, "", "PUT "+bucket+"/keys/k", value, "Ringd-Metadata: n="+strings.Repeat("%20", 8191))
	f.expect(200, value, "GET "+bucket+"/keys/k", "")
	f.expect(204, "", "PUT "+bucket+"/keys/k", "v", "Ringd-Metadata: n="+strings.Repeat("%2F", 5200))
	f.expect(200, "v", "GET "+bucket+"/keys/k", "")
	f.expect(413, "value_bytes_max", "PUT "+bucket+"/keys/k", value+"v")
	// Blanks make a batch as large as 16 MiB in base64, and cost the members little.
	f.expect(200, `"context"`, "POST "+bucket+"/batch/put", `{"items":[{"key":"k","value":"v"}]}`+strings.Repeat(" ", 16<<20/3*4))
}

func checkStreams(f *front, name string) {
	// open returns a function that reads up to a line with the given part.
	open := func(path string) func(part string) {
		response, err := f.begin("GET "+path, "")
		must(f.t, err)
		f.t.Cleanup(func() { _ = response.Body.Close() })
		lines := bufio.NewScanner(response.Body)
		return func(part string) {
			f.t.Helper()
			for lines.Scan() {
				if strings.Contains(lines.Text(), part) {
					return
				}
			}
			f.t.Fatalf("%s: %s ended without %q: %v", path, response.Status, part, lines.Err())
		}
	}
	bucket := "/v1/types/fed/buckets/" + name
	awaitChange := open(bucket + "/changes")
	awaitChange(`"caught_up":true`)
	f.expect(204, "", "PUT "+bucket+"/keys/new", "v")
	awaitChange(`"key":"new"`)

	awaitMessage := open("/v1/topics/" + name)
	awaitMessage("subscribed")
	f.expect(200, "receivers", "POST /v1/topics/"+name, "hello")
	awaitMessage("hello")

	// An id that holds a whole position has some 25 KB. Only the member can tell that this one is wrong.
	f.expect(400, `"code":"usage"`, "GET "+bucket+"/changes", "", "Last-Event-ID: p1."+strings.Repeat("A", 30_000))
}

// checkRestarts writes new keys while a member stops, starts and is killed. Only a write that is in progress when the member
// ends may fail, and then its outcome has to be unknown.
func checkRestarts(t *testing.T, members []*process.Process, fronts ...*front) {
	m, written := members[2], 0
	writeUntil := func(phase string, isOver func() bool) {
		unknown := 0
		for after := 0; after < 2*len(members); {
			for _, f := range fronts {
				written++
				switch status, answer := f.send(fmt.Sprint("PUT /v1/types/strict/buckets/restarts/keys/", written), "v", "If-None-Match: *"); status {
				case http.StatusNoContent:
				case http.StatusBadGateway, http.StatusGatewayTimeout, broken:
					unknown++
				default:
					t.Fatalf("%s: got %d %s", phase, status, answer)
				}
			}
			if isOver() {
				after++
			}
		}
		if unknown > len(fronts) {
			t.Errorf("%s: the outcome of %d writes is unknown", phase, unknown)
		}
	}
	must(t, m.Signal(syscall.SIGTERM))
	writeUntil("stopping", func() bool { return !m.Running() })
	must(t, m.Begin("--listen", m.At.GRPC, "--gossip", m.At.Gossip, "--http", m.At.HTTP))
	direct := frontAt(t, m.At.HTTP)
	writeUntil("starting", func() bool {
		status, _ := direct.send("GET /readyz", "")
		return status == http.StatusOK || !m.Running()
	})
	must(t, m.Signal(syscall.SIGKILL))
	writeUntil("killed", func() bool { return !m.Running() })
}

// readers print the body of the answer to a GET, and then its header Ringd-Omitted. The URL follows the arguments.
var readers = [][]string{
	{"curl", "-s", "--noproxy", "*", "-w", "%header{ringd-omitted}"},
	{"node", "-e", `fetch(process.argv[1]).then(async r => console.log(await r.text() + r.headers.get("ringd-omitted")))`},
	{"python3", "-c", `import http.client, sys
_, _, host, path = sys.argv[1].split("/", 3)
c = http.client.HTTPConnection(host); c.request("GET", "/" + path); r = c.getresponse()
print(r.read().decode() + r.headers["ringd-omitted"])`},
}

func checkLongHeaders(t *testing.T, member string) {
	const key = "/v1/buckets/long/keys/k"
	direct := frontAt(t, member)
	plain := nginx.run(t, "server { listen 127.0.0.1:8080; location / { proxy_pass http://127.0.0.1:7602; } }", member)
	for n := 3500; n < 4100; n += 20 { // around the size of nginx's buffer
		direct.expect(204, "", "PUT "+key, "v", "Ringd-Metadata: n="+strings.Repeat("x", n))
		plain.expect(200, "v", "GET "+key, "")
	}
	note := strings.Repeat("字", 2700)
	direct.expect(204, "", "PUT "+key, "milk ", "Ringd-Metadata: n="+url.QueryEscape(note))
	for _, reader := range readers {
		for _, f := range []*front{direct, plain} {
			out, err := exec.CommandContext(t.Context(), installed(t, reader[0]), append(reader[1:], f.url+key)...).CombinedOutput()
			if got := strings.TrimSpace(string(out)); err != nil || got != "milk Ringd-Metadata" {
				t.Errorf("%s printed %.200q, %v", reader[0], got, err)
			}
		}
	}
	metadata, err := json.Marshal(map[string]string{"n": note})
	must(t, err)
	plain.expect(200, string(metadata), "POST /v1/buckets/long/batch/get", `{"items":[{"key":"k"}]}`)
}

// secured returns a balancer's file with the changes that the manual asks for.
func secured(t *testing.T, b balancer, certificates string) string {
	_, lines, _ := strings.Cut(read(t, "../../docs/proxy.md"), "```"+b.program+"\n")
	lines, _, _ = strings.Cut(strings.ReplaceAll(lines, "/etc/ringd-proxy", certificates), "```")
	config := strings.ReplaceAll(read(t, b.file), "http://ringd", "https://ringd")
	replace := func(word, with string) {
		config = regexp.MustCompile(`(?m)^ *`+word+` .*$`).ReplaceAllLiteralString(config, with)
	}
	first, rest, _ := strings.Cut(lines, "\n")
	replace("listen", lines)
	replace("bind", first)
	replace("default-server", rest)
	return config
}

func TestWithTLSAndAccounts(t *testing.T) {
	const password = "a password for tests"
	dir := t.TempDir()
	ringctl(t, dir, "cert", "ca")
	ringctl(t, dir, "cert", "member", "m1", "127.0.0.1", "ringd")
	ringctl(t, dir, "cert", "member", "proxy", "127.0.0.1")
	own := dir + "/certs/members/proxy"
	write(t, own+"/tls.pem", read(t, own+"/tls.crt")+read(t, own+"/tls.key"))
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(read(t, own+"/ca.crt")))
	member := startMembers(t, 1, "--tls-dir", dir+"/certs/members/m1", "--admin-password-file", write(t, dir+"/password", password))[0]

	withEach(t, func(t *testing.T, b balancer) {
		f := b.run(t, secured(t, b, own), member.At.HTTP)
		f.useTLS(&tls.Config{RootCAs: trusted})
		f.awaitReady()
		login := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+password))
		for range 3 { // A login must not stay with the proxy's connection.
			f.expect(204, "", "PUT /v1/buckets/b/keys/p//q", "milk", login, "Host: any.example.com")
			f.expect(401, "denied", "GET /v1/buckets/b/keys/p//q", "")
		}
		f.expect(200, "milk", "GET /v1/buckets/b/keys/p%2F%2Fq", "", login)
	})
}
