// Package topic passes published messages to subscribers, at this member and at others. It stores
// nothing, and tells subscribers where they may have missed messages. DESIGN.md follows a message,
// and says why no loss goes unreported.
//
// The caller checks grants, connects the links, and tells the [Hub] who the other members are.
package topic
