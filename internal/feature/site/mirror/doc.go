// Package mirror keeps a read-only copy of a strict bucket type up to date. The site that it copies
// from is the *source*, which is usually the type's home (the site that accepts its writes).
//
// A member of the mirror's site runs [Copy] at one end of a [Line], and a member of the source runs
// [Serve] at the other. Either of them may have dialled. A write reaches the mirror this way:
//
//  1. The source names the key, because its feed lists it (follow.go) or a comparison finds that it
//     differs (compare.go).
//  2. The *copier* reads the mirror's key, and then asks for the state that the source has now (copy.go).
//  3. It makes sure that the source has lost nothing (history.go), and writes that state if the
//     mirror's key is unchanged.
//  4. Now and then it stores how far it has come, so that any member can go on (checkpoint.go).
//
// The caller is responsible for checking permissions, compression, detecting a dead connection, and
// reconnecting after an error. DESIGN.md explains why a mirror never returns to an older state.
package mirror
