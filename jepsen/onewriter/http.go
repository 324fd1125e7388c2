package onewriter

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"

	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// httpResponse is an answer over HTTP.
type httpResponse struct {
	status int
	etag   string
	body   []byte
}

func (m *member) open(
	ctx context.Context, method, path string, header http.Header, body []byte,
) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+m.httpAddr+path, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errInvalid, err)
	}
	if header != nil {
		r.Header = header
	}
	answer, err := m.http.Do(r)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return nil, fmt.Errorf("%w: %w", errRefused, err)
	}
	return answer, err
}

func (m *member) call(ctx context.Context, method, path string, header http.Header, body []byte) (httpResponse, error) {
	answer, err := m.open(ctx, method, path, header, body)
	if err != nil {
		return httpResponse{}, err
	}
	return finish(answer)
}

// finish reads an answer, and returns the error that its status stands for.
func finish(answer *http.Response) (httpResponse, error) {
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	r := httpResponse{status: answer.StatusCode, etag: answer.Header.Get("ETag"), body: body}
	if err != nil || r.status <= http.StatusMultipleChoices {
		return r, err
	}
	said := fmt.Errorf("%d %s", r.status, bytes.TrimSpace(body))
	switch r.status {
	case http.StatusGatewayTimeout, http.StatusInternalServerError:
		return r, said
	case http.StatusServiceUnavailable, http.StatusTooManyRequests, http.StatusConflict:
		return r, fmt.Errorf("%w: %w", errRefused, said)
	case http.StatusPreconditionFailed:
		return r, errUnmet
	case http.StatusNotFound:
		if !bytes.Contains(body, []byte("bucket type")) || r.etag != "" {
			return r, errNotFound
		}
	}
	return r, fmt.Errorf("%w: %w", errInvalid, said)
}

// path returns the path of a route of the bucket. The route's parameters are pairs of a name and a
// value. Those without a value are left out.
func (q *request) path(route string, parameters ...string) string {
	query := url.Values{}
	for i := 0; i < len(parameters); i += 2 {
		if parameters[i+1] != "" {
			query.Add(parameters[i], parameters[i+1])
		}
	}
	if !strings.HasPrefix(route, "/") {
		route = "/buckets/" + q.name + "/" + route
	}
	return "/v1/types/" + q.typ.name + route + "?" + query.Encode()
}

// httpJSON sends a request, and parses its answer. The body is bytes, or is sent as JSON.
func (q *request) httpJSON(ctx context.Context, method, path string, header http.Header, body any) (jsonItem, error) {
	raw, isRaw := body.([]byte)
	if !isRaw && body != nil {
		raw, _ = json.Marshal(body) // maps of strings and numbers
	}
	r, err := q.at.call(ctx, method, path, header, raw)
	if err != nil {
		return jsonItem{}, err
	}
	all, err := items(r.body)
	if len(all) == 0 {
		return jsonItem{}, err
	}
	return all[0], err
}

// httpWrite sends a write with the request's delivery, quorum, TTL, context and condition.
func (q *request) httpWrite(
	ctx context.Context, method, route string, body any, parameters ...string,
) (jsonItem, error) {
	header := http.Header{}
	parameters = append(parameters, "w", q.quorum, "timeout", q.timeoutText())
	if q.delivery != atLeastOnce {
		parameters = append(parameters, "delivery", string(q.delivery))
	}
	if q.delivery == exactlyOnce {
		header.Set("Idempotency-Key", cmp.Or(q.idempotencyKey, hex.EncodeToString(q.id[:])))
	}
	if q.ttl == model.Never {
		parameters = append(parameters, "expiry", "never")
	} else if q.ttl != 0 {
		parameters = append(parameters, "ttl", q.ttl.String())
	}
	if q.keepsTTL {
		parameters = append(parameters, "keep_ttl", "true")
	}
	if q.isJSONPatch {
		header.Set("Content-Type", "application/json-patch+json")
	} else if method == http.MethodPatch && body != nil {
		header.Set("Content-Type", "application/merge-patch+json")
	}
	etag := `"` + base64.StdEncoding.EncodeToString(q.context) + `"`
	switch {
	case q.condition == ifAbsent:
		header.Set("If-None-Match", "*")
	case q.condition == ifExists:
		header.Set("If-Match", "*")
	case q.condition == ifMatch && !q.impliesMatch:
		header.Set("If-Match", etag)
	case q.context != nil, method == http.MethodPut && !q.overwrite && !q.typ.kind.isStrict():
		header.Set("Ringd-Context", etag)
	}
	return q.httpJSON(ctx, method, q.path(route, parameters...), header, body)
}

func httpPut(ctx context.Context, q *request) error {
	_, err := q.httpWrite(ctx, http.MethodPut, "keys/"+q.key.name, []byte(q.value))
	return err
}

