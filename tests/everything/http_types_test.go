package everything

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/testing/proctest"
)

// startsUp does what a program with nothing but HTTP does when it starts. It creates its bucket type, which exists, waits for the
// index, and reads JSON values.
func (x indexed) startsUp(ctx context.Context) error {
	w := x.w
	upgraded := slices.IndexFunc(w.Members, func(m *proctest.Process) bool { return m.Running() && m.Program == w.present.program("shop") })
	if upgraded < 0 {
		return nil // earlier releases lack these routes
	}
	web, err := w.webClient("admin")
	if err != nil {
		return err
	}
	member := w.Members[upgraded]
	// ask returns the answer. It asks again while the members elect a leader.
	ask := func(method, path, body, want string) (string, error) {
		for {
			r, err := http.NewRequestWithContext(ctx, method, "https://"+member.At.HTTP+"/v1/types/"+x.feature.bucketType+path, strings.NewReader(body))
			if err != nil {
				return "", err
			}
			answer, err := web.Do(r)
			if err != nil {
				return "", err
			}
			got, err := io.ReadAll(answer.Body)
			_ = answer.Body.Close()
			switch {
			case method == http.MethodPut && answer.StatusCode == http.StatusServiceUnavailable: // the member has waited for one
			case answer.StatusCode != http.StatusOK || !strings.Contains(string(got), want):
				return "", fmt.Errorf("%s %s: got %s %s, want 200 with %s", method, r.URL, answer.Status, got, want)
			default:
				return string(got), err
			}
		}
	}
	described, err := ask(http.MethodGet, "", "", `"indexes":["city"]`)
	if err == nil {
		_, err = ask(http.MethodPut, "", described, described)
	}
	if err == nil {
		_, err = ask(http.MethodGet, "/index-progress?index=city&wait=1m", "", "ready")
	}
	if err == nil {
		_, err = ask(http.MethodGet, "/buckets/"+x.name()+"/query?index=city&equal=Oslo&values=true&json=true", "", `"json":{"city":"Oslo"}`)
	}
	return err
}
