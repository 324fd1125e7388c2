package reading

// ProblemKind says what is wrong with an entity of a service.
type ProblemKind int

// The kinds of problem, and their number.
const (
	TimersLate ProblemKind = iota
	HandlerStuck
	EntityFailing
	MessagesLate
	ProblemKinds
)

// String returns the name of the kind's alarm.
func (k ProblemKind) String() string {
	return [ProblemKinds]string{"timers_late", "handler_stuck", "entity_failing", "messages_late"}[k]
}

// ServiceProblems describes the entities of one service that have one kind of problem.
type ServiceProblems struct {
	Service string
	Kind    ProblemKind
	// Count is the number of such entities that the member tracks. Oldest has the first few of them.
	Count  int
	Oldest []EntityProblem
}

// EntityProblem is the problem of one entity.
type EntityProblem struct {
	// Key may hold any bytes. It is empty if no single entity has the problem.
	Key string
	// Cause contains no user data.
	Cause string
}
