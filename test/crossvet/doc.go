// Command crossvet type-checks packages and runs the analyzers of go vet on them, for the platform that GOOS and GOARCH
// name.
//
// Unlike go vet it can leave out the tests (-test=false), many of which compile only on Linux.
// scripts/cross.sh runs it.
package main
