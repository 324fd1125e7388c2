// Package event defines the events that a member's components report to an operator, and
// distributes them.
//
// This package declares every [Kind] of event. A component reports an event by passing its logger
// to [Kind.Report]. With an ordinary logger, the event is just a line of the log. A member gives
// its components the logger of a [Bus] instead. The bus counts the event for metrics and alarms,
// keeps it for the event stream, and writes it to the log in a separate goroutine. So reporting
// never waits, even if nobody reads the log.
//
// The event stream has the names of keys, and the log only their hashes. So that the bus finds a name,
// put it into a field called "key", or one that ends in "_key". In a text, such as that of an error,
// write it as `key %q`.
//
// Lines at the debug level are not events. They go to the log directly.
package event
