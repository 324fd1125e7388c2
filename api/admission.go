package api

import (
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

// Admission decides which requests of clients are carried out, and when.
type Admission interface {
	// Admit admits or refuses the request r. It calls either r.Begin or r.Refuse exactly once,
	// immediately or later from another goroutine.
	Admit(c admission.Class, bucketType string, r Applicant)
	// Leave must be called when an admitted request ends.
	Leave(c admission.Class)
}

// Applicant is a request that waits to be admitted. Its methods must not block.
type Applicant interface {
	// Begin starts the request. At its end, Admission.Leave has to be called.
	Begin()
	// Refuse fails the request with err, without executing it.
	Refuse(err *replica.Error)
}

// admissionForCore adapts an Admission to request.Admission. Admission is not an alias of that
// type, because apidiff reports replacing a released type with an alias as a breaking change.
type admissionForCore struct{ Admission }

// Admit implements request.Admission.
func (a admissionForCore) Admit(t admission.Ticket, r request.Applicant) {
	a.Admission.Admit(t.Class, t.BucketType, r)
}

// Leave implements request.Admission.
func (a admissionForCore) Leave(c admission.Class, _ admission.Tenant) { a.Admission.Leave(c) }
