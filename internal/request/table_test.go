package request

import (
	"reflect"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Every RPC on data has a row. So has every other RPC of its service, or the service could not be left to the core.
func TestEveryOperationHasARow(t *testing.T) {
	for _, service := range Services() {
		var lacking []string
		isForData := false
		for i := range service.Methods().Len() {
			method := FullName(service.Methods().Get(i))
			rule := must(RuleOf(method))
			isForData = isForData || rule.EachItem || rule.Action != ringdv1.Action_ACTION_ADMINISTER && !rule.AnyUser
			if byMethod[method] == nil && method != ringdv1.KV_Pipeline_FullMethodName { // a pipeline only carries other requests
				lacking = append(lacking, method)
			}
		}
		if isForData && len(lacking) > 0 {
			t.Errorf("table.go has no row for %v", lacking)
		}
	}
}

func TestRowsAreComplete(t *testing.T) {
	methods, types := make(map[string]bool), make(map[reflect.Type]bool)
	for _, op := range table() {
		if op.Rule.Rule == nil {
			t.Fatalf("%q is no RPC with a rule", op.method)
		}
		equal(t, op.method+" has a class", op.class != 0, true)
		equal(t, op.method+" has an earlier row", methods[op.method], false)
		equal(t, op.method+" shares the type of its request", op.requestType != nil && types[op.requestType], false)
		methods[op.method], types[op.requestType] = true, true
		if op.On == ringdv1.Rule_NAMED_RANGE || op.On == ringdv1.Rule_SOME_BUCKET || op.class != unadmitted && op.accesses == nil {
			equal(t, op.method+" says what a request names", op.on != nil, true)
		}
		if op.reveals != nil {
			equal(t, op.method+" has a rule under which reveals counts", op.On == ringdv1.Rule_NAMED_RANGE || op.On == ringdv1.Rule_SOME_BUCKET, true)
		}
	}
}
