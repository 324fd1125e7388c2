package requests_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

func TestMetricsTellWhatHappened(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 3)
	m := c.Members[0]
	for range 3 {
		membertest.Put(t, m, membertest.Key("k"), fmt.Sprint("12345", len(membertest.Values(t, m, membertest.Key("k")))))
	}
	wait.Until(t, "the members see each other", func() bool { return m.Metric(t, "peer_gossip_alive") == 2 })
	for name, want := range map[string]int{
		"request_written_bytes_total": 18, "request_read_bytes_total": 18, "key_siblings": 3, "members": 3, "peer_up": 2,
		"slots_owned": m.State().Ring.Partitions(), "serving": 1, "alarm_active": 0, "disk_full": 0,
	} {
		expect.Equal(t, name, m.Metric(t, name), want)
	}
	for _, name := range []string{
		"vnode_messages_total", "vnode_steps_total", "record_cache_hits_total", "record_cache_bytes", "disk_commit_seconds", "disk_free_bytes",
		"store_wal_syncs_total", "store_data_bytes", "peer_sent_bytes_total", "peer_received_bytes_total", "raft_applied_index", "events_total",
	} {
		expect.Equal(t, name+" is above 0", m.Metric(t, name) > 0, true)
	}

	m.Metrics.Service("s") // a member has series only for the services that it runs
	families, err := m.Observer.Registry().Gather()
	expect.NoError(t, err)
	problems, err := promlint.NewWithMetricFamilies(families).Lint()
	expect.NoError(t, err)
	expect.Equal(t, "violations of Prometheus' rules", len(problems), 0)
	for _, f := range metrics.Families() {
		served := slices.ContainsFunc(families, func(s *dto.MetricFamily) bool {
			return s.GetName() == f.Name && strings.EqualFold(s.GetType().String(), f.Type) && len(s.Metric[0].Label) == len(f.Labels)
		})
		// This cluster has no alarms, certificates, consumer groups, links, backups, running services or clients of Redis.
		unused := []string{"alarm_raised", "certificate", "feed_group", "ringd_site_", "ringd_backup_", "service_problems", "redis_received"}
		expect.Equal(t, f.Name+" is served", served, !slices.ContainsFunc(unused, func(part string) bool { return strings.Contains(f.Name, part) }))
	}
}

func TestTopSumsTheMembers(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 3)
	sets := replica.NewBucketType("sets", 3)
	sets.Data.Kind = crdt.Set
	c.Create(t, sets)
	for i, m := range c.Members {
		conn := membertest.Dial(t, m, "")
		expect.NoError(t, expect.ErrOf(ringdv1.NewKVClient(conn).Put(t.Context(), &ringdv1.PutRequest{Key: membertest.KeyInBucket("plain"), Value: []byte{byte(i)}})))
		expect.NoError(t, expect.ErrOf(ringdv1.NewKVClient(conn).Get(t.Context(), &ringdv1.GetRequest{Key: membertest.KeyInBucket("plain")})))
	}
	conn, set := membertest.Dial(t, c.Members[0], ""), &ringdv1.Key{BucketType: "sets", Bucket: []byte("b"), Key: []byte("basket")}
	expect.NoError(t, expect.ErrOf(ringdv1.NewDataTypesClient(conn).Fetch(t.Context(), &ringdv1.FetchRequest{Key: set})))
	monitor := ringdv1.NewMonitorClient(conn)
	var top *ringdv1.TopResponse
	wait.Until(t, "all members answer", func() bool {
		var err error
		top, err = monitor.Top(t.Context(), &ringdv1.TopRequest{By: ringdv1.TopRequest_SIBLINGS})
		expect.NoError(t, err)
		return len(top.Unanswered) == 0
	})
	if len(top.Keys) != 2 || top.Keys[0].Siblings != 3 || top.Keys[0].LargestBytes != 3 || !proto.Equal(top.Keys[1].Key, set) ||
		len(top.Clients) != 1 || top.Clients[0].Client != "127.0.0.1" {
		t.Errorf("got %v", top)
	}
	expect.RefusedWith(t, expect.ErrOf(monitor.Top(t.Context(), &ringdv1.TopRequest{Limit: 101})), codes.InvalidArgument, "1 to 100")
}

// The calls of the page pass the same checks as those of gRPC.
func TestPageAsksForALogin(t *testing.T) {
	t.Parallel()
	s := membertest.StartSecured(t)
	s.NewUser(t, "reader", membertest.OneBucket("b"), membertest.ToRead)
	ca, err := os.ReadFile(filepath.Join(s.Config.TLS.Dir, certs.CAFile))
	expect.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	dir := s.DirOf(t, "reader")
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, certs.CertFile), filepath.Join(dir, certs.KeyFile))
	expect.NoError(t, err)
	const readB, readC = `{"key":{"bucket":"Yg==","key":"aw=="}}`, `{"key":{"bucket":"Yw==","key":"aw=="}}`
	for _, c := range []struct {
		login        []tls.Certificate
		method, body string
		status       int
	}{
		{nil, "Monitor/Overview", "{}", http.StatusUnauthorized},
		{nil, "KV/Get", readB, http.StatusUnauthorized},
		{[]tls.Certificate{pair}, "Monitor/Overview", "{}", http.StatusOK},
		{[]tls.Certificate{pair}, "KV/Get", readB, http.StatusOK},
		{[]tls.Certificate{pair}, "KV/Get", readC, http.StatusForbidden},
		{[]tls.Certificate{pair}, "Admin/Inspect", readB, http.StatusForbidden},
		{[]tls.Certificate{pair}, "Monitor/Top", "{}", http.StatusForbidden},
		{[]tls.Certificate{pair}, "Monitor/Events", "{}", http.StatusForbidden},
	} {
		browser := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: c.login}, DisableKeepAlives: true}}
		response, err := browser.Post("https://"+s.Endpoints().HTTP+"/ui/rpc/ringd.v1."+c.method, "application/json", strings.NewReader(c.body))
		expect.NoError(t, err)
		body, _ := io.ReadAll(response.Body)
		expect.NoError(t, response.Body.Close())
		expect.Equal(t, fmt.Sprintf("%s %s with %d certificates (%.200s)", c.method, c.body, len(c.login), body), response.StatusCode, c.status)
	}
}
