package quorum

// Workspace is memory that serves one op after another. The op of a plain read or write takes 2 KB, which is a third
// of all that the owners would allocate for a read. The zero value is ready for use.
//
// A workspace has one op at a time, and Clear has to come between two.
type Workspace struct {
	// Each is nil until it is needed, and zero while it is not in use.
	get   *clientsGet
	write *clientsWrite
	// These say which one is in use.
	isReading, isWriting bool
}

// Clear ends the use of the workspace's op. Neither that op nor its Effects may be used any more. Copies of the elements of
// Effects.Sends, and of the Result, stay valid.
func (ws *Workspace) Clear() {
	if ws.isReading {
		*ws.get = clientsGet{}
	}
	if ws.isWriting {
		*ws.write = clientsWrite{}
	}
	ws.isReading, ws.isWriting = false, false
}

// occupy marks the op at *place as in use, and returns it. It allocates the op if there is none yet.
func occupy[T any](place **T, isInUse *bool) *T {
	if *isInUse {
		panic("quorum: a workspace was not cleared")
	}
	if *isInUse = true; *place == nil {
		*place = new(T)
	}
	return *place
}
