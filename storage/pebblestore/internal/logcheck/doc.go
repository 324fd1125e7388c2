// Package logcheck finds out whether a store's MANIFEST and write-ahead logs still hold everything
// that was synced to them. Pebble takes most damage to these files for a torn write, and silently
// goes on without the rest of the file.
//
// A store writes its files through a [Recorder], and calls [Check] before it opens Pebble.
// DESIGN.md has the rules, and what they assume of Pebble.
package logcheck
