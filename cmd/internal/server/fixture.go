package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
)

const (
	brokerName     = "RaftNode00"
	clientListener = "client." + brokerName

	topicsVariable = "RAFTMQ_SERVER_TOPICS"
	groupsVariable = "RAFTMQ_SERVER_GROUPS"
)

// openFreePorts listens on a free port for each port flag that was not given, and stores the port in o. Without
// --free-ports it does so only for a default Raft port that is in use: nobody dials that port, and an outgoing
// connection may have taken it. The server takes over the listeners, so no other process can get a port in between.
// The caller closes them, also after an error.
func (o *serverCommand) openFreePorts(cmd *cobra.Command) (map[string]net.Listener, error) {
	c := o.base()
	g, peer := &c.Brokers[0], &c.Brokers[0].Peers[0]
	listeners := map[string]net.Listener{}
	for _, p := range []struct {
		flag, name, address string
		port                *int
	}{
		{"namesrv-port", "namesrv", c.Namesrv.Listen, &o.namesrvPort},
		{"port", clientListener, g.ClientListen(peer), &o.clientPort},
		{"raft-port", "raft." + brokerName, g.Bind(peer.Raft), &o.raftPort},
		{"admin-port", "admin", c.Admin.Listen, &o.adminPort},
		{"grpc-port", "grpc", g.Bind(config.JoinAddress(cmp.Or(o.listen, o.host), o.grpcPort)), &o.grpcPort},
	} {
		if cmd.Flags().Changed(p.flag) && *p.port != 0 {
			continue
		}
		if !o.freePorts && (p.port != &o.raftPort || isFree(p.address)) {
			continue
		}
		host, _, _ := net.SplitHostPort(p.address)
		ln, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
		if err != nil {
			return listeners, fmt.Errorf("find a free port for --%s: %w", p.flag, err)
		}
		listeners[p.name], *p.port = ln, ln.Addr().(*net.TCPAddr).Port
	}
	return listeners, nil
}

func isFree(address string) bool {
	ln, err := net.Listen("tcp", address)
	return err == nil && ln.Close() == nil
}

// makeDataDir creates the directory of an ephemeral server inside parent.
func makeDataDir(parent string) (dir string, err error) {
	if err = os.MkdirAll(parent, 0o750); err == nil {
		dir, err = os.MkdirTemp(parent, "raftmq-")
	}
	if err != nil {
		return "", fmt.Errorf("--ephemeral: %w; choose a writable directory with --data", err)
	}
	return dir, nil
}

// advertisedAddress checks the value of --advertise. For @FILE it waits until the file has a complete line, because a
// container's mapped port is known only after its start. It returns no address and no error if ctx ends first.
func advertisedAddress(ctx context.Context, value string, stderr io.Writer) (string, error) {
	file, fromFile := strings.CutPrefix(value, "@")
	if value == "" {
		return "", nil
	}
	address := value
	if file != "" && fromFile {
		fmt.Fprintf(stderr, "waiting for a line with the advertised address in %s\n", file)
		var content []byte
		var err error
		if wait.Until(ctx, func() bool {
			content, err = config.ReadFile(file)
			isUnreadable := err != nil && !errors.Is(err, fs.ErrNotExist)
			return isUnreadable || strings.Contains(config.PlainText(content), "\n")
		}) != nil {
			return "", nil
		}
		if err != nil {
			return "", fmt.Errorf("--advertise: %w", err)
		}
		address = strings.TrimSpace(config.PlainText(content))
	}
	if host, port, err := config.SplitAddress(address); err != nil || host == "" || port < 1 {
		return "", command.Usagef("--advertise: %q is not HOST:PORT", address)
	}
	return address, nil
}

// topicsAndGroups returns the topics and consumer groups to create.
func (o *serverCommand) topicsAndGroups(cmd *cobra.Command) (topics []client.TopicChange, groups []string, err error) {
	origin, specs := o.list(cmd, "topic", o.topics, topicsVariable)
	for _, spec := range specs {
		topic, err := parseTopic(spec)
		if err != nil {
			return nil, nil, command.Usagef("%s %q: %w", origin, spec, err)
		}
		topics = append(topics, topic)
	}
	origin, groups = o.list(cmd, "group", o.groups, groupsVariable)
	for _, group := range groups {
		if err := message.ValidateGroup(group); err != nil {
			return nil, nil, command.Usagef("%s %q: %w", origin, group, err)
		}
	}
	return topics, groups, nil
}

// list returns the values of a flag or, if it was not given, of an environment variable, and the name of their source
// for error messages.
func (o *serverCommand) list(cmd *cobra.Command, flag string, values []string, variable string) (origin string, _ []string) {
	if cmd.Flags().Changed(flag) {
		return "--" + flag, values
	}
	return variable, strings.Fields(strings.ReplaceAll(invocation.EnvValue(o.settings.Env.Environ, variable), ",", " "))
}

// parseTopic parses NAME[:QUEUES[:TYPE]].
func parseTopic(spec string) (client.TopicChange, error) {
	fields := strings.SplitN(spec, ":", 3)
	topic := client.TopicChange{Name: fields[0]}
	if len(fields) > 1 {
		n, err := strconv.ParseInt(fields[1], 10, 32)
		if err != nil || n < 1 {
			return topic, errors.New("the number of queues must be a positive integer, as in orders:4")
		}
		queues := int32(n)
		topic.ReadQueues, topic.WriteQueues = &queues, &queues
	}
	if len(fields) > 2 {
		types := []string{"NORMAL", "FIFO", "DELAY", "TRANSACTION", "MIXED", "PRIORITY"}
		if !slices.Contains(types, fields[2]) {
			return topic, fmt.Errorf("the message type must be one of %s", strings.Join(types, ", "))
		}
		topic.Attributes = "+message.type=" + fields[2]
	}
	return topic, message.ValidateTopic(topic.Name)
}
