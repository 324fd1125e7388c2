package http_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEmptyParametersAreRefused(t *testing.T) {
	var description struct {
		Paths map[string]map[string]struct {
			OperationID string
			Parameters  []struct{ Name, In string }
		}
	}
	must(t, json.Unmarshal([]byte(send(t, "GET /v1/openapi.json", "").is(200).body), &description))
	harmless := []string{
		"cursor", "Last-Event-Id", "Ringd-Context", "If-Match", "If-None-Match", "equal", "element",
		"Ringd-Metadata", "Ringd-Content-Type",
	}
	variable := regexp.MustCompile(`\{\w+\}`)
	for path, operations := range description.Paths {
		for method, operation := range operations {
			request := strings.ToUpper(method) + " " + variable.ReplaceAllString(path, "1")
			for _, p := range operation.Parameters {
				isOfNewKey := p.Name == "prefix" && method == "post"
				switch field := `"field":"` + p.Name + `"`; {
				case method == "head", isOfNewKey, slices.Contains(harmless, p.Name):
				case p.In == "query":
					send(t, request+"?"+p.Name+"=", "").is(400, field)
				case p.In == "header":
					send(t, request, "", p.Name+": ").is(400, field)
				}
			}
		}
	}
}

func TestEmptyConditionsAndNullsChangeNothing(t *testing.T) {
	name := fresh()
	bucket := "/v1/types/strict/buckets/" + name
	key := bucket + "/keys/k"
	send(t, "PUT "+key, `{"n":1}`).is(204)

	send(t, "PUT "+key, "2", "If-Match: ").is(412)
	send(t, "PUT "+key+"?keep_ttl=true", "2", "If-Match: ").is(412)
	send(t, "PATCH "+key, `{"n":2}`, asPatch, "If-Match: ").is(412)
	send(t, "PATCH "+key+"?ttl=1ms", "", "If-Match: ").is(412)
	send(t, "DELETE "+key, "", "If-Match: ").is(412)
	send(t, "PUT "+key, "2", "If-None-Match: ").is(400)
	send(t, "PATCH "+key, "", asPatch).is(400)
	send(t, "PATCH "+key, " null\n", asPatch).is(400, "is null")
	for _, field := range []string{"context", "if_match", "if_exists", "if_absent"} {
		send(t, "POST "+bucket+"/batch/put", `{"items":[{"key":"k","value":"2","`+field+`": null}]}`).is(400, "null", field)
	}
	send(t, "POST "+bucket+"/batch/delete", `{"items":[{"key":"k","Context":null,"if_match":null}]}`).is(400, "null")
	send(t, "POST /v1/transactions",
		`{"type":"strict","bucket":"`+name+`","conditions":null,"operations":[{"delete":{"key":"k"}}]}`).is(400, "conditions")
	send(t, "POST /v1/types/maps/buckets/"+name+"/datatypes/k", `{"changes":[{"fields":null,"clear":true}]}`).is(400, "fields")
	send(t, "POST "+bucket+"/batch/delete", `{"items":[{"key":"k","key_b64":null,"context":null}]}`).is(400, "context")
	send(t, "GET "+key, "").isExactly(200, `{"n":1}`)

	send(t, "POST "+bucket+"/batch/delete", `{"items":[{"key":"k","key_b64":null}]}`).is(200)
	send(t, "GET "+key, "").is(404)
	send(t, "GET "+bucket+"/range?cursor=", "").is(200)
}
