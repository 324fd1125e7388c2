package entity

import (
	"slices"

	"github.com/ringd/ringd/client"
)

// MapState is the state of a Merging entity, with the changes of the running handler. Its methods
// are described at service.Map. The zero value is an empty map.
type MapState struct {
	value   client.MapValue
	changes []client.Change
	// large is nil if value holds the whole map. Otherwise the fields are read when they are needed.
	large *largeMap
}

// takeChanges returns the changes since its last call, which the caller has to store.
func (m *MapState) takeChanges() []client.Change {
	changes := m.changes
	m.changes = nil
	if m.large != nil {
		clear(m.large.increments)
	}
	return changes
}

// lock lets a handler's goroutines read a large map concurrently, although a read changes it.
func (m *MapState) lock() (unlock func()) {
	if m.large == nil {
		return func() {}
	}
	m.large.mu.Lock()
	return m.large.mu.Unlock
}

// has reports whether m.value holds a field's current value.
func (m *MapState) has(f mapField) bool { return m.large == nil || m.large.known[f] }

// setField enters a field's value into one of the maps in m.value.
func setField[V any](m *MapState, fields *map[string]V, f mapField, value V) {
	if *fields == nil {
		*fields = make(map[string]V)
	}
	(*fields)[f.name] = value
	if m.large != nil {
		m.large.known[f] = true
	}
}

// Counter returns the value of a counter.
func (m *MapState) Counter(name string) int64 {
	defer m.lock()()
	if f := (mapField{client.KindCounter, name}); !m.has(f) {
		stored := m.large.readField(f).Counters[name]
		setField(m, &m.value.Counters, f, stored+m.large.increments[name])
	}
	return m.value.Counters[name]
}

// Increment adds n to a counter.
func (m *MapState) Increment(name string, n int64) {
	m.changes = append(m.changes, client.In(name, client.Increment(n)))
	if f := (mapField{client.KindCounter, name}); m.has(f) {
		setField(m, &m.value.Counters, f, m.value.Counters[name]+n)
	} else {
		m.large.increments[name] += n
	}
}

// Set returns the elements of a set, in byte order.
func (m *MapState) Set(name string) []string {
	defer m.lock()()
	if f := (mapField{client.KindSet, name}); !m.has(f) {
		set := m.large.readField(f).Sets[name]
		for e, isIn := range m.large.elements {
			if e.set == name {
				set = withElement(set, e.element, isIn)
			}
		}
		setField(m, &m.value.Sets, f, set)
	}
	return slices.Clone(m.value.Sets[name])
}

// Contains reports whether a set has an element.
func (m *MapState) Contains(name, element string) bool {
	defer m.lock()()
	if !m.has(mapField{client.KindSet, name}) {
		return m.large.contains(setElement{name, element})
	}
	_, found := slices.BinarySearch(m.value.Sets[name], element)
	return found
}

// Add adds an element to a set.
func (m *MapState) Add(name, element string) {
	m.changes = append(m.changes, client.In(name, client.Add(element)))
	m.setElement(name, element, true)
}

// Remove removes an element from a set.
func (m *MapState) Remove(name, element string) {
	m.changes = append(m.changes, client.In(name, client.Remove(element)))
	m.setElement(name, element, false)
}

func (m *MapState) setElement(name, element string, isIn bool) {
	if f := (mapField{client.KindSet, name}); m.has(f) {
		setField(m, &m.value.Sets, f, withElement(m.value.Sets[name], element, isIn))
	} else {
		m.large.elements[setElement{name, element}] = isIn
	}
}

// withElement inserts an element into a sorted set, or deletes it if isIn is false.
func withElement(set []string, element string, isIn bool) []string {
	i, found := slices.BinarySearch(set, element)
	switch {
	case found == isIn:
		return set
	case isIn:
		return slices.Insert(set, i, element)
	}
	return slices.Delete(set, i, i+1)
}

// Register returns the value of a register.
func (m *MapState) Register(name string) string {
	defer m.lock()()
	if f := (mapField{client.KindRegister, name}); !m.has(f) {
		setField(m, &m.value.Registers, f, m.large.readField(f).Registers[name])
	}
	return string(m.value.Registers[name])
}

// Assign gives a register a value.
func (m *MapState) Assign(name, value string) {
	m.changes = append(m.changes, client.In(name, client.Assign([]byte(value))))
	setField(m, &m.value.Registers, mapField{client.KindRegister, name}, []byte(value))
}

// Flag returns whether a flag is enabled.
func (m *MapState) Flag(name string) bool {
	defer m.lock()()
	if f := (mapField{client.KindFlag, name}); !m.has(f) {
		setField(m, &m.value.Flags, f, m.large.readField(f).Flags[name])
	}
	return m.value.Flags[name]
}

// Enable enables or disables a flag.
func (m *MapState) Enable(name string, on bool) {
	m.changes = append(m.changes, client.In(name, client.Enable(on)))
	setField(m, &m.value.Flags, mapField{client.KindFlag, name}, on)
}
