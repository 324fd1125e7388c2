package command

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// swallowing has four rows, of which the quotes would make two.
const swallowing = "id\tpart\tsize\n1\t\"big pipe\t3\n2\tcap\t4\n\n3\those 2\"\t5\n4\ttap\t6\n"

func TestImportRefusesDoubtfulTables(t *testing.T) {
	s := startReal(t)
	for _, c := range []struct{ text, flags, says string }{
		{swallowing, "", "stdin:2: a quoted cell continues to line 5"},
		{strings.ReplaceAll(swallowing, "\t", ","), "", "stdin:2: a quoted cell continues to line 5"},
		{"id\tv\n1\t\"\t\n2\t\"\t\n", "", "stdin:2: a quoted cell continues to line 3"},
		{"id\tv\n1\t\"so\" far\n", "", "give --quoting none"},
		{"id\tn\tv\n1\t4.000\t1\n2\t5\t2,75 €\n", "", `stdin:2: "4.000" in column "n" may have decimals or thousands, because line 3 has "2,75 €"`},
		{"id,n,v\n1,4.000,1\n2,5,1.000.000\n", "", `because line 3 has "1.000.000"`},
		{"id,n\n1,4.000\n2,1.000.000\n", "--column n:number", `because line 3 has "1.000.000"`},
		{"id,n\n1,0.5\n2,4.000\n3,1.000.000\n", "--column n:number", "write the column's numbers alike"},
		{"id,n\n1,4.000\n2,2.5\n", "--column n:number --decimal comma", `because line 3 has "2.5"`},
		{"id,a,b\n1,x,y\nid,b,a\n2,y,x\n", "", "stdin:3: this row looks like a header"},
		{"$key,id\nk,1\n$key,other\nl,2\n", "", "stdin:3: this row looks like a header"},
		{"id,v\n1,2\n", "--column v:text --column V:number", "--column is given twice"},
		{"id,v\n1,2\n", "--key ID", "--key is given twice"},
		{"id,v\n1,2\n", "--key w", `no column "w"`},
	} {
		s.in = strings.NewReader(c.text)
		s.fails(exit.Failed, c.says, strings.Fields("import - --bucket b --key id "+c.flags)...)
	}
	s.holds("b", "")
}

func TestImportSaysWhatItDoubts(t *testing.T) {
	s := startReal(t)
	for i, c := range []struct{ text, flags, key, want, note string }{
		{swallowing, "--quoting none", "3", `{"id":3,"part":"hose 2\"","size":5}`, ""},
		{swallowing, "--quoting csv", "1", `{"id":1,"part":"big pipe\t3\n2\tcap\t4\n\n3\those 2","size":5}`, ""},
		{swallowing + "5\t\"a\tb\"\t7\n", "", "5", `{"id":5,"part":"a\tb","size":7}`, "line 2: a quoted cell continues to line 5"},
		{strings.Replace(swallowing, "cap\t4", "cap", 1), "", "4", `{"id":4,"part":"tap","size":6}`, "line 2: a quoted cell continues to line 5"},
		{"id\tv\n1\t\"a\nb\"\n", "", "1", `{"id":1,"v":"a\nb"}`, ""},
		{"id\tv\n1\t\"a\"\n", "", "1", `{"id":1,"v":"a"}`, "line 2: the quotes around cells are removed"},
		{"id\tv\n1\t'@a'\n", "", "1", `{"id":1,"v":"@a'"}`, "line 2: a ' before"},
		{"id\tv\n1\t'@a'\n", "--quoting none", "1", `{"id":1,"v":"'@a'"}`, ""},
		{"id,v\n1,4.000\n", "", "1", `{"id":1,"v":4.000}`, `line 2: "4.000" in column "v" is read with decimals`},
		{"id,v,w\n1,4.000,0.5\n", "", "1", `{"id":1,"v":4.000,"w":0.5}`, ""},
		{"id|v|w\n1|4.000|0,5\n", "--decimal comma", "1", `{"id":1,"v":4000,"w":0.5}`, ""},
		{"$key,id,w\nk,4.000,\"0,5\"\n", "--column id", "4.000", `{"id":4.000,"w":"0,5"}`, "goes into the key as it is written"},
		{"id,v\n7.0,a\n", "", "7.0", `{"id":7.0,"v":"a"}`, `line 2: "7.0" goes into the key as it is written`},
		{"id,v,w\n1,5,\n2,1,200,\n", "", "2", `{"id":2,"v":1,"w":200}`, "line 3 has more cells"},
		{"id,v\na,1\nTotal,1\n", "", "Total", `{"id":"Total","v":1}`, "line 3 looks like a row of totals"},
		{"id,v\n1,é\n2,\xe9\n", "--encoding latin1", "2", `{"id":2,"v":"é"}`, "line 2 looks like UTF-8"},
		{"id,name\nid,Indonesian\n", "", "id", `{"id":"id","name":"Indonesian"}`, ""},
	} {
		bucket := fmt.Sprint("b", i)
		code, _, errOut := s.run(importOf(t, bucket, c.text, "--key id "+c.flags)...)
		_, got, _ := s.run("get", bucket, c.key)
		if notes := strings.Count(errOut, "note: line"); code != exit.OK || got != c.want || !strings.Contains(errOut, c.note) || c.note == "" && notes > 0 {
			t.Errorf("%q: exit code %d, stored %s\n%s", c, code, got, errOut)
		}
	}
}

