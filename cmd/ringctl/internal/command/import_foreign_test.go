package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

func TestImportOfOtherStoresExports(t *testing.T) {
	const (
		cqlsh  = "--key id --header id:text,v --quoting backslash"
		dynamo = `{"Item":{"id":{"N":"1"},"n":{"N":"12345678901234567890.10"},"m":{"M":{"S":{"L":[{"NULL":true},{"BOOL":false},{"M":{}}]}}},"ns":{"NS":["1","-2"]},"ss":{"SS":["a"]},"b":{"B":"AAE="}}}`
		mongo  = `{"_id":{"$oid":"1"},"n":[{"$numberLong":"9007199254740993"},{"$numberDouble":"NaN"},1.50],"at":{"$date":"2020-01-02T03:04:05Z"},"old":{"$date":{"$numberLong":"-1"}},"u":{"$binary":{"base64":"AAECAwQFBgcICQoLDA0ODw==","subType":"04"}},"k":{"$minKey":1}}`
	)
	s := startReal(t)
	for i, c := range []struct{ text, flags, want, note string }{
		{`1,"The \"Ring\", part 2"`, cqlsh, `{"id":"1","v":"The \"Ring\", part 2"}`, ""},
		{"id|v\r\n" + `1|\"a\nb\xa0c\\`, cqlsh, `{"id":"1","v":"\"a\nb` + "\u00a0" + `c\\"}`, ""},
		{`1,"'=a,\\"`, cqlsh, `{"id":"1","v":"'=a,\\"}`, ""},
		{`1,  return x \n`, cqlsh, `{"id":"1","v":"  return x \n"}`, ""},
		{`1, a , 7, ,8`, "--key id --header id,v:text,w,x,n --quoting backslash", `{"id":1,"v":" a ","w":" 7","x":" ","n":8}`, ""},
		{`1,a\\nb`, cqlsh, `{"id":"1","v":"a\\nb"}`, "--quoting backslash-twice"},
		{`1,a\\nb\\\\n\"`, cqlsh + "-twice", `{"id":"1","v":"a\nb\\n\""}`, ""},
		{"id,v\n" + `1,12\" disc`, "--key id", `{"id":1,"v":"12\\\" disc"}`, "--quoting backslash"},
		{dynamo, "--key id", dynamo, "--unwrap dynamodb"},
		{dynamo, "--key Item.id.N", dynamo, "--unwrap dynamodb"},
		{dynamo, "--key id --unwrap dynamodb", `{"id":1,"n":12345678901234567890.10,"m":{"S":[null,false,{}]},"ns":[1,-2],"ss":["a"],"b":"AAE="}`, ""},
		{mongo, "--key _id", mongo, "--unwrap mongodb"},
		{"[" + mongo + "]", "--key _id --unwrap mongodb", `{"_id":"1","n":[9007199254740993,"NaN",1.50],"at":"2020-01-02T03:04:05.000Z","old":"1969-12-31T23:59:59.999Z","u":"00010203-0405-0607-0809-0a0b0c0d0e0f","k":{"$minKey":1}}`, ""},
	} {
		bucket := fmt.Sprint("b", i)
		code, _, errOut := s.run(importOf(t, bucket, c.text, c.flags)...)
		_, got, _ := s.run("get", bucket, "1")
		if code != exit.OK || got != c.want || !strings.Contains(errOut, c.note) || c.note == "" && strings.Contains(errOut, "give --") {
			t.Errorf("%q: exit code %d, stored %s\n%s", c, code, got, errOut)
		}
	}
	for _, c := range []struct{ text, flags, says string }{
		{"1,a\n2,b\n", "--key id", "with --header"},
		{"1,a,b\n", cqlsh, "the row has 3 cells, but --header names 2"},
		{`1,"a \"b\", c"`, "--key id --header id,v", "--quoting backslash"},
		{"id,v\n1,a\n", "--key id --unwrap mongodb", "is not JSON"},
		{dynamo, "", "--unwrap dynamodb"},
		{mongo, "--key _id --unwrap dynamodb", `the field "_id": {"$oid":"1"} is not a value of DynamoDB`},
		{`{"id":{"N":"1,5"}}`, "--key id --unwrap dynamodb", "is not a number"},
		{`{"Metadata":{"WriteTimestampMicros":{"N":"1"}},"Keys":{}}`, "--key id --unwrap dynamodb", "full export"},
	} {
		code, _, errOut := s.run(importOf(t, "b", c.text, c.flags)...)
		if code != exit.Failed || !strings.Contains(errOut, c.says) {
			t.Errorf("%q: exit code %d\n%s", c, code, errOut)
		}
	}
	s.holds("b", "")
}

