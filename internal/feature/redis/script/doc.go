// Package script runs the Lua scripts of EVAL. It provides the "redis" Lua library, and converts
// between Lua values and replies as Redis does.
//
// A script's changes reach the keyspace at its end, in one step. As in Redis, a script that raises
// an error keeps the changes that it made before. A script that hits a limit changes nothing and
// publishes nothing.
package script
