// Package transcript reads the commands that the manual shows, and compares or records their output.
//
// A transcript is a block of the language "console": a line that starts with "$ " is a command, and the lines below it
// are its output. A command that must fail ends with the comment "# exits with N". The comment <!-- file: NAME --> on
// the line above any other block makes it a file for the commands, and <!-- run --> makes its lines commands whose
// output the page leaves out.
//
// The package runs nothing. Sections for which [NeedsMachines] is true are run by cmd/internal/histories on simulated
// machines, the Kubernetes page by scripts/kubernetes.sh, and all others by test/manual on a dev cluster. A comparison
// looks at the words of an output, but not at what changes from run to run, such as ids, numbers and the order of
// lines.
//
// The package has no state. Two programs must not record the same page at once.
package transcript
