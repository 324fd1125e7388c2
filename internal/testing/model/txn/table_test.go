package txn

// An id numbers the entries of a table from 1. States consist of ids, so they are small and comparable.
type id = int32

// A table has one entry for each distinct key.
type table[K comparable, V any] struct {
	ids     map[K]id
	entries []V
}

// idOf returns the id for k. If k is new, its entry is what create returns.
func (t *table[K, V]) idOf(k K, create func() V) id {
	if i, ok := t.ids[k]; ok {
		return i
	}
	if t.ids == nil {
		t.ids = make(map[K]id)
	}
	entry := create()
	t.entries = append(t.entries, entry)
	t.ids[k] = id(len(t.entries))
	return t.ids[k]
}

func (t *table[K, V]) add(k K, entry V) id { return t.idOf(k, func() V { return entry }) }

func (t *table[K, V]) at(i id) V { return t.entries[i-1] }

// cached returns the entry for k, and creates it if necessary.
func (t *table[K, V]) cached(k K, create func() V) V { return t.at(t.idOf(k, create)) }
