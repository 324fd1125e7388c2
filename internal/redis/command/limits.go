package command

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

const (
	// ErrPattern refuses a pattern that has spent its glob.Budget.
	ErrPattern   OwnRefusal = "ERR the pattern takes too long to match: use a shorter one"
	errReplySize OwnRefusal = "ERR the reply is too large: ask for less at a time"
)

// ErrTimeUp aborts an execution whose IsTimeUp has returned true.
var ErrTimeUp = errors.New("the time of the commands is up")

// TooLarge returns the refusal of a write that would make a key larger than its limit.
func TooLarge(bytesMax int) OwnRefusal {
	return OwnRefusal(fmt.Sprintf("ERR a key, or all keys with the same {tag} together, would have more than %d bytes (value_bytes_max)", bytesMax))
}

// redisBytesMax is the most that Redis allocates for a string, or for the table of LCS.
const redisBytesMax = 512 << 20

// tooLong returns the error of a command that needs too many bytes. It is ringd's own, unless Redis would refuse too.
func tooLong(text string, atRedisToo bool) error {
	if atRedisToo {
		return Refusal(text)
	}
	return OwnRefusal(text)
}

// stepsPerLook is how many elements a command handles between two looks at the time. So small commands never look.
const stepsPerLook = 4096

// goesOn reports whether the call may handle a further element. Each loop that changes or combines collections has to ask.
func (c *call) goesOn() bool {
	if c.steps++; c.steps%stepsPerLook == 0 && c.IsTimeUp != nil && c.IsTimeUp() {
		c.fail(ErrTimeUp)
	}
	return !c.failed()
}

// An elementLayout says where the arguments of a command have the elements that it adds to a collection.
type elementLayout struct {
	// width is the number of arguments for each element. Name is the place of the element's name among them.
	width, name int
	// overhead is the least that an element takes besides its name.
	overhead int
	// mayRepeat says that each argument is added, even if an earlier one has the same name.
	mayRepeat bool
}

var elementLayouts = map[string]elementLayout{
	"sadd":  {width: 1, overhead: 1},
	"hset":  {width: 2, overhead: 3},
	"hmset": {width: 2, overhead: 3},
	"zadd":  {width: 2, name: 1, overhead: 9},
	"lpush": {width: 1, overhead: 1, mayRepeat: true},
	"rpush": {width: 1, overhead: 1, mayRepeat: true},
}

// NeverFits reports whether the elements that a command adds have more than bytesMax by themselves. It needs no key, and far less
// time than to build the collection. It leaves commands with few elements to their execution.
func (r *Row) NeverFits(args []string, bytesMax int) bool {
	if len(args) < stepsPerLook {
		return false
	}
	layout, adds := elementLayouts[r.Name]
	if !adds {
		return false
	}
	elements, room := args[2:], cmp.Or(bytesMax, defaultBytesMax)
	for r.Name == "zadd" && len(elements) > 0 {
		if strings.EqualFold(elements[0], "xx") {
			return false // it adds nothing
		}
		if _, isScore := parseDouble(elements[0]); isScore {
			break
		}
		elements = elements[1:]
	}
	// The last element of a name is the one that stays.
	isCounted := map[string]bool{}
	for i := len(elements) - layout.width; i >= 0 && room >= 0 && len(elements)%layout.width == 0; i -= layout.width {
		if name := elements[i+layout.name]; !layout.mayRepeat {
			if isCounted[name] {
				continue
			}
			isCounted[name] = true
		}
		room -= layout.overhead
		for _, text := range elements[i+layout.name : i+layout.width] {
			room -= len(text)
		}
	}
	return room < 0
}
