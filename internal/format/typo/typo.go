// Package typo recognises mistyped names, so that a message can suggest the right one.
package typo

// Alike reports whether a and b differ by at most one typo: an inserted, deleted or replaced letter,
// or two adjacent letters swapped. They must have some letter in common.
func Alike(a, b string) bool {
	length := len(a)
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	isSwap := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	isOneEdit := len(a) <= 1 && len(b) <= 1 && len(a) < length
	return isOneEdit || isSwap
}
