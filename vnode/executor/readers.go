package executor

import "github.com/ringd/ringd/vnode"

// Each kind of fetch has a lane with readers of its own, so that no short read waits behind long ones: small is for records,
// and medium and large are for the values that are stored apart.

// mediumBytesMax is the size up to which a read mostly waits for the disk's latency. It takes many such reads at a time to keep
// a disk busy, so their lane has as many readers as that of records.
const mediumBytesMax = 256 << 10

// largeReaders is how many goroutines of an executor fetch larger values. Each read is long, and takes much memory.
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
		r.running.Go(func() { r.read(r.medium) })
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
	case f.ValueBytes > mediumBytesMax:
		r.large <- f
	case f.IsLarge:
		r.medium <- f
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
