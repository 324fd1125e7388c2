// Package admission decides which of the clients' requests a member begins at once, which have to wait for a
// moment, and which it refuses before any work was done for them. It is a step machine: the caller passes the
// time in, guards the [Gate] with a lock, and carries out its verdicts.
package admission
