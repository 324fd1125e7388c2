package sites_test

import (
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/net/http2"
)

// A connection has room for the large messages of a site that dials. The window of each stream stays
// small, because it bounds what any client can leave unread.
func TestWindowsOfADialledSite(t *testing.T) {
	t.Parallel()
	conn, err := net.Dial("tcp", startSite(t, "dialled", 1, 8).cluster.Addresses()[0])
	must(t, err)
	defer conn.Close()
	must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	must(t, errOf(io.WriteString(conn, http2.ClientPreface)))
	frames := http2.NewFramer(conn, conn)
	must(t, frames.WriteSettings())

	const initialWindow = 1<<16 - 1
	var ofStream, ofConnection uint32
	for ofConnection == 0 {
		frame, err := frames.ReadFrame()
		must(t, err)
		switch f := frame.(type) {
		case *http2.SettingsFrame:
			ofStream, _ = f.Value(http2.SettingInitialWindowSize)
		case *http2.WindowUpdateFrame:
			ofConnection = initialWindow + f.Increment
		}
	}
	if ofStream != 1<<20 || ofConnection != 16<<20 {
		t.Errorf("a stream has a window of %d bytes, and the connection of %d; want 1 and 16 MiB", ofStream, ofConnection)
	}
}
