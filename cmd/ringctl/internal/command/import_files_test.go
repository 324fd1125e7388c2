package command

import (
	"encoding/binary"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// asUTF16 is text as Windows PowerShell writes it to a file.
func asUTF16(text string) string {
	out := []byte("\xff\xfe")
	for _, unit := range utf16.Encode([]rune(text)) {
		out = binary.LittleEndian.AppendUint16(out, unit)
	}
	return string(out)
}

const (
	twoLines = "{\"key\":\"a\",\"value\":\"Zürich ]},{[ \\\"\\\\\"}\n{\"key\":\"b\",\"value\":{\"n\":[2]}}\n"
	twoInAll = `[{"key":"a","value":"Zürich ]},{[ \"\\"},{"key":"b","value":{"n":[2]}}]`
)

func TestImportOfOrdinaryFiles(t *testing.T) {
	s := startReal(t)
	dir := t.TempDir()
	pretty := strings.NewReplacer(`{"key"`, "{\n  \"key\"", `,"value"`, ",\r\n\t\"value\"", "}}\n", "}\n}\n", "\"}\n", "\"\n}\n").Replace(twoLines)
	for name, text := range map[string]string{
		"lines.jsonl":       twoLines,
		"windows.jsonl":     "\ufeff" + strings.ReplaceAll(twoLines, "\n", "\r\n"),
		"powershell.jsonl":  asUTF16(strings.ReplaceAll(twoLines, "\n", "\r\n")),
		"catenated.jsonl":   strings.ReplaceAll("\n"+twoLines, "\n{", "\n\ufeff{"),
		"nomark.jsonl":      asUTF16(twoLines)[2:],
		"utf16.jsonl.gz":    gzipped(t, asUTF16(twoLines)),
		"gzip.jsonl":        gzipped(t, twoLines),
		"upper.JSONL.GZ":    gzipped(t, twoLines),
		"unpacked.jsonl.gz": twoLines,
		"commas.jsonl":      strings.ReplaceAll(twoLines, "}\n", "},\n"),
		"oldmac.jsonl":      strings.ReplaceAll(twoLines, "\n", "\r"),
		"unbroken.jsonl":    strings.ReplaceAll(twoLines, "\n", ""),
		"array.json":        twoInAll,
		"perline.json":      strings.NewReplacer("[{", "[\n{", "},{\"key", "},\n{\"key", "}}]", "}}\n]\n").Replace(twoInAll),
		"utf16.json":        asUTF16("\r\n" + twoInAll),
		"pretty.json":       pretty,
		"prettyarray.json":  "[\n" + strings.ReplaceAll(pretty, "\n}\n{", "\n},\n{") + "]",
		"pages.json":        "[]\n" + strings.Replace(twoInAll, "},{\"key", "}]\n[{\"key", 1),
	} {
		t.Run(name, func(t *testing.T) {
			s.t = t
			bucket, _, _ := strings.Cut(name, ".")
			if out := s.ok("import", write(t, filepath.Join(dir, name), text)); !strings.Contains(out, "2 stored, 0 failed") {
				t.Errorf("%s", out)
			}
			if got := s.ok("export", "--bucket", bucket); sortedLines(got) != strings.TrimSpace(twoLines) {
				t.Errorf("it has\n%s", got)
			}
			s.in = strings.NewReader(text)
			if out := s.ok("import", "-", "--bucket", bucket); !strings.Contains(out, "2 stored, 0 failed") {
				t.Errorf("from stdin: %s", out)
			}
		})
	}
}

func TestImportRefusesFilesAsAWhole(t *testing.T) {
	s := startReal(t)
	dir := t.TempDir()
	many := strings.Repeat(strings.TrimSuffix(twoInAll[1:], "]")+",\n", 5000)
	whole := gzipped(t, many)
	for name, c := range map[string]struct{ text, says string }{
		"table.csv":      {"key,value\na,1\nb,2\n", "name the column of the keys with --key"},
		"excel.csv":      {"\ufeffkey;value\r\na;1\r\n", "is not JSON"},
		"header.csv":     {"key,value", "is not JSON"},
		"sheet.xlsx":     {"PK\x03\x04\x14\x00\x06\x00", "save the sheet as text"},
		"sheet.gz":       {gzipped(t, "PK\x03\x04\x14\x00"), "save the sheet as text"},
		"short.bz2":      {"BZh91AY&SY\x8a\x9f\x2c\x51\x00\x00\x0a\x48", "unpack it"},
		"utf32.csv":      {"\xff\xfe\x00\x00a\x00\x00\x00", "not text in UTF-8 or UTF-16"},
		"nogzip.jsonl":   {"\x1f\x8bx", "can't be read as gzip"},
		"page.html":      {"<html>\n<body>\n</body></html>\n", "is not JSON"},
		"cut.json":       {"[" + many, "cut.json:1: the object or array that begins here does not end (is the file cut off?)"},
		"cutobject.json": {"[" + many + "{\"key\":", "cutobject.json:5001: the object or array that begins here does not end"},
		"quote.json":     {"[" + many + "{\"key\":\"a,\n\"value\":1}]", `quote.json:5001: a string does not end on its line`},
		"cut.jsonl.gz":   {whole[:len(whole)-9], "is the file cut off?"},
		"bits.jsonl.gz":  {whole[:len(whole)-5] + "\xff" + whole[len(whole)-4:], "gzip: invalid checksum"},
		"half.jsonl":     {asUTF16(strings.ReplaceAll(twoLines, "\n", "\r\n")) + "\n", "middle of a character"},
	} {
		t.Run(name, func(t *testing.T) {
			s.t = t
			s.fails(exit.Failed, c.says, "import", write(t, filepath.Join(dir, name), c.text), "--bucket", "refused")
			if n := s.member.keys("refused"); n != 0 {
				t.Errorf("%d keys were stored", n)
			}
		})
	}
}

func TestImportOfWrongObjects(t *testing.T) {
	s := startReal(t)
	file := write(t, filepath.Join(t.TempDir(), "b.json"), `[
  {"key": "a", "value": nope},
  {"key": "good",
   "value": 1},
  {"id": 7},
  "text", 12, [3], {"key": "also good", "value": "`+strings.Repeat("v", 1000)+`"}]`)
	code, out, errOut := s.run("import", file)
	if code != exit.Failed || !strings.Contains(out, "7 lines into b: 2 stored, 5 failed") {
		t.Errorf("exit code %d\n%s", code, out)
	}
	for _, says := range []string{"b.json:2, object 1: not JSON", "b.json:5, object 3: key: is missing", "b.json:6, object 5: not a JSON object"} {
		if !strings.Contains(errOut, says) {
			t.Errorf("stderr doesn't say %q:\n%s", says, errOut)
		}
	}
}