func TestImportOfDynamoDBScansAndBatches(t *testing.T) {
	const (
		flags = "--key id --unwrap dynamodb"
		a     = `{"id": {"S": "a"}, "Items": {"L": [{"S": "\"Items\": ["}]}}`
		b     = `{"Responses": {"SS": ["x"]}, "id": {"S": "b"}}`
		puts  = `[{"PutRequest": {"Item": A}}, {"PutRequest": {"Item": B}}]`
		want  = `{"key":"a","value":{"id":"a","Items":["\"Items\": ["]}}` + "\n" + `{"key":"b","value":{"Responses":["x"],"id":"b"}}`
	)
	withItems := strings.NewReplacer(" A", " "+a, " B", " "+b).Replace
	s := startReal(t)
	for name, text := range map[string]string{
		"scan":         "{\r\n \"Items\": [\r\n A,\r\n B\r\n ],\r\n \"Count\": 2,\r\n \"ConsumedCapacity\": null\r\n}\r\n",
		"pages":        `{"Count":1,"LastEvaluatedKey":{"id":{"S":"a"}},"Items":[ A]}` + "\n" + `{"Items":[]}` + "\n" + `{"Items":[ B],"Count":1}`,
		"page list":    `[{"Items":[ A],"NextToken":"x"},{"Items":[ B],"NextToken":null}]`,
		"partial":      `{"Items":[ A, B],"NextToken":"x"}`,
		"batch get":    `{"Responses": {"parts": [ A, B]}, "UnprocessedKeys": { }, "ConsumedCapacity": [{"TableName": "parts"}]}`,
		"batch write":  `{"parts": ` + puts + `}`,
		"cli input":    `{"RequestItems": {"parts": ` + puts + `}, "ReturnConsumedCapacity": "NONE"}`,
		"requests":     puts,
		"single items": " A\n B\n",
	} {
		args := importOf(t, name, withItems(text), flags)
		code, _, errOut := s.run(args...)
		if code != exit.OK || strings.Contains(errOut, "has more items") != (name == "partial") {
			t.Errorf("%s: exit code %d\n%s", name, code, errOut)
		}
		s.holds(name, want)
		s.in, args[1] = strings.NewReader(withItems(text)), "-"
		mentions(t, s.ok(append(args, "--bucket", name)...), "2 stored, 0 failed")
	}
	for _, c := range []struct{ text, flags, says string }{
		{`{"Items": [ A]}`, "--key id", "give --unwrap dynamodb"},
		{`{"Items": [ A, B]`, flags, "is the file cut off?"},
		{`{"Items": [ B]} A`, flags, "import it by itself"},
		{`{"parts": ` + puts + `, "tools": ` + puts + `}`, flags, `the lists "parts" and "tools"`},
		{`{"parts": [{"DeleteRequest": {"Key": {"id": {"S": "a"}}}}]}`, flags, "b:1, item 1: is a DeleteRequest"},
		{`{"Items": [], "Count": 0}`, flags, "nothing was stored"},
	} {
		s.fails(exit.Failed, c.says, importOf(t, "b", withItems(c.text), c.flags)...)
	}
	s.holds("b", "")
}

func TestResumedImportHasOneFormOfKeys(t *testing.T) {
	const text = `{"pk":{"S":"a"},"sk":{"N":"9"}}` + "\n" + `{"pk":{"S":"a"},"sk":{"N":"12"}}` + "\n"
	s := startReal(t)
	for _, c := range []struct {
		bucket, flag, keys string
		isOf08             bool
	}{
		{"new", "", "new/p0019. new/p00212.", false},
		{"old", "--sort-keys plain", "old/12 old/9", true},
	} {
		args := importOf(t, c.bucket, strings.ReplaceAll(text, `"a"`, `"`+c.bucket+`"`), "--key pk --key sk --unwrap dynamodb")
		withFlag := slices.Concat(args, strings.Fields(c.flag))
		s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
			if strings.Contains(string(r.GetPut().GetKey().GetKey()), "12") {
				return fakecluster.Refuse(codes.InvalidArgument, "refused")
			}
			return nil
		})
		s.fails(exit.Failed, "refused", withFlag...)
		s.member.setHook(nil)
		if journal := args[1] + journalSuffix; c.isOf08 {
			write(t, journal, strings.Replace(readFile(t, journal), `"sort_keys":"plain",`, "", 1))
			s.fails(exit.Failed, "give --sort-keys plain to resume", args...)
		}
		mentions(t, s.ok(withFlag...), "1 stored, 0 failed, 1 lines done with before")
		if got := strings.Join(strings.Fields(s.ok("keys", c.bucket, "--sorted")), " "); got != c.keys {
			t.Errorf("the keys are %s, want %s", got, c.keys)
		}
	}
}

