// Package pod does for a node in a Kubernetes pod what systemctl stop and start do on a machine. A command can reach a
// pod's volume only while the container runs, so the supervisor stays when the broker stops.
//
// # Flow
//
// The state is the suffix of an empty file beside the node's directory, so it outlasts the pod:
//
//	no file ─ Stop ─► stop ─ AcceptStop ─► stopping ─ ConfirmStop ─► stopped ─ Start ─► no file
//	no file ─ Quarantine ─► quarantined ─ Start or ForgetQuarantine ─► no file
//
// Commands call Stop and Start, and the supervisor takes the other steps. The locks of the members' directories, not
// these files, keep a command away from the data of a running broker.
package pod
