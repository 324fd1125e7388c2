// Package smoke has the one test of real processes that "make test" runs. It needs neither root nor another program.
package smoke
