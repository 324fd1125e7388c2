package alarms

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/clockshift"
	"github.com/ringd/ringd/internal/testing/proctest"
)

func unreadAnswers(t *trial) {
	t.start(1, proctest.Args("--memory", "512MiB"))
	t.put("large", noise(mib))
	m := t.Members[0]
	// The member measures its data at each garbage collection, and an idle process collects only every two minutes.
	kv := proctest.KV(t.T, m)
	get := &ringdv1.GetRequest{Key: keyOf("large")}
	startLoad(t.T, 2, 1, func(ctx context.Context, _ int) error {
		_, err := kv.Get(ctx, get)
		return err
	})
	// With a small window, the answers stay at the member.
	conn, err := grpc.NewClient(m.At.GRPC, grpc.WithTransportCredentials(proctest.Credentials(t.T, "")), grpc.WithStaticStreamWindowSize(64<<10))
	check(t.T, err)
	hangUp := func() { _ = conn.Close() }
	defer hangUp()
	requests := new(ringdv1.PipelineRequests)
	for id := range uint64(3) {
		requests.Requests = append(requests.Requests, &ringdv1.PipelineRequest{Id: id, Request: &ringdv1.PipelineRequest_Get{Get: get}})
	}
	t.show(problem{
		what: "a client asks for values of 1 MiB on 140 streams, and reads no answer",
		cause: func() {
			for range 140 {
				stream, err := ringdv1.NewKVClient(conn).Pipeline(t.Context())
				check(t.T, err)
				check(t.T, stream.Send(requests))
				_, err = stream.Header() // comes with the first answer, so the member is never overloaded
				check(t.T, err)
			}
		},
		mend:   hangUp,
		raises: []alarm{{"memory_high", "m0", `the process takes .* of 512 MiB`}},
	})
}

func wrongClock(t *trial) {
	program := filepath.Join(proctest.Build(t.T, clockshift.Tag, "./cmd/ringd"), "ringd")
	clock, err := clockshift.New(filepath.Join(t.TempDir(), "offset"))
	check(t.T, err)
	t.Cleanup(func() { _ = clock.Close() })
	t.start(3, only(2, proctest.Program(program), proctest.Wrap(clock.Wrap()...)))
	t.show(problem{
		what:   "the clock of one of three members is set five minutes ahead",
		cause:  func() { clock.Set(5 * time.Minute) },
		mend:   func() { clock.Set(0) },
		raises: []alarm{{"clock_skew", "m2", "its clock is [45].* ahead of those of the others"}},
	})
}

func oldCertificate(t *trial) {
	ca := proctest.NewCA(t.T)
	t.start(1, proctest.TLS(ca))
	install := func(lifetime time.Duration) {
		pair, err := ca.Member([]string{"m0"}, []string{"127.0.0.1"}, lifetime)
		check(t.T, err)
		check(t.T, pair.Write(t.Members[0].TLSDir, ca.Cert))
	}
	t.show(problem{
		// A certificate is valid from a day before it was issued, so this one is in the last tenth of its lifetime.
		what:   "the member gets a certificate that ends in an hour",
		cause:  func() { install(time.Hour) },
		mend:   func() { install(90 * 24 * time.Hour) },
		raises: []alarm{{"certificate_expiring", "m0", `its certificate or its CA ends at \d{4}-`}},
	})
	t.show(problem{
		what:     "the member gets a certificate that ends in half an hour",
		cause:    func() { install(30 * time.Minute) },
		mend:     func() { install(90 * 24 * time.Hour) },
		raises:   []alarm{{"certificate_expiry_imminent", "m0", `its certificate or its CA ends at \d{4}-`}},
		mayRaise: []string{"certificate_expiring"},
	})
}

func unreadableTLSFiles(t *trial) {
	t.start(1, proctest.TLS(proctest.NewCA(t.T)))
	for _, name := range []string{"tls.key", "tls.crt", "ca.crt"} {
		path := filepath.Join(t.Members[0].TLSDir, name)
		t.show(problem{
			what:   name + " is gone", // permissions would not stop root
			cause:  func() { check(t.T, os.Rename(path, path+".away")) },
			mend:   func() { check(t.T, os.Rename(path+".away", path)) },
			raises: []alarm{{"tls_files_unusable", "m0", name + ": no such file"}},
		})
	}
}

func oldClientCertificate(t *trial) {
	ca := proctest.NewCA(t.T)
	t.start(1, proctest.TLS(ca))
	callWith := func(lifetime time.Duration) {
		application := proctest.At("m0", t.Members[0].At)
		application.ClientTLSDir = ca.Dir(ca.Client("shop", lifetime))
		conn := proctest.Conn(t.T, application)
		defer conn.Close()
		_, err := ringdv1.NewAdminClient(conn).Status(within(t.T), &ringdv1.StatusRequest{})
		check(t.T, err)
	}
	t.show(problem{
		what: "an application calls with a certificate that ends in an hour",
		cause: func() {
			callWith(time.Hour)
			t.waitForLine("m0", `ringd_client_certificate_expiry_timestamp_seconds \d.*`)
			t.waitForLine("m0", `ringd_events_total\{.*"client_certificate_expiring".*\} 1`)
		},
		mend:   func() { callWith(90 * 24 * time.Hour) },
		raises: []alarm{{"client_certificate_expiring", "", `user "shop" at 127\.0\.0\.1:\d+ until \d{4}-`}},
	})
}
