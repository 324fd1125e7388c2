package peer

import (
	"errors"
	"fmt"

	"github.com/ringd/ringd/replica"
)

// Limits of messages between members.
const (
	slotMax  = 255
	classMax = 255
	// partsMax bounds the keys, objects, leaves or ranges of one message. The largest messages of a move have
	// about 9,000 objects.
	partsMax = 1 << 14
)

// leavesMax is the number of leaves if a ring has one partition.
var leavesMax = replica.Leaves(1)

// check returns an error if a message of a comparison or a move breaks a limit or an invariant. Vectors and
// objects are checked elsewhere. Both the sender and the receiver call it.
func check(m replica.Message) error {
	switch m := m.(type) {
	case replica.StatusAnswer:
		return checkRoots(m.Roots)
	case replica.Sums:
		return first(checkClass(m.Class), checkRanges(m.Ranges))
	case replica.Entries:
		if m.Started && len(m.Leaves) == 0 {
			return errors.New("a cursor without the leaf that it is in")
		}
		return first(checkClass(m.Class), checkLimit(m.Limit), checkLeaves(m.Leaves))
	case replica.EntriesAnswer:
		return checkEntries(m.Entries)
	case replica.Heads:
		return checkParts(len(m.Keys))
	case replica.HeadsAnswer:
		return checkHeads(m.Heads)
	case replica.ScanHeads:
		return first(checkClass(m.Class), checkLimit(m.Limit))
	case replica.ScanHeadsAnswer:
		return first(checkPairs(len(m.Keys), len(m.Heads)), checkHeads(m.Heads))
	case replica.Fetch:
		return checkParts(len(m.Keys))
	case replica.FetchAnswer:
		return checkParts(len(m.Objects))
	case replica.Transfer:
		if m.Move != 0 && len(m.Items) == 0 {
			return errors.New("a cursor of a move without the item that it is at")
		}
		return checkItems(m.Items)
	case replica.TransferAnswer:
		return checkLimit(m.Changed)
	case replica.AddSeen:
		if m.From.IsZero() {
			return errors.New("an AddSeen without the member that it comes from")
		}
	case replica.BeginMove:
		return checkMove(m.Move)
	case replica.CompleteMove:
		return checkMove(m.Move)
	}
	return nil
}

func first(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func checkClass(class int) error {
	if class < 0 || class > classMax {
		return fmt.Errorf("class %d", class)
	}
	return nil
}

// checkLimit checks a number that is sent with 32 bits.
func checkLimit(n int) error {
	if n < 0 || int64(n) > maxUint32 {
		return fmt.Errorf("a count of %d", n)
	}
	return nil
}

func checkMove(number uint64) error {
	if number == 0 {
		return errors.New("a move without number")
	}
	return nil
}

func checkParts(n int) error {
	if n > partsMax {
		return fmt.Errorf("%d parts, and the most is %d", n, partsMax)
	}
	return nil
}

func checkPairs(a, b int) error {
	if a != b {
		return fmt.Errorf("two lists that belong together have %d and %d elements", a, b)
	}
	return checkParts(a)
}

func checkRoots(roots []replica.Root) error {
	var known [classMax + 1]bool
	for _, r := range roots {
		if err := checkClass(r.Class); err != nil {
			return err
		}
		if known[r.Class] {
			return fmt.Errorf("two roots of class %d", r.Class)
		}
		known[r.Class] = true
	}
	return nil
}

func checkRanges(ranges []replica.LeafRange) error {
	for _, r := range ranges {
		if r.From >= r.To || r.To > leavesMax {
			return fmt.Errorf("leaves from %d up to %d", r.From, r.To)
		}
	}
	return checkParts(len(ranges))
}

func checkLeaves(leaves []uint32) error {
	for _, leaf := range leaves {
		if leaf >= leavesMax {
			return fmt.Errorf("leaf %d", leaf)
		}
	}
	return checkParts(len(leaves))
}

func checkEntries(entries []replica.Entry) error {
	for i := range entries {
		if entries[i].Leaf >= leavesMax {
			return fmt.Errorf("leaf %d", entries[i].Leaf)
		}
	}
	return checkParts(len(entries))
}

func checkHeads(heads []replica.Head) error {
	for i := range heads {
		if heads[i].Bad && !isNone(&heads[i].Object) {
			return fmt.Errorf("head %d is marked as corrupt, but has an object", i)
		}
	}
	return checkParts(len(heads))
}

func checkItems(items []replica.Item) error {
	for i := range items {
		if len(items[i].Object) == 0 {
			return fmt.Errorf("item %d has no object", i)
		}
	}
	return checkParts(len(items))
}
