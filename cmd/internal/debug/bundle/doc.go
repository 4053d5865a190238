// Package bundle makes one archive of what a bug report needs, without secrets.
//
// # What it is not
//
// It sends nothing anywhere, and takes no messages, topics' names aside.
//
// # Flow
//
// The parts are gathered one after the other: configuration.go, cluster.go, machine.go, logs.go. Each is text that goes
// through the redactor (redact.go) into the archive (archive.go). What cannot be had is said in the archive, too: a
// cluster that is broken is what bundles are for.
//
// # Invariants
//
//  1. Every byte of the archive has passed the redactor, names of files too.
//  2. No secret of the cluster file, its secret files, the token file or the environment is in the archive, in any
//     usual encoding.
package bundle
