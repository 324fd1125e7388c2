// Package rights tests who may do what: logins, grants and certificates, on every route to a member.
// It has only tests.
package rights
