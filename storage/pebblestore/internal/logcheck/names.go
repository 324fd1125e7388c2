package logcheck

import (
	"fmt"
	"strconv"
	"strings"
)

// fileKind describes the names of one kind of Pebble's files. All kinds take their numbers from one
// counter, so a file with a higher number is newer.
type fileKind struct{ prefix, suffix string }

var (
	manifestFiles = fileKind{prefix: "MANIFEST-"}
	optionsFiles  = fileKind{prefix: "OPTIONS-"}
	logFiles      = fileKind{suffix: ".log"}
	tableFiles    = fileKind{suffix: ".sst"}
	blobFiles     = fileKind{suffix: ".blob"}
)

func (k fileKind) name(number uint64) string {
	return fmt.Sprintf("%s%06d%s", k.prefix, number, k.suffix)
}

// number returns the number of the named file, or 0 if the file is of another kind.
func (k fileKind) number(name string) uint64 {
	digits := strings.TrimSuffix(strings.TrimPrefix(name, k.prefix), k.suffix)
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || k.name(number) != name {
		return 0
	}
	return number
}

// newest returns the highest number of the named files of this kind, or 0 if there is none.
func (k fileKind) newest(names []string) (number uint64) {
	for _, name := range names {
		number = max(number, k.number(name))
	}
	return number
}
