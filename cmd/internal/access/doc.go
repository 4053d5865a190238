// Package access has the commands about users and what they may do.
//
// # What it is not
//
// It decides nothing and keeps nothing: brokers do, and say what they refused. The flags of the user who asks are those
// of package command.
//
// # Flow
//
// Users and rules belong to a broker group, and a cluster should have the same everywhere: leaders.go writes to each
// leader and reads from each. users.go and rules.go have the commands for them, import.go imports the accounts of
// RocketMQ 4, which plain.go and plain_yaml.go read as RocketMQ does. copy.go copies those of a running RocketMQ 5.
// check.go asks the admin ports of all members what was refused, or would be, and switches the checking on and off.
//
// # Invariants
//
//  1. A change that fails in some groups says in which, and can be repeated as it is.
//  2. No password is an argument, or is printed.
package access
