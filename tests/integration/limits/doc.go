// Package limits tests quotas, rates, and the work that is charged to users.
// It has only tests.
package limits
