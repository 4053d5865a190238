// Package auth authenticates and authorizes requests, and serves the administration of users and ACL rules.
//
// # What it is not
//
// It does not store users (broker/state), decode or evaluate their rules (package users and broker/access), or know
// which permissions a request needs: each rpc.Rule declares that.
//
// # Flow
//
// The dispatcher passes a client's request to [Authorizer.Authorize] (authorizer.go), which verifies the signature
// (signature.go) and checks the permissions that the request's rule requires. A request that has waited or was
// forwarded goes through [Authorizer.Reauthorize]. Handlers call [Authorizer.May] for resources that they discover
// while serving, and [Authorizer.CanReplyTo] (reply.go) for the replies of request-reply messaging. Violations are
// counted in the [RefusalLog] (refusals.go).
//
// handle_access.go serves RocketMQ 5's requests for users and rules. handle_access_plain.go maps the accounts of
// RocketMQ 4 to the same records. handle_quota.go stores quotas beside them; package quota enforces those.
//
// # Invariants
//
//  1. A decision uses the users and rules that this member has applied at that moment, not those from when the client
//     connected.
//  2. Authorize removes the credentials from the fields of a request, so that no handler can pass them on.
//  3. Only a super user can enable the checks, and the last super user cannot be removed while admins must log in.
//  4. A change of users or rules is applied only to the version from which it was derived. Otherwise the request is
//     served again.
//
// # Concurrency
//
// Authorizer and RefusalLog are safe for concurrent use. A decision reads an immutable users.Table through an atomic
// pointer. Authorizer.decodeMu is taken only to decode a new version, and RefusalLog.mu only to record or list
// violations.
//
// # Tests
//
// Besides its own tests, see broker/auth_rules_test.go, broker/tenants*_test.go and broker/handle_access_plain_test.go.
package auth
