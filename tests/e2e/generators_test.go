package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// The generators of gRPC 1.51 for Ruby and PHP crash at a lone dollar sign in the comment of a service.
func TestGRPCGeneratorsTakeTheProtoFiles(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../../api/ringd/v1/*.proto")
	if err != nil || len(files) == 0 {
		t.Fatalf("the files are %q, %v", files, err)
	}
	for _, language := range []string{"ruby", "php"} {
		plugin, err := exec.LookPath("grpc_" + language + "_plugin")
		if err != nil {
			t.Skip("needs Debian's protobuf-compiler-grpc: ", err)
		}
		dir := t.TempDir()
		flags := []string{"-I../../api", "--" + language + "_out=" + dir, "--grpc_out=" + dir, "--plugin=protoc-gen-grpc=" + plugin}
		if out, err := exec.CommandContext(t.Context(), "protoc", append(flags, files...)...).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", language, err, out)
		}
	}
}
