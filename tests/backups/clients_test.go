//go:build nightly

package backups

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// requestWithin is longer than a member works on a request.
const requestWithin = 30 * time.Second

var (
	// httpClient keeps no connection, because its member may be killed.
	httpClient  = &http.Client{Timeout: requestWithin, Transport: &http.Transport{DisableKeepAlives: true}}
	errNotFound = errors.New("not found")
)

// object is a JSON object.
type object = map[string]any

// callHTTP sends a POST, or a GET if the body is nil. It decodes the answer unless that argument is nil.
func callHTTP(at proctest.Endpoints, path string, body object, answer any) error {
	response, err := sendHTTP("http://"+at.HTTP+"/v1/"+path, body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return err
	case response.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%s: %w: %s", path, errNotFound, text)
	case response.StatusCode/100 != 2, bytes.Contains(text, []byte(`"error":`)): // a batch has the errors of its items
		return fmt.Errorf("%s: %s: %.400s", path, response.Status, text)
	case answer == nil:
		return nil
	}
	return json.Unmarshal(text, answer)
}

func sendHTTP(url string, body object) (*http.Response, error) {
	if body == nil {
		return httpClient.Get(url)
	}
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	return httpClient.Post(url, "application/json", bytes.NewReader(text))
}

// command is a command of Redis.
type command = []string

// multi returns the commands as a transaction.
func multi(commands ...command) []command {
	return slices.Concat([]command{{"MULTI"}}, commands, []command{{"EXEC"}})
}

// callRedis sends commands to a database, and returns the texts and numbers in each reply.
func callRedis(at proctest.Endpoints, database string, commands ...command) (replies [][]string, _ error) {
	conn, err := net.Dial("tcp", at.Redis)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(requestWithin))
	commands = slices.Concat([]command{{"SELECT", database}}, commands)
	var request []byte
	for _, c := range commands {
		request = resp.AppendCommand(request, c...)
	}
	if _, err := conn.Write(request); err != nil {
		return nil, err
	}
	in := resp.NewReader(conn)
	for _, c := range commands {
		reply, err := in.Reply()
		if err != nil {
			return nil, err
		}
		if reply.IsError() || slices.ContainsFunc(reply.Elements, resp.Reply.IsError) {
			return nil, fmt.Errorf("%s: %v", c[0], reply)
		}
		replies = append(replies, flatten(reply))
	}
	return replies[1:], nil
}

func flatten(r resp.Reply) (texts []string) {
	switch r.Kind {
	case resp.KindInteger:
		return []string{fmt.Sprint(r.Integer)}
	case resp.KindBulk, resp.KindStatus:
		return []string{r.Text}
	}
	for _, e := range r.Elements {
		texts = append(texts, flatten(e)...)
	}
	return texts
}
