package wire

// The versions of the protocol that this release speaks. Version 4 is that of the first release. In version 5,
// large messages are sent in pieces, and a replica.Store may leave out values that the receiver has. Version 6 adds
// the messages of strict keys, change feeds and services. Version 7 adds direct connections, which need no gRPC.
// In version 8, a forwarded write says whether a client has resent it.
const (
	VersionMin = 4
	VersionMax = 8
)

// The first versions of the protocol that have certain messages.
const (
	OmitsValuesSince = 5 // objects may leave out values that the receiver has
	strictSince      = 6 // strict keys
	callsSince       = 6 // change feeds and services
	offersSince      = 7 // Accept.IsOffer; an older member would accept the state without its condition
	findNewSince     = 7
	dropSince        = 7
	rangesSince      = 7
	redisSince       = 7
	sitesSince       = 7
	revertSince      = 8
	awaitSince       = 7 // feeds that wait, confirm by digests, or follow a collection
)
