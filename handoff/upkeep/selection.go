package upkeep

import (
	"fmt"

	"github.com/ringd/ringd/vnode"
)

// Selection decides which of a partition's stored objects a GiveBack sends.
type Selection struct {
	Of GiveBack
	// Damaged counts the objects that were left out because they are corrupt.
	Damaged int
	// Err is set if an object was left out because the disk did not return it, or because its bucket
	// type no longer exists. The action must then fail, so that the member keeps the data.
	Err error
}

// Wants reports whether f has to be sent to the owner.
func (s *Selection) Wants(f vnode.Found) bool {
	if vnode.IsCorrupt(f.Err) {
		s.Damaged++
		return false
	}
	if f.Err != nil {
		s.Err = f.Err
		return false
	}
	t, known := s.Of.Types[f.Item.Key.Type]
	if !known {
		s.Err = fmt.Errorf("there is no bucket type %q any more, so its keys can't be sent to their owners: unless it was deleted on purpose, create it again with the same n, data type, strictness and separator", f.Item.Key.Type)
		return false
	}
	return t.N > s.Of.Slot && (s.Of.UpToN == 0 || t.N <= s.Of.UpToN)
}
