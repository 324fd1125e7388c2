// Package queues tests five job queue libraries against servers that are killed during the run. Run
// it with "make client-test RUN=queues".
//
// Each library has a small program in programs/, with two roles:
//
//	PROGRAM produce URL QUEUE JOBS LANES
//	PROGRAM work URL QUEUE
//
// A producer enqueues job-0, job-1 and so on, retrying on errors, and prints each name once the
// library has acknowledged it. It runs LANES concurrent loops, each of which enqueues every
// LANES-th job. A worker prints the name of each job that it runs. Both reach the servers through a
// load balancer at URL.
//
// The producer fills the queue first, and one server is killed meanwhile. Then the workers empty
// it, and up to three more are killed. Each is started again before the next one dies. The run ends
// when the library's keys hold no job any more.
//
// With ringd, every acknowledged job must run. The one exception is a job whose pop was
// interrupted, in a library that keeps no list of jobs in progress. The load balancer records such
// pops, and the test tolerates one lost job for each. With Redis, lost jobs are reported but don't
// fail the test.
//
// Each run prints one line of results. The reported time runs from the first job until the backlog
// is empty, including the stalls after servers are killed. Jobs that the library recovers as
// abandoned may run a few seconds later. The suffix -16 on a library's name means that it uses
// database 16, in which all keys share one hash tag. The column "shared" counts the calls that ringd
// committed together with those of other connections.
//
// BullMQ also runs three cases of a fixed size, without kills: delayed jobs, large jobs, and the clean-up of old jobs.
package queues
