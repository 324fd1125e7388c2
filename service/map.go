package service

import "github.com/ringd/ringd/internal/feature/entity"

// Map is the state of a [Merging] entity: counters, sets, registers and flags by name. It is stored
// as an object of the data type map. A handler sees its own changes immediately, and those made by
// a copy of the entity at another member within a second of their arrival.
//
// A call costs what its handler touches: of a map with 100 entries or more, each field or element is
// read when the handler first asks for it. If that read fails, the handler ends there as by
// [runtime.Goexit], its changes are discarded, and the call fails as unavailable.
type Map struct{ state entity.MapState }

// Counter returns the value of a counter.
func (m *Map) Counter(name string) int64 { return m.state.Counter(name) }

// Increment adds n to a counter. The increments of two copies of the entity add up. If you
// repeat a call after [client.ErrUnknown], the increment may count twice.
func (m *Map) Increment(name string, n int64) { m.state.Increment(name, n) }

// Set returns the elements of a set, in byte order. It reads all of them, so prefer [Map.Contains]
// and a counter for a large set.
func (m *Map) Set(name string) []string { return m.state.Set(name) }

// Contains reports whether a set has an element.
func (m *Map) Contains(name, element string) bool { return m.state.Contains(name, element) }

// Add adds an element to a set. If another copy of the entity removes the element concurrently, the element stays.
func (m *Map) Add(name, element string) { m.state.Add(name, element) }

// Remove removes an element from a set.
func (m *Map) Remove(name, element string) { m.state.Remove(name, element) }

// Register returns the value of a register.
func (m *Map) Register(name string) string { return m.state.Register(name) }

// Assign gives a register a value. If two copies of the entity assign values, the later one by the
// members' clocks wins.
func (m *Map) Assign(name, value string) { m.state.Assign(name, value) }

// Flag returns whether a flag is enabled.
func (m *Map) Flag(name string) bool { return m.state.Flag(name) }

// Enable enables or disables a flag. If two copies of the entity conflict, the bucket type decides
// which wins. By default, enabling wins.
func (m *Map) Enable(name string, on bool) { m.state.Enable(name, on) }
