package main

import (
	"github.com/spf13/cobra"

	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/process" // want "may import only itself"
)
