// Package formatpage reads the tables of docs/format, against which tests hold the code, and writes the decision
// tables of docs/internals/design.md from their tests.
package formatpage
