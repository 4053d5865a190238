// Command raftmq is a message broker for RocketMQ clients, its NameServer and its tools in one binary.
package main

import (
	"context"
	"os"

	"github.com/raftmq/raftmq/cmd/internal/cli"
	"github.com/raftmq/raftmq/cmd/internal/command"
)

func main() {
	command.AbortOnPanic()
	command.SurviveClosedPipes()
	os.Exit(command.ExitCode(cli.Run(context.Background(), command.ThisProcess())))
}