func TestImportWithKeysOfSeveralParts(t *testing.T) {
	s := startReal(t)
	s.ok("bucket-type", "create", "rooms", "--separator", "::")
	const table = "day,room\n3/4,a\n5,a\n5,b/c\n6,b:\n"
	const objects = `{"day":"3/4","room":"a"} {"day":5,"room":"a"} {"day":5,"room":"b/c"} {"day":6,"room":"b:"}`
	for i, text := range []string{table, objects} {
		for j, c := range []struct{ flags, bucketType, keys, says string }{
			{"", "default", "a/3/4 a/5 b:/6", `room: "b/c" can't be told from the "/"`},
			{"", "rooms", "a::3/4 a::5 b/c::5", `room: "b:" can't be told from the "::"`},
			{"--key-separator=#", "default", "a#3/4 a#5 b/c#5 b:#6", `the keys have the form "room#day"`},
		} {
			bucket := fmt.Sprint("b", i, "-", j)
			_, _, errOut := s.run(importOf(t, bucket, text, "--key room --key day --bucket-type "+c.bucketType+" "+c.flags)...)
			mentions(t, errOut, c.says)
			if got := strings.Fields(s.ok("keys", bucket, "--sorted", "--bucket-type", c.bucketType)); strings.Join(got, " ") != c.keys {
				t.Errorf("%q of %q: the keys are %q", c, text, got)
			}
		}
		s.fails(exit.Failed, "repeat --key", importOf(t, "b", text, "--key room,day")...)
	}
	for _, flags := range []string{"--key a --key a", "--key a --key-separator /", "--key a --key b --key-separator=", "--quoting no"} {
		s.fails(exit.Usage, "--", importOf(t, "b", table, flags)...)
	}
}

// The count covers the rows that an earlier run has stored.
func TestImportCountsKeys(t *testing.T) {
	s := startReal(t)
	args := importOf(t, "b.csv", "id,v\na,1\nb,2\n a,3\n,4\n", "--key id --overwrite -o json")
	for range 2 {
		_, out, errOut := s.run(args...)
		mentions(t, errOut, "3 lines have only 2 different keys", "b.csv:4 repeats the key a")
		if got := parse(t, out); got["keys"] != 2.0 {
			t.Errorf("the outcome is %v", got)
		}
	}
}

func TestImportResumesOnlyTheSamePipe(t *testing.T) {
	s := startReal(t)
	args := []string{"import", "-", "--bucket", "b", "--key", "id", "--state", filepath.Join(t.TempDir(), "state")}
	s.in = strings.NewReader("id,v\n1,a\n,b\n3,c\n")
	s.fails(exit.Failed, "1 of 3 lines were not stored", args...)
	for _, other := range []string{"id,v\n3,c\n,b\n1,a\n4,d\n", "id,v\n1,a\n,b\n3,changed\n", "id,v\n1,a\n"} {
		s.in = strings.NewReader(other)
		s.fails(exit.Failed, "give --from-start", args...)
	}
	s.in = strings.NewReader("id,v\n1,a\n2,b\n3,c\n4,d\n")
	mentions(t, s.ok(args...), "2 stored, 0 failed, 2 lines done with before")
}

func TestAdviceAfterFailedRowsLeavesOneValue(t *testing.T) {
	s := startReal(t)
	args := strings.Fields("import - --bucket b --key id")
	s.in = strings.NewReader("id,zip\na,10115\n,01067\n")
	s.fails(exit.Failed, "type of a column, give --overwrite", args...)
	s.in = strings.NewReader("id,zip\na,10115\nb,01067\n")
	s.ok(append(args, "--overwrite")...)
	mentions(t, s.ok("get", "b", "a"), `"zip":"10115"`)
}

func TestFlagsGivenTwice(t *testing.T) {
	s := startReal(t)
	s.ok("put", "b", "k", "v")
	for typed, want := range map[string]string{"--prefix x --prefix k": "note: --prefix is given twice: the last one counts\n", "--prefix k --prefix k": ""} {
		if code, out, errOut := s.run(strings.Fields("keys b " + typed)...); code != exit.OK || out != "k\n" || errOut != want {
			t.Errorf("%s: exit code %d\n%s%s", typed, code, out, errOut)
		}
	}
	if _, _, errOut := s.run(strings.Fields("get b absent --timeout 1m --timeout 2m -o json")...); !json.Valid([]byte(errOut)) {
		t.Errorf("stderr is not one error in JSON: %s", errOut)
	}
	code, _, errOut := s.run(strings.Fields("put b other v --ttl 1h --ttl 2h --timeout 1m --timeout 2m --meta a=1 --meta b=2")...)
	if want := "note: --ttl is given twice: the last one counts\nnote: --timeout is given twice: the last one counts\n"; code != exit.OK || errOut != want {
		t.Errorf("exit code %d\n%s", code, errOut)
	}
}
