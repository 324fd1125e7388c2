package yield

import (
	"os"
	"runtime"
	"testing"
)

// On one processor, a goroutine that waits for input runs within a few yields. With runtime.Gosched, it takes thousands.
func TestHandOverPollsTheNetwork(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	read := make(chan error, 1)
	go func() {
		_, err := r.Read(make([]byte, 1))
		read <- err
	}()
	handOver() // lets the reader begin to wait
	_ = w.Close()
	for yields := 0; len(read) == 0; yields++ {
		if yields == 500 {
			t.Fatal("the reader has not run")
		}
		handOver()
	}
}
