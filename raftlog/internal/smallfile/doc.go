// Package smallfile replaces files whole and durably.
//
// # What it is not
//
// It knows nothing of what is in a file. What grows is a log or a database.
//
// # Flow
//
// A small file holds one value. Write puts the new one beside the old one, fsyncs it, renames it, and fsyncs the
// directory. Read checks it.
//
//	content | u32 CRC-32C of content
//
// # Invariants
//
//  1. After a crash a file has its old content or its new one.
//  2. A damaged file is not taken for another value.
//
// # Concurrency
//
// One caller at a time changes a file.
package smallfile
