// Package deploy tests the files with which ringd is deployed: the Kubernetes manifests, the compose file and the
// configuration in the packages. The tests start real members with the settings of each file.
//
// This is a module of its own, so that ringd does not depend on Kubernetes or on libraries for packaging.
package deploy
