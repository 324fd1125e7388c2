package onewriter

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

var transactDoors = frontEndSenders{
	http:    transacting(httpTransact),
	grpc:    transacting(grpcTransact),
	client:  transacting(clientTransact),
	ringctl: transacting(ringctlTransact),
}

// transacting returns the sender that records a front end's verdict in the request. A transaction
// that only gets keys is a read.
func transacting(send func(context.Context, *request) (txnResult, error)) sender {
	return func(ctx context.Context, q *request) error {
		v, err := send(ctx, q)
		steps := q.transaction.steps
		switch {
		case errors.Is(err, errUnmet) && len(v.failed) == 0:
			return fmt.Errorf("%w: a refusal names no condition", errInvalid)
		case errors.Is(err, errUnmet):
		case err != nil:
			return err
		case !v.isReplay && len(v.results) != len(steps):
			return fmt.Errorf("%w: %d results for %d operations", errInvalid, len(v.results), len(steps))
		}
		q.verdict = v
		if !slices.ContainsFunc(steps, func(s txnStep) bool { return s.verb != verbGet }) {
			for i, r := range v.results {
				if r.version != 0 {
					q.showValue(steps[i].key.name, r.value)
				}
			}
		}
		return err
	}
}

func grpcTransact(ctx context.Context, q *request) (v txnResult, _ error) {
	ask := &ringdv1.TransactRequest{Options: q.protoOptions(), RequestId: q.protoID()}
	for _, r := range q.transaction.conditions {
		c := &ringdv1.TransactRequest_Condition{Key: q.protoKey(r.key.name)}
		switch {
		case r.version != nil:
			c.Requires = &ringdv1.TransactRequest_Condition_Version{Version: *r.version}
		case r.value != nil:
			c.Requires = &ringdv1.TransactRequest_Condition_Value{Value: []byte(*r.value)}
		default:
			c.Requires = &ringdv1.TransactRequest_Condition_Exists{Exists: *r.exists}
		}
		ask.Conditions = append(ask.Conditions, c)
	}
	for _, s := range q.transaction.steps {
		p, op := q.protoPut(s.key.name, s.value), &ringdv1.TransactRequest_Operation{}
		switch s.verb {
		case verbPut:
			op.Kind = &ringdv1.TransactRequest_Operation_Put{
				Put: &ringdv1.TransactRequest_Put{Key: p.Key, Value: p.Value, Ttl: p.Ttl, ExpiryUnixMs: p.ExpiryUnixMs},
			}
		case verbPatch:
			op.Kind = &ringdv1.TransactRequest_Operation_Patch{
				Patch: &ringdv1.PatchRequest{Key: p.Key, JsonPatch: []byte(s.update.patch()), Ttl: p.Ttl, ExpiryUnixMs: p.ExpiryUnixMs},
			}
		case verbDelete:
			op.Kind = &ringdv1.TransactRequest_Operation_Delete{Delete: p.Key}
		default:
			op.Kind = &ringdv1.TransactRequest_Operation_Get{Get: p.Key}
		}
		ask.Operations = append(ask.Operations, op)
	}
	answer, err := ringdv1.NewTransactionsClient(q.at.conn).Transact(ctx, ask)
	if err != nil {
		return v, grpcError(err)
	}
	for _, i := range answer.FailedConditions {
		v.failed = append(v.failed, int(i))
	}
	for _, r := range answer.Results {
		v.results = append(v.results, stepResult{r.Version, string(r.Value.GetValue())})
	}
	v.isReplay = answer.Replayed
	if !answer.Committed {
		return v, errUnmet
	}
	return v, nil
}

func clientTransact(ctx context.Context, q *request) (v txnResult, _ error) {
	var t client.Transaction
	b := q.handle()
	for _, r := range q.transaction.conditions {
		switch {
		case r.version != nil:
			t.If = append(t.If, b.HasVersion(r.key.name, *r.version))
		case r.value != nil:
			t.If = append(t.If, b.HasValue(r.key.name, []byte(*r.value)))
		case *r.exists:
			t.If = append(t.If, b.Exists(r.key.name))
		default:
			t.If = append(t.If, b.Absent(r.key.name))
		}
	}
	for _, s := range q.transaction.steps {
		switch s.verb {
		case verbPut:
			t.Then = append(t.Then, b.PutOp(s.key.name, []byte(s.value), q.ttlOptions()...))
		case verbPatch:
			t.Then = append(t.Then, b.JSONPatchOp(s.key.name, []byte(s.update.patch()), q.ttlOptions()...))
		case verbDelete:
			t.Then = append(t.Then, b.DeleteOp(s.key.name))
		default:
			t.Then = append(t.Then, b.GetOp(s.key.name))
		}
	}
	answer, err := q.client.Transact(ctx, t, writeOptions[client.WriteOption](q)...)
	if refusal, ok := errors.AsType[*client.ConditionsError](err); ok {
		v.failed = refusal.Failed
	}
	for _, o := range answer.Results {
		r := stepResult{version: o.Version}
		for _, s := range o.Siblings {
			r.value = string(s.Value)
		}
		v.results = append(v.results, r)
	}
	v.isReplay = answer.Replayed
	return v, clientError(err)
}

