package http_test

import (
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The member itself says which methods a path has, and which parameters an operation has, when it refuses others.
func TestTheDescriptionEqualsTheRoutes(t *testing.T) {
	var description struct {
		Paths map[string]map[string]struct {
			OperationID string
			Parameters  []struct{ Name, In string }
		}
		Components struct{ Schemas map[string]any }
	}
	text := send(t, "GET /v1/openapi.json", "").is(200).body
	must(t, json.Unmarshal([]byte(text), &description))
	for _, ref := range regexp.MustCompile(`"#/components/schemas/(\w+)"`).FindAllStringSubmatch(text, -1) {
		equal(t, ref[1]+" is described", description.Components.Schemas[ref[1]] != nil, true)
	}
	manual, err := os.ReadFile("../../../docs/http.md")
	must(t, err)
	variable, ids := regexp.MustCompile(`\{(\w+)\}`), map[string]bool{}
	for path, operations := range description.Paths {
		target := variable.ReplaceAllString(path, "1")
		allowed := strings.Split(strings.ToLower(send(t, "TRACE "+target, "").is(405).header.Get("Allow")), ", ")
		equal(t, "the methods of "+path, slices.Sorted(maps.Keys(operations)), slices.Sorted(slices.Values(allowed)))
		for method, operation := range operations {
			equal(t, "the id "+operation.OperationID+" is taken", ids[operation.OperationID], false)
			ids[operation.OperationID] = true
			in := map[string][]string{}
			for _, p := range operation.Parameters {
				in[p.In] = append(in[p.In], p.Name)
				if p.In != "path" && !regexp.MustCompile("(?i)[`?&]"+p.Name+"[`=:]").Match(manual) {
					t.Errorf("docs/http.md lacks %s", p.Name)
				}
			}
			equal(t, "the variables of "+path, len(in["path"]), strings.Count(path, "{"))
			if method == "head" { // its refusals have no body
				continue
			}
			request := strings.ToUpper(method) + " " + target
			send(t, request+"?other=1", "").is(400, takes(in["query"]))
			send(t, request, "", "Ringd-Other: 1").is(400, takes(in["header"]))
		}
	}
	equal(t, "the operations", slices.Sorted(maps.Keys(ids)), operationIDs())
}

func takes(names []string) string {
	if len(names) == 0 {
		return `which takes none"`
	}
	return "which takes " + strings.Join(names, ", ") + `"`
}

// operationIDs returns the ids in order. Generated clients name their methods by them, so none may change.
func operationIDs() []string {
	ids := strings.Fields("callEntity callPartition getStatus getDescription publish subscribe")
	ids = append(ids, strings.Fields("listBucketTypes getBucketType createBucketType updateBucketType getAlarms whoAmI")...)
	ids = append(ids, "addIndex", "addIndexOfType", "removeIndex", "removeIndexOfType")
	ids = append(ids, "batchDelete", "batchDeleteOfType", "insertKey", "insertKeyOfType")
	for id := range strings.FieldsSeq(`getKey headKey putKey deleteKey expireKey batchGet batchPut listKeys listBuckets fetchData updateData
		increment acquireLock renewLock releaseLock getLock followBucket resumeBucket followAllBuckets resumeAllBuckets listRange countKeys
		query countMatches getIndexProgress dropBucket deletePrefix deleteBucketType`) {
		ids = append(ids, id, id+"OfType")
	}
	for _, id := range []string{"pollGroup", "renewReader", "leaveGroup", "deleteGroup"} {
		ids = append(ids, id, id+"OfType", id+"OfAllBuckets", id+"OfAllBucketsOfType")
	}
	ids = append(ids, "listGroups", "transact")
	slices.Sort(ids)
	return ids
}
