package command

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

func TestExportOfTable(t *testing.T) {
	s := startReal(t)
	const line = `{"key":"-1","value":{"=a":"@b","n":-2.50,"zip":"10115","list":[1,2],"s":"x;+y"}}` + "\n"
	const want = "$key,'=a,n,zip:text,list:json,s\n'-1,'@b,-2.50,10115,\"[1,2]\",\"x;'+y\"\n"
	s.ok(importOf(t, "b.jsonl", line, "")...)
	if got := s.ok("export", "--bucket", "b", "--format", "csv"); got != want {
		t.Errorf("stdout has\n%s", got)
	}
	file := filepath.Join(t.TempDir(), "b.CSV")
	if s.ok("export", "--bucket", "b", file); readFile(t, file) != "\ufeff"+want {
		t.Errorf("the file has\n%s", readFile(t, file))
	}
	if left, err := filepath.Glob(file + ".*"); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	s.ok("import", file, "--bucket", "c", "--key", "zip")
	s.holds("c", strings.Replace(line, "-1", "10115", 1))
	if s.ok("export", "--bucket", "b", file, "--format", "jsonl"); readFile(t, file) != line {
		t.Errorf("with --format jsonl, the file has\n%s", readFile(t, file))
	}
	if got := s.ok("export", "--bucket", "none", "--format", "tsv"); got != "$key\n" {
		t.Errorf("an empty bucket gives %q", got)
	}
	s.fails(exit.Usage, "give jsonl, csv or tsv", "export", "--bucket", "b", "--format", "xlsx")
}

// savedBySpreadsheet returns a table without quoted cells as Excel saves it: with at most 11 digits in a number.
func savedBySpreadsheet(table string) string {
	return regexp.MustCompile(`[^,\n]+`).ReplaceAllStringFunc(table, func(cell string) string {
		switch number, err := strconv.ParseFloat(cell, 64); {
		case err != nil:
			return cell
		case math.Abs(number) >= 1e11:
			return strconv.FormatFloat(number, 'E', 5, 64)
		default:
			return strconv.FormatFloat(number, 'f', -1, 64)
		}
	})
}

func TestExportSurvivesASpreadsheet(t *testing.T) {
	s := startReal(t)
	var want string
	for _, text := range []string{"1234567890123456789", "-123456789012", "12345678901", "007", "-01", "1.10", "1E+15", "12e3", "'007", "''5", "'-5"} {
		want += fmt.Sprintf(`{"key":%q,"value":{"text":%[1]q,"007":123456789012,"low":-1234567890123456789,"n":-2.5}}`+"\n", text)
	}
	s.ok(importOf(t, "b.jsonl", want, "")...)
	table := s.ok("export", "--bucket", "b", "--format", "csv")
	mentions(t, table, "\n12345678901,12345678901,'123456789012,'-1234567890123456789,-2.5\n")
	s.ok(importOf(t, "c.csv", savedBySpreadsheet(table), "")...)
	s.holds("c", want)
	s.ok(importOf(t, "edited.csv", strings.Replace(table, "$key", "$KEY ", 1), "")...)
	s.holds("edited", want)
	_, _, errOut := s.run(importOf(t, "summed.csv", "$key,n\na,1\nTotal,1\n", "")...)
	mentions(t, errOut, "line 3 looks like a row of totals")

	s.fails(exit.Failed, "a spreadsheet has rounded", importOf(t, "d.csv", "$key,v\n1.23456789012346E+018,a\n", "")...)
	for _, c := range [][2]string{{"$key", ""}, {"id", "--key id"}} {
		_, _, errOut = s.run(importOf(t, "rounded.csv", c[0]+",account\nann,1.53456789012346E+018\n", c[1])...)
		mentions(t, errOut, `if column "account" has ids, a spreadsheet has rounded them`)
	}
	s.ok(importOf(t, "d.csv", "id,decade\na,'90\n", "--key id")...)
	s.holds("d", `{"key":"a","value":{"id":"a","decade":"'90"}}`)
}

