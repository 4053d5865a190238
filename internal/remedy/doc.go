// Package remedy declares the remedies that lose messages, each with what it loses. Findings, alerts, errors, log lines
// and prompts take their words from here, so that none can advise such a step unannounced.
//
// # Invariants
//
//  1. [Advise] names a safe step before any that loses messages.
//  2. No other package names these commands in advice. A test in internal/lint checks that.
package remedy
