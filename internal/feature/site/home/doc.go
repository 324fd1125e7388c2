// Package home decides which site is the home of a shared bucket type: the only site that accepts
// its strict writes and exactly-once increments. It does no I/O. Its functions take the states
// reported by the sites and return this site's next replica.Sharing, which [Command] puts into the
// cluster state.
//
// The home role moves to another site in these steps:
//
//  1. An operator demotes the home ([Demote]). It refuses writes, and offers a handover.
//  2. An operator promotes another site. That site asks all linked sites for their roles, and
//     [Decide] makes a plan of the answers.
//  3. Once the site has the last writes, it asks the demoted home for the grant. [Answer] gives it to one site only.
//  4. The site begins a term ([Promote]).
//  5. The other sites learn of the term from the hellos of their connections ([Hear]). A site that
//     is still the home steps down.
//
// See ../DESIGN.md for the rationale.
package home
