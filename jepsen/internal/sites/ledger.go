package sites

import (
	"fmt"
	"slices"
	"time"
)

// writeRecord is a read of a key, followed by a put or a delete with the read's context.
type writeRecord struct {
	site *site
	key  string
	// replaces has the values that the read has found.
	replaces []string
	// value is unique in the run, or empty for a delete.
	value string
	// began is before the read, and ended after the write.
	began, ended time.Duration
	// If the write is neither acknowledged nor refused, it may have been applied or not.
	isAcknowledged, isRefused bool
}

// isBinding reports whether the write must take effect at all sites. The last writes of a wiped
// site may be lost.
func (w writeRecord) isBinding() bool { return w.isAcknowledged && !w.site.isWiped.Load() }

// writeLedger has all writes of a run.
type writeLedger []writeRecord

// judge returns the anomalies, given what a site holds at the end.
func (l writeLedger) judge(final bucketContents) (anomalies []string) {
	report := func(format string, args ...any) { anomalies = append(anomalies, fmt.Sprintf(format, args...)) }
	keys, replacers := make(map[string]string), make(map[string][]writeRecord) // by value
	for _, w := range l {
		if w.isRefused {
			continue
		}
		keys[w.value] = w.key
		for _, value := range w.replaces {
			replacers[value] = append(replacers[value], w)
		}
	}
	for _, w := range l {
		if w.isBinding() && w.value != "" && replacers[w.value] == nil && !slices.Contains(final[w.key], w.value) {
			report("lost: %s of key %s, which %s acknowledged at %v", w.value, w.key, w.site.Name, w.ended)
		}
		for _, value := range w.replaces {
			if w.isBinding() && slices.Contains(final[w.key], value) {
				report("back: %s of key %s, which %s removed at %v", value, w.key, w.site.Name, w.ended)
			}
			// A later write may remove a revived value again, and the final contents would then hide it.
			for _, earlier := range replacers[value] {
				if earlier.isAcknowledged && earlier.site == w.site && earlier.ended < w.began {
					report("back: %s of key %s, which %s removed at %v, and read at %v",
						value, w.key, w.site.Name, earlier.ended, w.began)
				}
			}
		}
	}
	for key, values := range final {
		for _, value := range values {
			if keys[value] != key {
				report("never written: %s of key %s", value, key)
			}
		}
	}
	return anomalies
}

// count returns how many writes were acknowledged, how many of those were deletes, and how many
// replaced several siblings.
func (l writeLedger) count() (acknowledged, deletes, merges int) {
	for _, w := range l {
		if !w.isAcknowledged {
			continue
		}
		acknowledged++
		if w.value == "" {
			deletes++
		}
		if len(w.replaces) > 1 {
			merges++
		}
	}
	return acknowledged, deletes, merges
}
