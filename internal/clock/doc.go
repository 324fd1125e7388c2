// Package clock is where a member reads the time. [Now] is the time of the machine's clock, and measures what
// elapses. [Wall] is the time of day by which values expire. Members compare their clocks (see [Comparison]). A
// member whose clock differs from most others uses the time that most others show.
//
// The build tag clockshift is for tests of clocks that disagree. With it, the package adds an offset to the
// wall clock. It reads the offset each time from the file that the environment variable
// CLOCKSHIFT_OFFSET_FILE names: eight bytes, nanoseconds in the machine's byte order. As on a machine whose
// clock is set, elapsed time, timers and deadlines are not affected.
package clock