func httpDelete(ctx context.Context, q *request) error {
	_, err := q.httpWrite(ctx, http.MethodDelete, "keys/"+q.key.name, nil)
	return err
}

func httpExpire(ctx context.Context, q *request) error {
	_, err := q.httpWrite(ctx, http.MethodPatch, "keys/"+q.key.name, nil)
	return err
}

// httpBatch sends an item for each key, and passes on each result that is no error.
func (q *request) httpBatch(
	ctx context.Context, path string, batch []map[string]string, take func(key string, result jsonItem),
) error {
	sent := make([]map[string]any, len(batch))
	for i, fields := range batch {
		sent[i] = map[string]any{}
		for name, value := range fields {
			sent[i][name] = value
			if name == "value" && q.asJSON {
				sent[i][name] = json.RawMessage(value)
			}
		}
	}
	answer, err := q.httpJSON(ctx, http.MethodPost, path, nil, map[string]any{"items": sent})
	if err == nil && len(answer.Results) != len(batch) {
		return fmt.Errorf("%w: %d results for %d items", errInvalid, len(answer.Results), len(batch))
	}
	for i, result := range answer.Results {
		q.failed[batch[i]["key"]] = result.err()
		take(batch[i]["key"], result)
	}
	return err
}

func httpBatchPut(ctx context.Context, q *request) error {
	var batch []map[string]string
	for key, value := range q.values {
		item := map[string]string{"key": key, "value": value}
		if !q.typ.kind.isStrict() {
			item["context"] = "" // replaces nothing
		}
		batch = append(batch, item)
	}
	return q.httpBatch(ctx, q.path("batch/put"), batch, func(string, jsonItem) {})
}

func httpUpdate(ctx context.Context, q *request) error {
	var changes []map[string]any
	for _, c := range q.changes {
		fields := []map[string]any{}
		for _, name := range fieldsOf(c.Path) {
			fields = append(fields, map[string]any{"kind": fieldKinds[name], "name": name})
		}
		var operand any = c.Operand
		switch c.Verb {
		case model.Increment, model.Enable:
			operand = json.RawMessage(c.Operand)
		case model.Clear:
			operand = true
		}
		changes = append(changes, map[string]any{"fields": fields, string(c.Verb): operand})
	}
	_, err := q.httpWrite(ctx, http.MethodPost, "datatypes/"+q.key.name, map[string]any{"changes": changes})
	return err
}

func httpIncrement(ctx context.Context, q *request) error {
	path := q.path("counters/"+q.key.name, "by", q.changes[0].Operand, "delivery",
		string(q.delivery), "timeout", q.timeoutText())
	for _, name := range fieldsOf(q.changes[0].Path) {
		path += fmt.Sprintf("&field=%s:%s", fieldKinds[name], name)
	}
	header := http.Header{}
	if q.delivery == exactlyOnce {
		header.Set("Idempotency-Key", cmp.Or(q.idempotencyKey, hex.EncodeToString(q.id[:])))
	}
	answer, err := q.httpJSON(ctx, http.MethodPost, path, header, nil)
	q.answer = strconv.Itoa(answer.Count)
	return err
}

func httpAcquire(ctx context.Context, q *request) error {
	answer, err := q.httpJSON(ctx, http.MethodPost,
		q.path("locks/"+q.key.name, "lease_id", q.value, "ttl", q.ttl.String()), nil, []byte(q.value))
	if err != nil {
		return err
	}
	return q.leased(answer.Token)
}

func (q *request) leasePath(parameters ...string) string {
	return q.path("locks/"+q.key.name,
		append(parameters, "lease_id", q.value, "token", fmt.Sprint(q.key.lease.token))...)
}

func httpRenew(ctx context.Context, q *request) error {
	_, err := q.httpJSON(ctx, http.MethodPut, q.leasePath("ttl", q.ttl.String()), nil, nil)
	return err
}

func httpRelease(ctx context.Context, q *request) error {
	answer, err := q.httpJSON(ctx, http.MethodDelete, q.leasePath(), nil, nil)
	if err == nil && !answer.Released {
		return errUnmet
	}
	return err
}

func httpDrop(ctx context.Context, q *request) error {
	_, err := q.httpJSON(ctx, http.MethodPost, q.path("drop"), nil, nil)
	return err
}

func httpDeleteType(ctx context.Context, q *request) error {
	_, err := q.at.call(ctx, http.MethodPost, q.path("/delete", "with_keys", "true"), nil, nil)
	return err
}

func httpGet(ctx context.Context, q *request) error {
	r, err := q.at.call(ctx, http.MethodGet,
		q.path("keys/"+q.key.name, "r", q.quorum, "json", fmt.Sprint(q.asJSON)), nil, nil)
	if err != nil && !errors.Is(err, errNotFound) {
		return err
	}
	q.context, err = base64.StdEncoding.DecodeString(strings.Trim(r.etag, `"`))
	if err != nil {
		return fmt.Errorf("%w: the ETag %s: %w", errInvalid, r.etag, err)
	}
	switch r.status {
	case http.StatusOK:
		q.showValue(q.key.name, string(r.body))
	case http.StatusMultipleChoices:
		all, err := items(r.body)
		q.showItem(q.key.name, jsonItem{Siblings: all})
		return err
	}
	return nil
}