func TestExportGuardsTextsThatASpreadsheetRewrites(t *testing.T) {
	s := startReal(t)
	guarded := []string{".5", "5.", "1,000,000", "(12)", "-.5", "50%", "$5", "5 €", "12:30", "1:30 pm", "1/2", "1-2", "'$5"}
	var want string
	for _, text := range append(guarded, "2026-01-31", "5 apples") {
		want += fmt.Sprintf(`{"key":%q,"value":{"text":%[1]q}}`+"\n", text)
	}
	s.ok(importOf(t, "b.jsonl", want, "")...)
	table := s.ok("export", "--bucket", "b", "--format", "csv")
	for _, text := range guarded {
		mentions(t, strings.ReplaceAll(table, `"`, ""), fmt.Sprintf("\n'%s,'%[1]s\n", text))
	}
	mentions(t, table, "\n2026-01-31,2026-01-31\n", "\n5 apples,5 apples\n")
	s.ok(importOf(t, "c.csv", table, "")...)
	s.holds("c", want)
}

// awkwardLines returns lines whose keys, names and values have the characters that mean something in a table.
func awkwardLines(t *testing.T) string {
	random := rand.New(rand.NewPCG(1, 2))
	pieces := []string{"=", "+", "-", "@", "'", `"`, ",", ";", "\t", "\n", " ", "\ufeff", "1", "true", "{", "é", ":text", "$key"}
	text := func(end string) []byte {
		for range 1 + random.IntN(4) {
			end = pieces[random.IntN(len(pieces))] + end
		}
		quoted, err := json.Marshal(end)
		if err != nil {
			t.Fatal(err)
		}
		return quoted
	}
	var out strings.Builder
	for i := range 200 {
		fmt.Fprintf(&out, `{"key":%s,"value":{"text":%s,"mixed":%s,%s:%s}}`+"\n", text(fmt.Sprint("k", i)), text(""), text(""), text(""), text(""))
	}
	out.WriteString(`{"key":"wide","value":{"f":0`)
	for i := range 1000 {
		fmt.Fprintf(&out, `,"f%d":0`, i)
	}
	return out.String() + `}}
{"key":"ac","value":{"a":"","c":"x\r\ny","mixed":null}}
{"key":"bc","value":{"b":12345678901234567890,"c":"\ud800"}}
{"key":"ab","value":{"a":true,"b":1},"expiry":"2999-01-31T12:00:00.000Z"}
{"key":"$key","value":{}}
{"key":"twice","value":{"a":1,"a":2}}
{"key":"no type","value":"{\"a\":1}"}
{"key":" 17","value":"17"}
`
}

func TestTableRoundTrip(t *testing.T) {
	s := startReal(t)
	s.ok(importOf(t, "b.jsonl", sample+awkwardLines(t), "")...)
	want := s.ok("export", "--bucket", "b")
	formula := regexp.MustCompile(`(^|[;\t\n])[" ]*([=+@]|-\D).*`)
	for _, name := range []string{"commas.csv.gz", "tabs.tsv.gz"} {
		file := filepath.Join(t.TempDir(), name)
		_, _, errOut := s.run("export", "--bucket", "b", file)
		mentions(t, errOut, "1 keys have siblings")
		if found := formula.FindString(gunzip(t, file)); found != "" {
			t.Errorf("%s has a formula: %.40q", name, found)
		}
		s.ok("import", file, "--bucket", name)
		s.holds(name, want)
	}
}

func TestTableOfAllBuckets(t *testing.T) {
	from, to := startReal(t), startReal(t)
	from.ok("bucket-type", "create", "maps", "--data", "map")
	to.ok("bucket-type", "create", "maps", "--data", "map")
	const all = `{"bucket_type":"default","bucket":"1","key":"k","value":{"a":1}}
{"bucket_type":"maps","bucket":"b","key":"k","fields":["a","b"],"counter":-3}
{"bucket_type":"maps","bucket":"b","key":"k","fields":["e"],"element":"=1"}
{"bucket_type":"maps","bucket":"b","key":"k","fields":["f"],"flag":true}
{"bucket_type":"maps","bucket":"b","key":"k","fields":["r"],"register":"1.0"}`
	from.ok(importOf(t, "all.jsonl", all, "--all")...)
	to.in = strings.NewReader(from.ok("export", "--all", "--format", "csv"))
	to.ok("import", "-", "--all")
	if got := sortedLines(to.ok("export", "--all")); got != all {
		t.Errorf("the copy has\n%s", got)
	}
}
