package objects

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
)

// attemptsMax is how often a call is tried if the store fails or is busy.
const attemptsMax = 5

// s3Store is a Store in an S3 bucket. It uses only plain uploads, ranged downloads, listings and
// single deletions, which all S3-compatible stores support.
type s3Store struct {
	s3Location
	client    *minio.Client
	transport *http.Transport
}

func openS3(a s3Location, c Credentials) (Store, error) {
	provider, err := c.provider()
	if err != nil {
		return nil, err
	}
	s, secure := &s3Store{s3Location: a}, a.endpoint.Scheme == "https"
	s.transport, err = minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	s.client, err = minio.New(a.endpoint.Host, &minio.Options{
		Creds:      provider,
		Secure:     secure,
		Region:     a.region,
		Transport:  callRecorder{s.transport},
		MaxRetries: attemptsMax,
	})
	if err != nil {
		return nil, fmt.Errorf("creating the S3 client for %s: %w", a, err)
	}
	return s, nil
}

func (s *s3Store) Close() { s.transport.CloseIdleConnections() }

func (s *s3Store) key(name string) string { return path.Join(s.prefix, name) }

func (s *s3Store) Put(ctx context.Context, name string, content []byte) error {
	ctx, cancel := beginCall(ctx)
	defer cancel()
	// Buckets with an object lock require the MD5 sum.
	options := minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true, ServerSideEncryption: s.encryption}
	_, err := s.client.PutObject(ctx, s.bucket, s.key(name), bytes.NewReader(content), int64(len(content)), options)
	if minio.ToErrorResponse(err).Code == minio.AccessDenied && s.encryption == nil {
		return fmt.Errorf("%w; if the bucket requires server-side encryption, add sse=AES256 or sse=aws:kms to the URL",
			s.explain(ctx, "writing", name, err))
	}
	return s.explain(ctx, "writing", name, err)
}

// errBrokenOff means that a response body ended early. The S3 library only retries a request until
// its response begins.
var errBrokenOff = errors.New("the download was interrupted")

func (s *s3Store) Read(ctx context.Context, name string, offset int64, p []byte) (n int, err error) {
	ctx, cancel := beginCall(ctx)
	defer cancel()
	for range attemptsMax {
		if n, err = s.readRange(ctx, name, offset, p); !errors.Is(err, errBrokenOff) {
			break
		}
	}
	if minio.ToErrorResponse(err).Code == "InvalidObjectState" { // the object was moved to an archive
		return 0, fmt.Errorf("%w: %v", ErrUnreadable, s.explain(ctx, "reading", name, err))
	}
	return n, s.explain(ctx, "reading", name, err)
}

func (s *s3Store) readRange(ctx context.Context, name string, offset int64, p []byte) (int, error) {
	var options minio.GetObjectOptions
	if err := options.SetRange(offset, offset+int64(len(p))-1); err != nil {
		return 0, err
	}
	body, info, _, err := minio.Core{Client: s.client}.GetObject(ctx, s.bucket, s.key(name), options)
	if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return 0, nil // the object ends before the offset
	} else if err != nil {
		return 0, err
	}
	defer body.Close()
	if info.Size < 0 || info.Size > int64(len(p)) {
		return 0, errors.New("the store did not return the requested byte range")
	}
	n, err := io.ReadFull(body, p[:info.Size])
	if err != nil {
		return 0, fmt.Errorf("%w: %v", errBrokenOff, err) // not %w: callers would mistake io.EOF for the object's end
	}
	return n, nil
}

func (s *s3Store) List(ctx context.Context, folder string) (entries []Entry, _ error) {
	ctx, cancel := beginCall(ctx)
	defer cancel()
	prefix := strings.TrimPrefix(s.key(folder)+"/", "/")
	for o := range s.client.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: prefix}) {
		if o.Err != nil {
			return nil, s.explain(ctx, "listing", folder, o.Err)
		}
		if name, isFolder := strings.CutSuffix(strings.TrimPrefix(o.Key, prefix), "/"); name != "" {
			entries = append(entries, Entry{Name: name, IsFolder: isFolder, Size: o.Size, Stored: o.LastModified})
		}
	}
	if err := ctx.Err(); err != nil { // if ctx ends, the iterator stops early without an error
		return nil, s.explain(ctx, "listing", folder, err)
	}
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Compare(a.Name, b.Name) })
	return entries, nil
}

func (s *s3Store) Delete(ctx context.Context, name string) error {
	ctx, cancel := beginCall(ctx)
	defer cancel()
	err := s.explain(ctx, "deleting", name,
		s.client.RemoveObject(ctx, s.bucket, s.key(name), minio.RemoveObjectOptions{}))
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// causes maps common S3 error codes to explanations for the user.
var causes = map[string]string{
	minio.NoSuchBucket:      "the bucket does not exist",
	minio.AccessDenied:      "the credentials are wrong, or don't allow this",
	"InvalidAccessKeyId":    "the store does not know the id of the access key",
	"SignatureDoesNotMatch": "the secret of the access key is wrong",
	"RequestTimeTooSkewed":  "the clocks of this host and of the store differ too much",
}

// explain adds the operation and the object's name to err. It returns nil if err is nil. The only
// errors that the result wraps are ErrNotFound and ErrBusy.
func (s *s3Store) explain(ctx context.Context, doing, name string, err error) error {
	what := strings.TrimSuffix(fmt.Sprintf("%s %s/%s", doing, s.s3Location, name), "/")
	switch answer := minio.ToErrorResponse(err); {
	case err == nil:
		return nil
	case answer.Code == minio.NoSuchKey:
		return fmt.Errorf("%s: %w", what, ErrNotFound)
	case isBusy(ctx, answer):
		return fmt.Errorf("%s at %s: %w: %.200q", what, s.endpoint.Host, ErrBusy, err)
	case errors.Is(context.Cause(ctx), errStalled):
		return fmt.Errorf("%s at %s: %v", what, s.endpoint.Host, errStalled)
	case causes[answer.Code] != "":
		return fmt.Errorf("%s at %s: %s (%s)", what, s.endpoint.Host, causes[answer.Code], answer.Code)
	case answer.StatusCode != 0:
		return fmt.Errorf("%s at %s: the store answers %d %.60q: %.200q",
			what, s.endpoint.Host, answer.StatusCode, answer.Code, answer.Message)
	}
	return fmt.Errorf("%s at %s: %v", what, s.endpoint.Host, err)
}
