// Package memberheader defines the gRPC metadata by which a client says which member a call is for.
//
// A proxy may send each call of one connection to another member, so the client can't tell that
// from the connection. Members of releases up to 0.7 ignore the metadata.
package memberheader

const (
	// Key names the metadata. Its value is Any, or the id of a member. All other members then refuse the call.
	Key = "ringd-member"
	// Any says that the client's calls reach different members.
	Any = "any"
)
