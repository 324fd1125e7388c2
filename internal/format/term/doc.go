// Package term defines what a secondary index holds: which terms (indexed strings and numbers) are
// extracted from a value, how they sort, and which of them a query matches. It does no I/O.
//
// The results of [Values.Codes] are a stored format. Vnodes store them as index entries, and call Codes
// again to find the entries of a replaced value. To change the results, raise the version of the
// record in which a vnode lists its indexes. Vnodes then rebuild their indexes.
package term
