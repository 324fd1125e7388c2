package grpc

import (
	"time"

	"github.com/ringd/ringd/internal/request"
)

// The limits of package request that the tests expect to meet through the services.
const (
	answerBytesMax = request.AnswerBytesMax
	writeBytesMax  = 256 << 20
	eachParallel   = 64
	idleMax        = 1024
	idleFor        = 5 * time.Second

	partBytes  = 1 << 20
	partWithin = 3 * time.Second
	inPartsMax = 2

	listPage      = 500
	cursorVersion = 1
	cursorHead    = 14
	scanTime      = time.Second

	fetchMax    = 1000
	fetchBytes  = 1 << 20
	fieldsMax   = 8
	clearAtOnce = 100
)
