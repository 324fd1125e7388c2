// Package sandbox runs Lua 5.1 with limits of time and memory, and with the libraries that Redis
// offers to scripts: the base functions, string, table, math, bit, struct, cjson and cmsgpack. A
// program reaches nothing outside, and leaves nothing behind for the next one.
//
// The parser and the virtual machine are those of gopher-lua. DESIGN.md in the folder above says
// why programs are rewritten before they are compiled, and why the libraries are not gopher-lua's.
package sandbox
