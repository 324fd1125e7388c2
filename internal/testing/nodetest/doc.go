// Package nodetest gives the tests of a member's parts an agreed state, without starting a member.
package nodetest
