package grpc

import (
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/request"
)

// admitAll is a request.Admission that has every request begin at once.
type admitAll struct{}

func (admitAll) Admit(_ admission.Ticket, r request.Applicant) { r.Begin() }

func (admitAll) Leave(admission.Class, admission.Tenant) {}
