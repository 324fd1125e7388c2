// Package records scans all records of a cluster in a fixed order, for backup and export, and
// stores records in a cluster, for restore and import. A record holds either the values of one key,
// or one entry of a data type, such as a set element.
package records
