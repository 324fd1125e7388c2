package api

import (
	"github.com/ringd/ringd/internal/admission"
	"github.com/ringd/ringd/replica"
)

// Admission decides which requests of clients are carried out, and when.
type Admission interface {
	// Admit decides about r. It calls either r.Begin or r.Refuse exactly once, immediately or later from another
	// goroutine.
	Admit(c admission.Class, bucketType string, r Applicant)
	// Leave is called at the end of a request that was begun.
	Leave(c admission.Class)
}

// Applicant is a request that waits to be admitted. Its methods must not block.
type Applicant interface {
	// Begin starts the request. At its end, Admission.Leave has to be called.
	Begin()
	// Refuse answers the request with an error. Nothing was done for it.
	Refuse(err *replica.Error)
}

// waiter is an Applicant whose goroutine waits for the decision.
type waiter chan *replica.Error

// Begin implements Applicant.
func (c waiter) Begin() { c <- nil }

// Refuse implements Applicant.
func (c waiter) Refuse(err *replica.Error) { c <- err }

// enter blocks until the request is admitted or refused. If enter returns nil, the caller must call
// Admission.Leave when the request ends.
func (s *KV) enter(c admission.Class, bucketType string) error {
	wait := make(waiter, 1)
	s.admission.Admit(c, bucketType, wait)
	if err := <-wait; err != nil {
		return err
	}
	return nil
}

// admitted calls do once the request is admitted.
func admitted[T any](s *KV, c admission.Class, bucketType string, do func() (T, error)) (T, error) {
	if err := s.enter(c, bucketType); err != nil {
		var none T
		return none, err
	}
	defer s.admission.Leave(c)
	return do()
}

// admitListing refuses a listing if a read would be refused. The listing does not count as a request while it goes on,
// since it reads only one page at a time, when its client is ready for it.
func (s *KV) admitListing(bucketType string) error {
	err := s.enter(admission.Read, bucketType)
	if err == nil {
		s.admission.Leave(admission.Read)
	}
	return err
}
