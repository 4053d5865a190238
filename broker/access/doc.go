// Package access says who may do what: users with their keys, rules in the form of RocketMQ's ACL 2.0, and the decision
// about a request.
//
// # What it is not
//
// It knows neither requests nor connections, and stores nothing: package broker says what a request needs, broker/state
// keeps users and rules.
//
// # Flow
//
// A Key (key.go) is made of a password when it is set, and checks signatures. Rules (rules.go) are read from the text
// that operators write, and decide about a Resource and an Action (resource.go). plain.go translates between rules and
// the permissions of RocketMQ 4 accounts.
//
// # Invariants
//
//  1. No password can be read from a Key. Who has one can sign with it, so a Key is as secret as a password.
//  2. What no rule allows is denied; of two rules that are equally exact the one that denies decides.
//  3. Text that is not understood is an error, never a rule that allows or denies less.
//
// # Concurrency
//
// Values are never changed once they are made.
package access
