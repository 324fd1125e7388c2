package objects

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// s3Location is a prefix in an S3 bucket.
type s3Location struct {
	bucket, prefix string // the prefix has no leading or trailing slash
	endpoint       *url.URL
	region         string // if empty, it is looked up at the endpoint
	// encryption is the server-side encryption that uploads ask for, or nil.
	encryption encrypt.ServerSide
}

var optionNames = []string{"endpoint", "region", "sse", "sse-kms-key-id"}

var errEndpoint = errors.New("needs an endpoint like https://HOST or http://HOST:PORT, without a path")

// parseAddress parses s3://BUCKET/PREFIX?endpoint=URL&region=NAME. Its error texts are meant to
// follow a subject such as "the URL". They never quote the URL, which may contain a secret.
func parseAddress(location string) (a s3Location, _ error) {
	u, err := url.Parse(location)
	switch {
	case strings.Contains(location, "@"):
		return a, errors.New("can't have credentials: put them into a file, or into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case err != nil || u.Scheme != "s3" || u.Host == "" || u.Fragment != "":
		return a, errors.New("must look like s3://BUCKET/PREFIX, with ?endpoint=https://HOST for another store than Amazon's")
	case u.Port() != "":
		return a, errors.New("must begin with the bucket, not with a host: s3://BUCKET/PREFIX?endpoint=https://HOST:PORT")
	}
	a.bucket = u.Host
	a.prefix = strings.Trim(u.Path, "/")
	if err := s3utils.CheckValidBucketName(a.bucket); err != nil {
		return a, fmt.Errorf("has the bucket %q: %w", a.bucket, err)
	}
	if a.prefix != "" && (a.prefix == "." || !fs.ValidPath(a.prefix)) {
		return a, fmt.Errorf(`has the prefix %q: leave out "//", "." and ".."`, a.prefix)
	}
	options, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return a, errors.New("must have its options as ?endpoint=URL&region=NAME")
	}
	if options.Has("endpoint") && options.Get("endpoint") == "" {
		// An empty endpoint probably comes from an unset shell variable, so don't default to Amazon.
		return a, errEndpoint
	}
	for name := range options {
		if !slices.Contains(optionNames, name) {
			return a, fmt.Errorf("has the option %q, and only these exist: %s", name, strings.Join(optionNames, ", "))
		}
	}
	a.encryption, err = parseEncryption(options)
	if err != nil {
		return a, err
	}
	a.region = cmp.Or(options.Get("region"), os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
	a.endpoint, err = url.Parse(cmp.Or(options.Get("endpoint"), os.Getenv("AWS_ENDPOINT_URL_S3"),
		os.Getenv("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com"))
	if err != nil {
		return a, errEndpoint
	}
	e := a.endpoint
	isHTTP := e.Scheme == "http" || e.Scheme == "https"
	if !isHTTP || e.Host == "" || e.User != nil || strings.Trim(e.Path, "/") != "" {
		return a, errEndpoint
	}
	return a, nil
}

func parseEncryption(options url.Values) (encrypt.ServerSide, error) {
	switch {
	case options.Get("sse") == "aws:kms":
		return encrypt.NewSSEKMS(options.Get("sse-kms-key-id"), nil)
	case options.Has("sse-kms-key-id"):
		return nil, errors.New("has sse-kms-key-id, which needs sse=aws:kms")
	case options.Get("sse") == "AES256":
		return encrypt.NewSSE(), nil
	case options.Has("sse"):
		return nil, errors.New("must have sse=AES256 or sse=aws:kms for server-side encryption")
	}
	return nil, nil
}

func (a s3Location) String() string {
	return strings.TrimSuffix("s3://"+a.bucket+"/"+(&url.URL{Path: a.prefix}).EscapedPath(), "/")
}
