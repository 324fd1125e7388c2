// Package differential compares ringd with Redis itself. It has only tests.
//
// They draw commands from testdata/grammar.txt, spoil some of them, wrap others in MULTI or in scripts, send all to both
// servers, and compare the replies in RESP2 and RESP3. The scripts of testdata/scripts.lua go to both servers too.
// large_test.go repeats that with keys that grow and shrink across the sizes at which pages begin.
// concurrent_test.go sends transactions on several connections at once, so that they commit together.
// differences_test.go has every case in which the replies need not be equal.
//
// The tests use the redis-server of the PATH, which has to be 7.0 or 7.2. "make client-test RUN=differential" is a long run.
package differential
