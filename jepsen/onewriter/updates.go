package onewriter

import (
	"context"
	"fmt"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// This file has JSON Patches, and the puts that keep an expiry.

// jsonUpdate is a JSON Patch that adds to the only field of a value.
type jsonUpdate struct {
	by      int
	creates bool
	// test is the operation that first compares the field with bound, or empty.
	test  string
	bound int
}

// patch returns the JSON Patch. The number goes through a list, so that a wrong default, append or
// copy shows in the result.
func (u jsonUpdate) patch() string {
	var operations []string
	if u.creates {
		operations = append(operations, `{"op":"default","path":"","value":`+valueOf(0)+`}`)
	}
	if u.test != "" {
		operations = append(operations, fmt.Sprintf(`{"op":%q,"path":"/n","value":%d}`, u.test, u.bound))
	}
	operations = append(operations,
		`{"op":"default","path":"/list","value":[]}`,
		`{"op":"add","path":"/list/-","value":-1}`,
		`{"op":"move","from":"/n","path":"/list/-"}`,
		fmt.Sprintf(`{"op":"increment","path":"/list/1","value":%d}`, u.by),
		`{"op":"copy","from":"/list/1","path":"/n"}`,
		`{"op":"default","path":"/n","value":-1}`,
		`{"op":"remove","path":"/list"}`)
	return "[" + strings.Join(operations, ",") + "]"
}

func (u jsonUpdate) apply(old string) (value, answer string) {
	n := termOf(old)
	holds := map[string]bool{
		"": true, "test": n == u.bound,
		"test-gt": n > u.bound, "test-ge": n >= u.bound, "test-lt": n < u.bound, "test-le": n <= u.bound,
	}
	switch {
	case old == "" && !u.creates:
		return "", model.NotFound
	case !holds[u.test]:
		return "", model.Unmet
	}
	return valueOf(n + u.by), model.Done
}

func (q *request) effectOfUpdate(u jsonUpdate) model.Effect {
	return model.Modify(u.apply, q.lifetime(), q.keepsTTL || q.ttl == 0)
}

func generateJSONPatch(q *request) model.Effect {
	u := jsonUpdate{by: q.next(), creates: chance(q.rng, 60)}
	u.test = pick(q.rng, "", "", "", "test", "test-gt", "test-ge", "test-lt", "test-le")
	now := q.now()
	for _, view := range q.key.Views(model.Span{Began: now, Ended: now}) {
		for value := range view {
			u.bound = termOf(value)
		}
	}
	u.bound += pick(q.rng, -1, 0, 0, 1)
	q.value = u.patch()
	q.isJSONPatch = true
	q.keepsTTL = chance(q.rng, 30)
	q.ttl = pick(q.rng, 0, 0, shortTTL, longTTL)
	q.text = fmt.Sprintf(" %+v, ttl %v, keep_ttl %v", u, q.ttl, q.keepsTTL)
	return q.effectOfUpdate(u)
}

func generatePutKeepingTTL(q *request) model.Effect {
	q.keepsTTL = true
	value := q.generateValue()
	effect := model.Modify(func(string) (string, string) { return value, model.Done }, q.lifetime(), true)
	if q.key.read != nil && chance(q.rng, 40) {
		q.condition = ifMatch
		return model.IfMatch(q.useContext(), effect)
	}
	return effect
}

// grpcUpdateValue sends a JSON Patch, or a put that keeps the expiry.
func grpcUpdateValue(ctx context.Context, q *request) error {
	p := q.protoPut(q.key.name, q.value)
	r := &ringdv1.PatchRequest{
		Key: p.Key, IfMatch: p.Context, Options: p.Options, RequestId: p.RequestId,
		Ttl: p.Ttl, ExpiryUnixMs: p.ExpiryUnixMs, KeepTtl: q.keepsTTL,
	}
	if q.isJSONPatch {
		r.JsonPatch = p.Value
	} else {
		r.Value = p.Value
	}
	_, err := ringdv1.NewWritesClient(q.at.conn).Patch(ctx, r)
	return grpcError(err)
}

func clientJSONPatch(ctx context.Context, q *request) error {
	_, err := q.handle().JSONPatch(ctx, q.key.name, []byte(q.value), q.putOptions()...)
	return clientError(err)
}

func ringctlJSONPatch(ctx context.Context, q *request) error {
	return q.ctlWrite(ctx, q.withTTL("patch", q.name, q.key.name, q.value, "--json-patch")...)
}
