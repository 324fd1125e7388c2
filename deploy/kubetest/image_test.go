//go:build box

package kubetest

import (
	"path"
	"runtime"
	"testing"

	"github.com/ringd/ringd/deploy/box"
	"github.com/ringd/ringd/internal/testing/process"
)

const (
	image        = "localhost/ringd" // of the working tree
	architecture = runtime.GOARCH
)

// addImage builds the programs of a source tree, and gives the node an image of them, made by that tree's Dockerfile.
func (n *node) addImage(t *testing.T, name, source string) {
	bin := t.TempDir()
	must(t, process.Build(t.Context(), source, bin, "-buildvcs=false", "./cmd/ringd", "./cmd/ringctl"))

	dir := imageContext(name)
	files := path.Join(dir, architecture)
	n.Copy(t, bin, files+"/bin")
	n.Copy(t, source+"/deploy/Dockerfile", dir+"/Dockerfile")
	n.Run(t, "mkdir", files+"/etc", files+"/licenses", dir+"/empty")
	n.buildImage(t, name, dir+"/Dockerfile", dir)
}

// imageContext returns the directory in the box from which addImage builds an image.
func imageContext(name string) string { return path.Join(box.Disk, "images", path.Base(name)) }

// buildImage builds an image in the box, and hands it to containerd. The box has no registry.
func (n *node) buildImage(t *testing.T, name, dockerfile, context string) {
	const archive = box.Disk + "/image.tar"
	n.Run(t, "buildah", "--storage-driver=vfs", "--root="+box.Disk+"/buildah", "build", "--isolation=chroot", "--pull-never",
		"--build-arg=TARGETARCH="+architecture, "--file="+dockerfile, "--tag=docker-archive:"+archive+":"+name+":latest", context)
	n.await(t, "ctr", "--namespace=k8s.io", "images", "import", archive)
	n.Run(t, "rm", archive)
}
