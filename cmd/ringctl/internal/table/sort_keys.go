package table

import "github.com/ringd/ringd/cmd/ringctl/internal/lines"

// The values of --sort-keys.
const (
	SortKeysOrdered = "ordered"
	SortKeysPlain   = "plain"
)

// KeyForm returns how the keys of rows in the dialect d are formed. Unless --sort-keys says otherwise,
// numbers keep their order if the rows are from a store that sorts by them: DynamoDB or Cassandra.
func (o Options) KeyForm(d lines.Dialect) lines.KeyForm {
	hasSortKeys := d == lines.DynamoDB || o.escapeLayers() > 0
	isOrdered := o.SortKeys == SortKeysOrdered || (o.SortKeys == "" && hasSortKeys)
	return lines.KeyForm{Fields: o.Keys, Separator: o.KeySeparator, IsOrdered: isOrdered && len(o.Keys) > 1}
}

// isOrderedNumber reports whether part n of the keys is written as by lines.OrderedNumber.
func (t *Table) isOrderedNumber(n int) bool {
	return n > 0 && t.columns[t.keys[n]].kind == kindNumber && t.options.KeyForm("").IsOrdered
}

// checkSortKey returns an error if the order of the keys depends on whether column c, a part of the key
// other than the first, has numbers or texts, and its cells leave that open.
func (t *Table) checkSortKey(c *column) error {
	var doubt exampleCell
	switch {
	case c.chosen:
	case c.kind == kindNumber:
		doubt = c.stats.respelled // as numbers, 1.1 and 1.10 would be one key
	case c.stats.mostlyNumbers():
		doubt = c.stats.other
	}
	switch isOrdered := t.options.KeyForm("").IsOrdered; {
	case isOrdered && doubt.found():
		return errorAt(doubt.line, "column %[1]q may sort as numbers or as texts, because of %[2]s: give --column %[1]s:number or --column %[1]s:text",
			c.name, doubt.quoted)
	case !isOrdered && t.options.SortKeys == "" && c.kind == kindNumber:
		t.notef("in the keys, column %q sorts as text, with 10 before 9: --sort-keys ordered keeps the order of numbers", c.name)
	}
	return nil
}
