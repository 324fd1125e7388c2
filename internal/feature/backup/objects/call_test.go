package objects

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// slowStore answers like S3, without a network. Each half of a MiB takes it the time of pause.
type slowStore struct {
	pause time.Duration
	pages int
}

func (s slowStore) transfer(r *http.Request) error {
	select {
	case <-time.After(s.pause):
		return nil
	case <-r.Context().Done():
		return r.Context().Err()
	}
}

func (s slowStore) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := httptest.NewRecorder()
	for more := true; more; {
		if err := s.transfer(r); err != nil {
			return nil, err
		}
		more = r.Method == http.MethodPut
		if more {
			_, err := io.CopyN(io.Discard, r.Body, 512<<10)
			more = err == nil
		}
	}
	if r.Method == http.MethodGet {
		page, _ := strconv.Atoi(r.URL.Query().Get("continuation-token"))
		fmt.Fprintf(answer, `<ListBucketResult>%s<IsTruncated>%t</IsTruncated><NextContinuationToken>%d</NextContinuationToken>
			<Contents><Key>x/%[3]d</Key></Contents></ListBucketResult>`, strings.Repeat(" ", 512<<10), page+1 < s.pages, page+1)
	}
	return answer.Result(), nil
}

func TestOnlyACallThatStallsTimesOut(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	for pause, want := range map[time.Duration]string{2 * time.Minute: "<nil>", 3 * time.Minute: errStalled.Error()} {
		synctest.Test(t, func(t *testing.T) {
			s := open(t, "s3://bucket/x?region=r&endpoint=http://127.0.0.1:1", Credentials{})
			s.(*s3Store).transport.RegisterProtocol("http", slowStore{pause: pause, pages: 8})
			steps := 0
			ctx := WithProgress(t.Context(), func() { steps++ })
			putErr := s.Put(ctx, "a", make([]byte, 4<<20))
			entries, listErr := s.List(ctx, "")
			if !strings.Contains(fmt.Sprint(putErr), want) || !strings.Contains(fmt.Sprint(listErr), want) {
				t.Errorf("with %v for half a MiB: %v, and %v", pause, putErr, listErr)
			}
			if listErr == nil && (len(entries) != 8 || steps != 8) {
				t.Errorf("%d entries, and %d reports of progress", len(entries), steps)
			}
		})
	}
}
