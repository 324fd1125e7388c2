// Package site runs a member's part of the links between its cluster and other clusters, the sites.
package site
