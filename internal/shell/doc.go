// Package shell quotes the names and paths in the commands that messages suggest.
//
// # What it is not
//
// It runs nothing, and parses no command line.
//
// # Invariants
//
//  1. A POSIX shell reads the result of Quote as one word, which is the text.
package shell
