package cli

import (
	"path/filepath"
	"slices"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// scripts are the names of RocketMQ's scripts that the binary answers to, each with the command that it is then.
var scripts = map[string]string{"mqnamesrv": "namesrv", "mqbroker": "broker", "mqproxy": "proxy", "mqadmin": "mqadmin"}

// scriptOptions are the options of mqnamesrv and mqbroker that ours have not, with what to do instead.
var scriptOptions = map[string]string{
	"-p": "raftmq config show FILE prints the configuration",
	"-m": "raftmq config show FILE prints the configuration",
}

// arguments returns the command line after the program's name, for a name of RocketMQ's with the command in front.
func arguments(args []string) ([]string, error) {
	name := filepath.Base(args[0])
	role := scripts[name]
	switch role {
	case "":
		return args[1:], nil
	case "namesrv", "broker":
		args = slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "--enable-proxy" }) // every broker serves gRPC
		for _, arg := range args[1:] {
			if instead := scriptOptions[arg]; instead != "" {
				return nil, command.Usagef("%s %s: %s", name, arg, instead)
			}
		}
	}
	return append([]string{role}, args[1:]...), nil
}
