package command

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

const (
	peopleTable = "id,name,zip,price,active\n1,Zoë €,01067,1.50,true\n2,\"a \"\"b\"\"\nc\",10115,,false\n"
	peopleLines = `{"key":"1","value":{"id":1,"name":"Zoë €","zip":"01067","price":1.50,"active":true}}
{"key":"2","value":{"id":2,"name":"a \"b\"\nc","zip":"10115","active":false}}`
)

// importOf writes a file, and returns the command line that imports it.
func importOf(t *testing.T, name, text, flags string) []string {
	return append([]string{"import", write(t, filepath.Join(t.TempDir(), name), text)}, strings.Fields(flags)...)
}

// holds checks that the export of a bucket has these lines, in any order.
func (s *session) holds(bucket, want string) {
	s.t.Helper()
	if got := sortedLines(s.ok("export", "--bucket", bucket)); got != sortedLines(want) {
		s.t.Errorf("bucket %s has\n%s\nwant\n%s", bucket, got, sortedLines(want))
	}
}

// mentions checks that text has all parts.
func mentions(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in\n%s", part, text)
		}
	}
}

func TestImportOfOrdinaryTables(t *testing.T) {
	s := startReal(t)
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(peopleTable) }
	for name, c := range map[string]struct{ text, flags string }{
		"clean":      {text: peopleTable},
		"excel":      {text: "\ufeff" + with("\nc", "\nc", "\n", "\r\n", "true", "TRUE")},
		"semicolons": {text: "sep=;\n" + with(",", ";")},
		"german":     {text: with(",", ";", ".", ",")},
		"unicode":    {text: asUTF16(with(",", "\t"))},
		"mac":        {text: with("\nc", "\nc", "\n", "\r")},
		"gzip":       {text: gzipped(t, peopleTable)},
		"blanks":     {text: with(",", ", ", "id", " id\u00a0", "true", "true ")},
		"empty rows": {text: with("e\n", "e,,\n\n,,,,\n \n")},
		"title":      {text: "[People] by \"id\nMay, 2030,,,\n" + peopleTable},
		"joined":     {text: with("true\n", "true\n\ufeffid,name,zip,price,active\n")},
		"case":       {with("id,name", "ID,Name"), "--column name"},
		"windows":    {with("ë", "\xeb", "€", "\x80"), "--encoding windows-1252"},
		"utf8":       {peopleTable, "--encoding windows-1252"},
		"tildes":     {with(",", "~"), "--delimiter ~"},
		"json":       {text: strings.NewReplacer(`{"key":"1","value":`, "[", `{"key":"2","value":`, ", ", "}}", " }").Replace(peopleLines) + "]"},
	} {
		t.Run(name, func(t *testing.T) {
			s.t = t
			args := importOf(t, name+".txt", c.text, "--key id "+c.flags)
			s.ok(args...)
			s.in, args[1] = strings.NewReader(c.text), "-"
			mentions(t, s.ok(append(args, "--bucket", name)...), "2 stored, 0 failed")
			s.holds(name, peopleLines)
		})
	}
}

func TestQuotedCellsKeepTheirBytes(t *testing.T) {
	s := startReal(t)
	cells := []string{"Main St 1\r\nFloor 2", "a\rb\nc\r\n\r\nd\r\r\n", "\n", " a\t", "'=a", "a\n'-b", "a\n\ufeffb"}
	for i, ending := range []string{"\n", "\r\n", "\r"} {
		text, want := `id,a,"n`+ending+`m",b`+ending, ""
		for id, cell := range cells {
			text += fmt.Sprintf(`%d,"%s"," 7 ", "%[2]s"%s%[3]s`, id, cell, ending)
			quoted, err := json.Marshal(cell)
			must(err)
			want += fmt.Sprintf(`{"key":"%d","value":{"id":%[1]d,"a":%s,"n\nm":7,"b":%[2]s}}`+"\n", id, quoted)
		}
		bucket := fmt.Sprint("b", i)
		s.ok(importOf(t, bucket, text, "--key id")...)
		s.holds(bucket, want)
	}
}

func TestTypesOfTableColumns(t *testing.T) {
	s := startReal(t)
	for i, c := range []struct{ cell, below, flags, want, note string }{
		{"-1e3", "0", "", `-1e3`, "id:text, v:number"},
		{"1", "n/a", "", `"1"`, `column "v" is stored as text, because line 3 has "n/a"`},
		{"1", "1234567890123456", "", `"1"`, "line 3"},
		{"+49", "1", "", `"+49"`, "line 2"},
		{"1,5", "2.5", "", `"1,5"`, "line 3"},
		{"1,234", "2,5", "", `1.234`, ""},
		{"1.234", "1.234,5", "--decimal comma", `1234`, ""},
		{"1,234.50", "1", "--decimal point", `1234.50`, ""},
		{"1", "2", "--column v:text", `"1"`, ""},
		{"-007", "+1", "--column v:number", `-7`, ""},
		{"[1, null]", "a", "--column v:json", `[1,null]`, ""},
		{`5" disk`, "b", "", `"5\" disk"`, ""},
		{"'t Hooft", "b", "", `"'t Hooft"`, ""},
	} {
		bucket := fmt.Sprint("b", i)
		code, _, errOut := s.run(importOf(t, bucket, "id;v\n007;"+c.cell+"\n8;"+c.below, "--key id "+c.flags)...)
		if got := s.ok("get", bucket, "007"); code != exit.OK || got != `{"id":"007","v":`+c.want+"}" || !strings.Contains(errOut, c.note) {
			t.Errorf("%+v: exit code %d, stored %s\n%s", c, code, got, errOut)
		}
	}
}

