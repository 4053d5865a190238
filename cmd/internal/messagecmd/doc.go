// Package messagecmd has the commands below raftmq message: search, trace and redeliver.
//
// # What it is not
//
// It only reads flags and prints. internal/admin/msgsearch and msgtrace do the work, for the console too.
package messagecmd
