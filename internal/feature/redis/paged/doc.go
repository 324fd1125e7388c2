// Package paged implements immutable sequences and maps, of which only a small root needs to be in
// memory.
//
// A [Seq] is a tree of immutable, separately stored pages below an in-memory root. The root and
// each page hold a list of pieces. A piece is either one item, or a span: a reference to a range of
// items in a child page. Leaf pages hold only items. An update writes no page: it only splits spans
// and adds items in the root. When the root grows too large, [IntoStore] pushes these buffered
// changes down into new copies of the most affected children, which buffer them in the same way.
// One page write thus absorbs many changes, even scattered ones.
//
// A method that changes a sequence returns a new one, which shares most of its memory with the old
// one. Methods load pages as they need them, and block meanwhile. If that fails they panic, and the
// caller has to defer [Catch].
package paged