func TestImportRefusesTablesAsAWhole(t *testing.T) {
	s := startReal(t)
	const good = "id,v\n1,a\n"
	packed := gzipped(t, good)
	for _, c := range []struct{ text, flags, says string }{
		{"People\nnr;v\n1;a\n", "", `line 2 has ["nr" "v"]`},
		{"code,name\nid,Indonesia\nit,Italy\n", "", `stdin:2: this row has "id"`},
		{"id,v, v\n1,a,b\n", "", `stdin:1: columns 2 and 3 are both named "v"`},
		{"Id,ID\n1,2\n", "", `may mean the column "Id" or "ID"`},
		{good, "--column v:int", `no column "v:int"`},
		{good + "2,\"b\n3,c\n", "", "stdin:3: a quote in this row is not closed"},
		{good + "2\",\"b\n3,c\n", "", "stdin:3: a quote in this row is not closed"},
		{good + "2,Zo\xeb\n", "", "stdin:3: the text is not UTF-8"},
		{good + "2,\x81\n", "--encoding shift_jis", "stdin:3: the text is not in the encoding"},
		{"id;v\n1;5\n2;1.234\n", "", `stdin:3: "1.234" in column "v" may have decimals or thousands`},
		{good + strings.Repeat(",", 16384), "", "stdin:3: the row has more than 16384 cells"},
		{good + `2,"` + strings.Repeat(strings.Repeat("v", 1023)+"\n", 33<<10), "", "stdin:3: the row is longer than 33554432 bytes"},
		{packed[:len(packed)-4], "", "is the file cut off?"},
		{`{"id":1}`, "--decimal comma", "are for tables"},
	} {
		s.in = strings.NewReader(c.text)
		s.fails(exit.Failed, c.says, strings.Fields("import - --bucket b --key id "+c.flags)...)
	}
	s.fails(exit.Failed, "is a directory", "import", t.TempDir(), "--key", "id")
	for _, flag := range []string{"--key", "--delimiter", "--decimal", "--encoding"} {
		s.fails(exit.Usage, flag, "import", "b.csv", flag, "  ")
	}
	s.holds("b", "")
}

func TestImportOfWrongTableRows(t *testing.T) {
	s := startReal(t)
	text := "id,,n:number\n1,,1\n\n,,2\n3\n4,,4,4\n5,x,5\n6,,six\n1.23457E+11,,7\n1,,8\n"
	code, out, errOut := s.run(importOf(t, "b.csv", text, "--key id")...)
	mentions(t, out+errOut, "2 stored, 6 failed", `b.csv:4: column "id" is empty`, "b.csv:5: the row has 1 cells", "b.csv:6: the row has 4 cells",
		`b.csv:7: column 2 has "x"`, `b.csv:8: column "n": "six" is not a number`, "b.csv:9: 1.23457E+11 looks like", "1 lines stand beside other values")
	if n := len(s.member.siblings("b", "1")); code != exit.Failed || n != 2 {
		t.Errorf("exit code %d, and %d siblings", code, n)
	}
}

func TestImportOfJSONRows(t *testing.T) {
	s := startReal(t)
	text := `// a comment
{"u": {"id": 12345678901234567890}, "key": 1.50}
{"u.id":"flat"}
{"u":{"ID":1}}
{"u":{"id":null}}
{"u":{"id":1.0}}`
	_, _, errOut := s.run(importOf(t, "b.json", text, "--key u.id")...)
	mentions(t, errOut, `b.json:4: u.id: is missing: the fields are ["ID"]`, "b.json:5: u.id: is null", "b.json:6: u.id: 1.0 is not written as a whole number")
	s.holds("b", `{"key":"12345678901234567890","value":{"u":{"id":12345678901234567890},"key":1.50}}
{"key":"flat","value":{"u.id":"flat"}}`)
}

func TestImportOfTableResumes(t *testing.T) {
	s := startReal(t)
	args := importOf(t, "b.csv", peopleTable, "--key id")
	failOnce := func() {
		s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
			if string(r.GetPut().GetKey().GetKey()) == "2" {
				return fakecluster.Refuse(codes.InvalidArgument, "refused")
			}
			return nil
		})
		s.fails(exit.Failed, "b.csv:3: key 2", args...)
		s.member.setHook(nil)
	}
	failOnce()
	mentions(t, s.ok(args...), "1 stored, 0 failed, 1 lines done with before")
	s.holds("b", peopleLines) // the row that was skipped still makes zip a text

	failOnce()
	mentions(t, s.ok("import", args[1], "--key", "zip"), "2 stored, 0 failed;")

	// The earlier run was killed after its last row, before it could remove its journal.
	failOnce()
	journal := args[1] + journalSuffix
	write(t, journal, strings.Replace(readFile(t, journal), `,"failed":[2]`, "", 1))
	mentions(t, s.ok(args...), "0 stored, 0 failed, 2 lines done with before")
}

func TestImportOfNothingFails(t *testing.T) {
	s := startReal(t)
	for _, args := range [][]string{
		importOf(t, "b.jsonl", "", ""),
		importOf(t, "b.jsonl", "\n\n", ""),
		importOf(t, "b.jsonl", `{"key":"k","value":1,"expiry":"2001-01-31T12:00:00Z"}`, ""),
		importOf(t, "b.json", "[]", "--key id"),
		importOf(t, "b.csv", "", "--key id --decimal point"),
		importOf(t, "b.csv", "id,v\n,\n", "--key id"),
		{"import", t.TempDir()},
	} {
		s.fails(exit.Failed, "nothing was stored", args...)
		s.ok(append(args, "--allow-empty")...)
	}
}