func httpHeads(ctx context.Context, q *request) error {
	for _, k := range q.keys {
		if _, err := q.at.call(ctx, http.MethodHead, q.path("keys/"+k.name), nil, nil); err == nil {
			q.show(k.name, "", "")
		} else if !errors.Is(err, errNotFound) {
			return err
		}
	}
	return nil
}

func httpBatchGet(ctx context.Context, q *request) error {
	var batch []map[string]string
	for _, k := range q.keys {
		batch = append(batch, map[string]string{"key": k.name})
	}
	return q.httpBatch(ctx, q.path("batch/get", "r", q.quorum, "json", fmt.Sprint(q.asJSON)), batch, q.showItem)
}

// httpPages passes on each page of a route that has cursors.
func (q *request) httpPages(
	ctx context.Context, route string, take func(page jsonItem) error, parameters ...string,
) error {
	for cursor := ""; ; {
		path := q.path(route, append(parameters, "r", q.quorum, "limit", strconv.Itoa(pageMax), "cursor", cursor)...)
		page, err := q.httpJSON(ctx, http.MethodGet, path, nil, nil)
		if err == nil {
			err = take(page)
		}
		if cursor = page.Cursor; err != nil || cursor == "" {
			return err
		}
	}
}

func httpFetch(ctx context.Context, q *request) error {
	return q.httpPages(ctx, "datatypes/"+q.key.name, func(page jsonItem) error {
		q.showItem(q.key.name, page)
		return nil
	})
}

func httpHolder(ctx context.Context, q *request) error {
	answer, err := q.httpJSON(ctx, http.MethodGet, q.path("locks/"+q.key.name), nil, nil)
	if answer.Held {
		q.showItem(q.key.name, answer)
	}
	return err
}

// httpListing returns the lines of a listing that is whole.
func (q *request) httpListing(ctx context.Context, route string) ([]jsonItem, error) {
	r, err := q.at.call(ctx, http.MethodGet, q.path(route, "r", q.quorum), nil, nil)
	if err != nil {
		return nil, err
	}
	lines, err := items(r.body)
	if err == nil && (len(lines) == 0 || !lines[len(lines)-1].End) {
		return nil, fmt.Errorf("the listing is not whole: %s", r.body)
	}
	return lines, err
}

func httpKeys(ctx context.Context, q *request) error {
	lines, err := q.httpListing(ctx, "keys")
	for _, l := range lines {
		if l.Key != "" {
			err = errors.Join(err, q.showName(l.Key))
		}
	}
	return err
}

func httpBuckets(ctx context.Context, q *request) error {
	lines, err := q.httpListing(ctx, "/buckets")
	for _, l := range lines {
		q.showBucket(l.Bucket)
	}
	return err
}

// showBucket records a bucket that a listing has named.
func (q *request) showBucket(name string) {
	if name == q.name {
		q.count++
	}
}

func httpRange(ctx context.Context, q *request) error {
	return q.httpPages(ctx, "range", func(page jsonItem) (err error) {
		for _, it := range page.Items {
			err = errors.Join(err, q.showRanged(it.Key, func() { q.showItem(it.Key, it) }))
		}
		return err
	}, "prefix", q.prefix, "after", q.after, "reverse", fmt.Sprint(q.reverse), "values",
		fmt.Sprint(!q.typ.kind.isData()), "json", fmt.Sprint(q.asJSON))
}

func httpCount(ctx context.Context, q *request) error {
	answer, err := q.httpJSON(ctx, http.MethodGet, q.path("count", "prefix", q.prefix, "r", q.quorum), nil, nil)
	q.count = answer.Keys
	return err
}

func httpFeed(ctx context.Context, q *request) error {
	answer, err := q.at.open(ctx, http.MethodGet, q.path("changes", "json", fmt.Sprint(q.asJSON)), nil, nil)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		_, err := finish(answer)
		return fmt.Errorf("no feed: %s", err.Error())
	}
	lines := bufio.NewScanner(answer.Body)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		data, isData := bytes.CutPrefix(lines.Bytes(), []byte("data:"))
		if !isData {
			continue
		}
		var event jsonItem
		if err := errors.Join(json.Unmarshal(data, &event), event.err()); err != nil || event.CaughtUp {
			return err
		}
		if event.Key != "" {
			if err := q.showEvent(ctx, event.asEvent(), func() { q.showItem(event.Key, event) }); err != nil {
				return err
			}
		}
	}
	return errors.Join(io.ErrUnexpectedEOF, lines.Err())
}
