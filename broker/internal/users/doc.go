// Package users decodes the replicated users and ACL rules, and decides whether a user may do something.
//
// It knows nothing of requests, signatures, or whether the checks are enabled: package auth does. It is a separate
// package so that rpc.Request can hold an [Account] without importing auth. The matching of rules is in broker/access.
//
// accounts.go decodes state.Access into a [Table] of accounts and evaluates their rules. policies.go converts rules
// from and to RocketMQ's policies, which are also their replicated form. denial.go describes refusals, and remedy.go
// the commands that end them.
//
// A user whose records do not decode is disabled. Tables and their accounts are immutable, so any goroutine may use
// them; a change produces a new Table.
//
// # Tests
//
// Besides its own tests, see broker/auth_rules_test.go and broker/tenants*_test.go.
package users
