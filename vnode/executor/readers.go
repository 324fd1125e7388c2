package executor

import "github.com/ringd/ringd/vnode"

// largeReaders is how many goroutines of an executor fetch large values. They are a lane of their own, so that no small
// record waits behind large values. Two keep a disk busy, because each read is long.
const largeReaders = 2

// backgroundReaders is how many goroutines of an executor work for moves. One computes while the other waits for the disk.
// More would take the processor from clients.
const backgroundReaders = 2

// fetchedMax bounds the fetches that are done and wait for the executor, and so the memory that they hold.
const fetchedMax = 64

// startReaders starts the goroutines that run the machine's fetches.
func (r *runner) startReaders() {
	if r.config.Readers == 0 {
		return
	}
	for range r.config.Readers {
		r.running.Go(func() { r.read(r.small) })
	}
	for range largeReaders {
		r.running.Go(func() { r.read(r.large) })
	}
	for range backgroundReaders {
		r.running.Go(func() { r.read(r.background) })
	}
}

// fetch hands f to a reader. It does not block, because each lane has room for all fetches that the machine may begin.
func (r *runner) fetch(f *vnode.Fetch) {
	switch {
	case f.IsBackground:
		r.background <- f
	case f.IsLarge:
		r.large <- f
	default:
		r.small <- f
	}
}

// read runs the fetches of a lane until the lane is closed, or the runner is. The machine's last step needs no fetch.
func (r *runner) read(lane <-chan *vnode.Fetch) {
	for f := range lane {
		f.Run(r.engine)
		select {
		case r.fetched <- f:
		case <-r.closing:
			return
		}
	}
}
