// Package reports has the plain data in which the parts of a member describe their work to package
// admin, such as a running transfer or the progress of a repair. The parts import it instead of admin,
// so that they know nothing of the gRPC services.
package reports
