// Package usertext turns the text that users give, in a file or on standard input, into UTF-8.
//
// # What it is not
//
// It opens no file and knows no format. Package config parses settings, and package msgformat parses messages.
//
// # Flow
//
// The user names an [Encoding], or a byte order mark does (encoding.go). [NewReader] converts a stream, and [Convert] a
// file that has been read (reader.go). [Doubt] recognizes text that was probably saved in another encoding (doubt.go).
// [FirstLine] reads a password or an answer (line.go).
//
// # Invariants
//
//  1. No encoding is guessed for input that may be binary. If it names none, it stays as it is.
//  2. A conversion replaces no character. It fails at the first line that is invalid, and returns no part of that line.
package usertext
