package redisimport

import "time"

const (
	// widthMin is how many keys may always be stored at once, and the step by which the width grows.
	widthMin = 16
	// slowAfter is the time after which a request counts as slow.
	slowAfter = 250 * time.Millisecond
)

// A pace says how many keys one request stores. With a fixed number, each request to a busy cluster could run into its
// time limit, and the import would never advance.
type pace struct{ width, most int }

func newPace(most int) pace { return pace{min(widthMin, most), most} }

// note widens the next request after a quick one, and halves it after one that was slow or has failed.
func (p *pace) note(took time.Duration, err error) {
	if err == nil && took <= slowAfter {
		p.width += widthMin
	} else {
		p.width /= 2
	}
	p.width = min(max(p.width, widthMin), p.most)
}