func TestNumericSortKeysKeepTheirOrder(t *testing.T) {
	const (
		key     = "--key doc --key v "
		cqlsh   = key + "--header doc,v --quoting backslash"
		dynamo  = `{"Item":{"doc":{"N":"7"},"v":{"N":"%s"}}}` + "\n"
		numbers = "12 -0.5 9 1e+06 -3"
		ordered = "7/n9986~ 7/n99894~ 7/p0019. 7/p00212. 7/p0071000000."
	)
	s := startReal(t)
	for i, c := range []struct{ row, cells, flags, keys, says string }{
		{dynamo, numbers, key + "--unwrap dynamodb", ordered, `"p00212."`},
		{dynamo, numbers, key, ordered, `"p00212."`},
		{dynamo, "9 12", key + "--unwrap dynamodb --sort-keys plain", "7/12 7/9", ""},
		{`{"doc":{"N":"7"},"v":{"S":"%s"}}`, "9 12", key + "--unwrap dynamodb", "7/12 7/9", ""},
		{`{"Item":{"doc":{"N":"7"},"v":{"B":"%s"}}}`, "AA==", key + "--unwrap dynamodb", "", "v: is binary"},
		{`{"doc":7,"v":%s}`, numbers, key + "--sort-keys ordered", ordered, ""},
		{`{"doc":7,"v":%s}`, "9 12", key, "7/12 7/9", "--sort-keys ordered keeps"},
		{`{"doc":7,"v":{"$numberLong":"%s"}}`, "9 12", key + "--unwrap mongodb", "7/12 7/9", "--sort-keys ordered keeps"},
		{"7,%s\n", numbers, cqlsh + " --column v:number", ordered, `"p00212."`},
		{"7,%s\n", "12 -0.5 0 100", cqlsh, "7/n99894~ 7/p0010. 7/p00212. 7/p003100.", `"p00212."`},
		{"7,%s\n", "1.1 1.10", cqlsh, "", "give --column v:number or --column v:text"},
		{"7,%s\n", "1 1.0", cqlsh, "", `"1.0"`},
		{"7,%s\n", "0 -0", cqlsh, "", `"-0"`},
		{"7,%s\n", "1200 12e2", cqlsh, "", `"12e2"`},
		{"7,%s\n", "1.1 1.10", cqlsh + " --column v:text", "7/1.1 7/1.10", ""},
		{"7,%s\n", "1.5E+20 9", cqlsh + " --column v:number", "7/p0019. 7/p021150000000000000000000.", ""},
		{"7,%s\n", "1.5E+20", cqlsh, "", "give --column v:number or --column v:text"},
		{"7,%s\n", "1.5E+20", key + "--header doc,v --sort-keys ordered", "", "--column v:number"},
		{"7,%s\n", "9 12", cqlsh + " --column v:text", "7/12 7/9", ""},
		{"7,%s\n", "9 1234567890123456", cqlsh, "", "give --column v:number or --column v:text"},
		{"7,%s\n", "9 1234567890123456", cqlsh + " --column v:number", "7/p0019. 7/p0161234567890123456.", ""},
		{"7,%s\n", "9 12", key + "--header doc,v", "7/12 7/9", "--sort-keys ordered keeps"},
		{"7;%s\n", "9 1,5", key + "--header doc,v:number --sort-keys ordered", "7/p00115. 7/p0019.", ""},
	} {
		var text string
		for cell := range strings.FieldsSeq(c.cells) {
			text += fmt.Sprintf(c.row, cell)
		}
		bucket := fmt.Sprint("b", i)
		code, _, errOut := s.run(importOf(t, bucket, text, c.flags)...)
		got := strings.Join(strings.Fields(s.ok("keys", bucket, "--sorted")), " ")
		if got != c.keys || (code == exit.OK) != (c.keys != "") || !strings.Contains(errOut, c.says) {
			t.Errorf("%q: exit code %d, and the keys are %s\n%s", c, code, got, errOut)
		}
	}
	s.fails(exit.Usage, "ordered or plain", importOf(t, "b", "", key+"--sort-keys yes")...)
}
