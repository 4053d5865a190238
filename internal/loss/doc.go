// Package loss declares the question "what would this change destroy?" ([Query]) and its answer ([Report]), which
// brokers, the client, the commands and the console share (design D46).
//
// # What it is not
//
// It counts and sends nothing. broker/internal/backlog counts, and CheckLoss of internal/admin asks a leader.
package loss
