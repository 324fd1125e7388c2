package queues

import (
	"cmp"
	"os"
)

// queue is the name of the queue.
const queue = "jobs"

// A library describes a program in programs/, and how its library keeps jobs.
type library struct {
	name    string
	command []string
	// workers is how many processes run jobs.
	workers  int
	database int
	// backlog is the key of the jobs that wait, and taken has the other keys that name unfinished jobs.
	backlog string
	taken   []string
	// pop is the command that takes a job and leaves no copy. It is empty for a library with a backup list.
	pop string
	// claim is the key in which a worker notes a job after such a pop, if it does. From then on, the job is safe again.
	claim string
}

// withOneTag returns the library in a database whose keys all have one tag.
func (l library) withOneTag() library {
	l.name, l.database = l.name+"-16", 16
	return l
}

// libraries returns all libraries. Those that take longest to recover a job come first, so that the others run meanwhile.
func libraries() []library {
	python := cmp.Or(os.Getenv("PYTHON"), "/usr/bin/python3")
	asynq := library{
		name: "asynq", command: []string{"go", "run", "-exec", "setpriv --pdeathsig KILL", "./programs/asynq"}, workers: 1,
		backlog: "asynq:{jobs}:pending", taken: []string{"asynq:{jobs}:active", "asynq:{jobs}:retry"},
	}
	celery := library{
		name: "celery", command: []string{python, "-B", "programs/celery_jobs.py"}, workers: 4,
		backlog: "jobs", taken: []string{"unacked"}, pop: "BRPOP", claim: "unacked",
	}
	rq := library{
		name: "rq", command: []string{python, "-B", "programs/rq_jobs.py"}, workers: 4,
		backlog: "rq:queue:jobs", taken: []string{"rq:wip:jobs"}, pop: "BLPOP", claim: "rq:wip:jobs",
	}
	bullMQ := library{
		name: "bullmq", command: []string{"node", "programs/bullmq.js"}, workers: 1,
		backlog: "bull:jobs:wait", taken: []string{"bull:jobs:active", "bull:jobs:delayed"},
	}
	sidekiq := library{
		name: "sidekiq", command: []string{"ruby", "programs/sidekiq.rb"}, workers: 1,
		backlog: "queue:jobs", taken: []string{"retry"}, pop: "BRPOP",
	}
	return []library{asynq, celery, celery.withOneTag(), rq, rq.withOneTag(), bullMQ, bullMQ.withOneTag(), sidekiq}
}