func httpTransact(ctx context.Context, q *request) (txnResult, error) {
	type object = map[string]any
	conditions, operations := []object{}, []object{} // members refuse null conditions
	for _, r := range q.transaction.conditions {
		switch {
		case r.version != nil:
			conditions = append(conditions, object{"key": r.key.name, "version": fmt.Sprint(*r.version)})
		case r.value != nil:
			conditions = append(conditions, object{"key": r.key.name, "value": *r.value})
		default:
			conditions = append(conditions, object{"key": r.key.name, "exists": *r.exists})
		}
	}
	for _, s := range q.transaction.steps {
		fields := object{"key": s.key.name}
		name := s.verb
		switch s.verb {
		case verbPut:
			fields["value"] = s.value
		case verbPatch:
			name = "patch"
			fields["json_patch"] = json.RawMessage(s.update.patch())
		}
		if s.verb == verbPut || s.verb == verbPatch {
			if q.ttl == model.Never {
				fields["expiry"] = "never"
			} else if q.ttl != 0 {
				fields["ttl"] = q.ttl.String()
			}
		}
		operations = append(operations, object{name: fields})
	}
	// Strings, booleans and valid JSON.
	body, _ := json.Marshal(object{
		"type":       q.typ.name,
		"bucket":     q.name,
		"conditions": conditions,
		"operations": operations,
	})
	query, header := url.Values{}, http.Header{}
	if q.timeout != 0 {
		query.Set("timeout", q.timeoutText())
	}
	if q.delivery == exactlyOnce {
		query.Set("delivery", string(exactlyOnce))
		header.Set("Idempotency-Key", cmp.Or(q.idempotencyKey, hex.EncodeToString(q.id[:])))
	}
	answer, err := q.at.call(ctx, http.MethodPost, "/v1/transactions?"+query.Encode(), header, body)
	return verdictIn(answer.body, err)
}

func ringctlTransact(ctx context.Context, q *request) (txnResult, error) {
	args := q.withTTL("transact", "-o", "json")
	for _, r := range q.transaction.conditions {
		switch {
		case r.version != nil:
			args = append(args, "if-version", q.name, r.key.name, fmt.Sprint(*r.version))
		case r.value != nil:
			args = append(args, "if-value", q.name, r.key.name, *r.value)
		case *r.exists:
			args = append(args, "if-exists", q.name, r.key.name)
		default:
			args = append(args, "if-absent", q.name, r.key.name)
		}
	}
	for _, s := range q.transaction.steps {
		args = append(args, s.verb, q.name, s.key.name)
		switch s.verb {
		case verbPut:
			args = append(args, s.value)
		case verbPatch:
			args = append(args, s.update.patch())
		}
	}
	return verdictIn(q.ctl(ctx, args...))
}

// verdictIn parses an answer of HTTP or of ringctl, which has come with err.
func verdictIn(text []byte, err error) (txnResult, error) {
	if err != nil && !errors.Is(err, errUnmet) {
		return txnResult{}, err
	}
	var answer struct {
		Results []struct {
			Version  json.Number
			Value    valueText
			Siblings []struct{ Value valueText }
		}
		Replayed bool
		Error    struct {
			Failed []int `json:"failed_conditions"`
		}
	}
	if malformed := json.Unmarshal(text, &answer); malformed != nil {
		return txnResult{}, fmt.Errorf("%w: %w in %.200q", errInvalid, malformed, text)
	}
	v := txnResult{failed: answer.Error.Failed, isReplay: answer.Replayed}
	for _, r := range answer.Results {
		for _, s := range r.Siblings {
			r.Value = s.Value
		}
		version, _ := r.Version.Int64() // ringctl leaves out 0
		v.results = append(v.results, stepResult{uint64(version), string(r.Value)})
	}
	return v, err
}
