package workload

import "time"

// For one period in crowdEvery, all clients of a workload with transactions use the same member and the same
// keys. Their transactions then wait for each other there, and form batches.
const (
	crowdPeriod = 2 * time.Second
	crowdEvery  = 3
)

// crowd returns the number of the present crowd. It reports false between two crowds.
func (s *Session) crowd() (number int, isCrowded bool) {
	period := int(time.Since(s.Processes.Began) / crowdPeriod)
	return period / crowdEvery, period%crowdEvery == 1
}

// anyOrCrowded returns the member of the present crowd, or a random one if there is none. It also returns
// a random one at times, so that the member's failure does not stop all clients.
func (s *Session) anyOrCrowded() Member {
	number, isCrowded := s.crowd()
	if !isCrowded || s.Rand.IntN(8) == 0 {
		return s.any()
	}
	members := s.Members()
	return members[number%len(members)]
}
