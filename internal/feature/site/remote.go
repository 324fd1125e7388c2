package site

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/format/knownerror"
	"github.com/ringd/ringd/replica"
)

const (
	// connectWithin is the timeout for connecting, long enough for handshakes over a satellite link.
	// answerWithin is the timeout of a call, which also allows for a login and a leader election at the
	// other site.
	connectWithin = 4 * time.Second
	answerWithin  = 20 * time.Second
	// windowBytes is the size of gRPC's flow-control window. With a fixed window, gRPC needs no pings
	// to size it. It has room for all that a mirror requests at once.
	windowBytes = 16 << 20
)

// siteClient is a connection to one address of another site.
type siteClient struct {
	ringdv1.SiteLinesClient
	link    state.Link
	address string
}

// atAddress connects to the linked site at address, calls the given function, and closes the
// connection.
func atAddress(link state.Link, address string, do func(*siteClient) error) error {
	options, err := loginOptions(link.Login)
	if err != nil {
		return err
	}
	conn, err := grpc.NewClient("passthrough:///"+address, append(options,
		grpc.WithNoProxy(), grpc.WithStaticStreamWindowSize(windowBytes), grpc.WithStaticConnWindowSize(windowBytes),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.DefaultConfig,
			MinConnectTimeout: connectWithin,
		}))...)
	if err != nil {
		return replica.Invalid("addresses", "%q: %v", address, err)
	}
	defer conn.Close()
	return do(&siteClient{ringdv1.NewSiteLinesClient(conn), link, address})
}

// atAnyAddress tries the link's addresses in order, until one is available.
func atAnyAddress(ctx context.Context, link state.Link, do func(*siteClient) error) (err error) {
	for _, address := range link.Addresses {
		if err = atAddress(link, address, do); err == nil || replica.KindOf(err) != replica.KindUnavailable {
			return err
		}
		if ctx.Err() != nil {
			break
		}
	}
	return refusal("%v", err) // KindUnavailable would make the client think that this member is failing
}

func loginOptions(login state.LinkLogin) ([]grpc.DialOption, error) {
	if !login.TLS {
		return []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials())}, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: login.ServerName}
	if login.CA != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(login.CA)) {
			return nil, replica.Invalid("ca", "has no certificate in PEM format: pass the contents of the other site's ca.crt")
		}
	}
	if login.Certificate != "" || login.Key != "" {
		own, err := tls.X509KeyPair([]byte(login.Certificate), []byte(login.Key))
		if err != nil {
			return nil, replica.Invalid("certificate", "and key don't match: %v", err)
		}
		config.Certificates = []tls.Certificate{own}
	}
	options := []grpc.DialOption{grpc.WithTransportCredentials(credentials.NewTLS(config))}
	switch {
	case (login.User == "") != (login.Password == ""):
		return nil, replica.Invalid("login", "needs both a user and a password, or neither")
	case login.User != "":
		options = append(options, grpc.WithPerRPCCredentials(passwordLogin{login}))
	}
	return options, nil
}

// passwordLogin implements credentials.PerRPCCredentials.
type passwordLogin struct{ state.LinkLogin }

func (passwordLogin) RequireTransportSecurity() bool { return true }

func (p passwordLogin) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{
		"authorization": "Basic " + base64.StdEncoding.EncodeToString([]byte(p.User+":"+p.Password)),
	}, nil
}

// explain converts the gRPC error of a call to the other site into a replica.Error. Its kind is
// KindUnavailable if another address is worth trying. A refused login becomes KindPrecondition, so
// that an operator does not mistake it for a refusal by this site.
func (r *siteClient) explain(err error) error {
	if _, isOwn := errors.AsType[*replica.Error](err); isOwn || err == nil {
		return err
	}
	kind, text := replica.KindUnavailable, printable(status.Convert(err).Message())
	switch status.Code(err) {
	case codes.Unimplemented:
		text = "it runs a release without sites, or this is not its gRPC port: upgrade it, or correct the address"
	case codes.NotFound:
		kind = replica.KindNotFound
	case codes.InvalidArgument, codes.FailedPrecondition, codes.PermissionDenied, codes.Unauthenticated:
		kind = replica.KindPrecondition
	default:
		text += adviceOn(text)
	}
	text = fmt.Sprintf("site %q at %s: %s", r.link.Site, r.address, text)
	if reason := r.reasonOf(status.Convert(err)); reason != replica.ReasonNone {
		return reason.Errorf("%s", text)
	}
	return replica.Errorf(kind, "%s", text)
}

// reasonOf returns the reason of the other site's error, if it is one that this site acts on.
func (r *siteClient) reasonOf(answer *status.Status) replica.Reason {
	for _, detail := range answer.Details() {
		if d, ok := detail.(*ringdv1.ErrorDetail); ok && knownerror.Diverged.Matches(d.Field, d.Message) {
			return replica.ReasonDiverged
		}
	}
	// A member refuses a call without TLS before it reaches a handler, which would add a detail.
	if answer.Code() == codes.Unauthenticated && len(answer.Details()) == 0 && !r.link.Login.TLS {
		return replica.ReasonSiteNeedsTLS
	}
	return replica.ReasonNone
}

// adviceOn returns advice on how to fix a failed handshake. It matches the error's text, because
// gRPC passes on nothing else.
func adviceOn(text string) string {
	switch {
	case strings.Contains(text, "unknown authority"):
		return ": give the link the CA of that site"
	case strings.Contains(text, "expired certificate"):
		return ": give the link a renewed certificate"
	case strings.Contains(text, "certificate has expired"):
		return ": renew that site's certificates, or give the link its new CA"
	case strings.Contains(text, "certificate is valid for"), strings.Contains(text, "IP SANs"):
		return ": give the link a server name that the site's certificates have"
	case strings.Contains(text, "does not look like a TLS handshake"):
		return ": the site does not use TLS, so link it without a CA and a login"
	case strings.Contains(text, "server preface"):
		return ": check that this is the site's gRPC port, and give the link its CA if it uses TLS"
	}
	return ""
}
