package crdt

import (
	"fmt"
	"slices"
	"strings"
)

// Kind identifies a type of CRDT, such as a counter or a set.
type Kind uint8

// The data types. None stands for plain values, whose siblings clients merge.
const (
	None Kind = iota
	Counter
	Set
	GrowSet // a set without removals
	Map
	Register // the newest value by hybrid logical clock
	Flag
	HyperLogLog // an estimate of how many different elements were added
)

var kindNames = [...]string{"value", "counter", "set", "gset", "map", "register", "flag", "hll"}

// String returns the kind's name.
func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// ParseKind returns the kind with the given name.
func ParseKind(name string) (Kind, error) {
	if i := slices.Index(kindNames[:], name); i >= 0 {
		return Kind(i), nil
	}
	return None, fmt.Errorf("%q is not a data type: use one of %s", name, strings.Join(kindNames[:], ", "))
}

// InMaps reports whether fields of a map may be of this kind.
func (k Kind) InMaps() bool {
	switch k {
	case Counter, Set, Map, Register, Flag:
		return true
	}
	return false
}
