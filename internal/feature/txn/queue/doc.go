// Package queue decides in which order the requests of one member use their keys, and which of them
// share that work. The locks of transactions have no queue, so if many requests polled for the same
// lock, some would never get it.
//
// A request gets its keys when all earlier requests for its keys have ended. Requests that can share
// their work, and wait only for each other, get them together, as a batch. So no request waits
// for a batch to fill. One request leads the batch: it does the work for all, and puts those that it
// could not answer back at the front of the queue.
//
// A batch takes no request once it has its keys. So all that its leader reads is at least as new
// as every request of the batch. Apart from that, safety does not depend on the queue.
//
// The package never blocks. Package turns drives it with goroutines, and the simulation with its events.
package queue
