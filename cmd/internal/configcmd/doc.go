// Package configcmd implements raftmq config, which creates, converts, validates and prints cluster files.
//
// # What it is not
//
// It does not define or parse the configuration; package config does, and config/convert reads broker.conf files. It
// contacts no broker.
//
// # Flow
//
// config.go has validate and show. init.go writes a cluster file with its secrets, and tls.go its CA and certificates.
// certificate.go issues one more certificate later, and convert.go translates RocketMQ's files. json.go has the results
// of -o json. For the Helm chart, init_kubernetes.go writes values and Secrets, and secret.go creates a Secret from a
// pod. folders.go copies each machine's files into a folder, and folders_record.go remembers what it may delete.
//
// # Invariants
//
//  1. No existing file is overwritten, except the copies in a node's folder.
//  2. Secret files and private keys are readable only by their owner.
//  3. A node's folder has only files that the cluster file names for that node.
package configcmd
