package request

import (
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/replica"
)

// Admission decides which requests of clients are carried out, and when.
type Admission interface {
	// Admit admits or refuses the request r. It calls either r.Begin or r.Refuse exactly once,
	// immediately or later from another goroutine.
	Admit(t admission.Ticket, r Applicant)
	// Leave must be called when an admitted request ends.
	Leave(c admission.Class, t admission.Tenant)
}

// Applicant is a request that waits to be admitted. Its methods must not block.
type Applicant interface {
	// Begin starts the request. At its end, Admission.Leave has to be called.
	Begin()
	// Refuse fails the request with err, without executing it.
	Refuse(err *replica.Error)
}
