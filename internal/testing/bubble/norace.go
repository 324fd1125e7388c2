//go:build !race

package bubble

const hasDetector = false
