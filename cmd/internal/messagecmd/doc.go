// Package messagecmd has the commands below raftmq message: trace and redeliver.
//
// # What it is not
//
// It only reads flags (commands.go) and prints (print.go). internal/admin/msgtrace does the work, for the console too.
package messagecmd
