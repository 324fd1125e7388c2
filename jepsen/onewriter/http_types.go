package onewriter

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
)

// defineOverHTTP does what "ringctl bucket-type" does with the verb create or update, and with the given flags.
func (m *member) defineOverHTTP(ctx context.Context, verb, name string, flags []string) error {
	path, method := "/v1/types/"+name, http.MethodPatch
	if verb == "create" {
		method = http.MethodPut
	}
	options := map[string]any{}
	var indexMethod string // of a change of the indexes
	var indexes []string
	for i := 0; i < len(flags); i++ {
		switch option := strings.ReplaceAll(strings.TrimPrefix(flags[i], "--"), "-", "_"); {
		case option == "no_wait":
		case option == "no_sloppy":
			options["sloppy"] = false
		case strings.Contains(option, "="):
			name, value, _ := strings.Cut(option, "=")
			options[name] = value == "true"
		case option == "index":
			i++
			indexMethod, indexes = http.MethodPut, append(indexes, flags[i])
		case option == "remove_index":
			i++
			indexMethod, indexes = http.MethodDelete, append(indexes, flags[i])
		case i+1 < len(flags) && !strings.HasPrefix(flags[i+1], "--"):
			i++
			options[option] = flags[i]
		default:
			options[option] = true
		}
	}
	if verb == "create" && indexes != nil {
		options["indexes"] = indexes
		indexes = nil
	}
	body, _ := json.Marshal(options) // strings and booleans
	_, err := m.call(ctx, method, path, nil, body)
	if err != nil {
		return err
	}
	for _, index := range indexes { // an earlier attempt may have removed only the first
		_, failure := m.call(ctx, indexMethod, path+"/indexes/"+index, nil, nil)
		err = errors.Join(err, failure)
	}
	return err
}
