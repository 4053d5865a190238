package configcmd

import (
	"fmt"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/config/convert"
)

const defaultDataDir = "/var/lib/raftmq"

// unfitForData matches the places of RocketMQ's store that are temporary, or closed to the user of the service.
var unfitForData = regexp.MustCompile(`^([^/]|/(tmp|var/tmp|root|home|usr|etc|boot|run|dev)/)`)

// isFitForData reports whether the systemd unit of a broker can keep its data in dir.
func isFitForData(dir string) bool {
	return !unfitForData.MatchString(dir) || strings.HasPrefix(dir, "/usr/local/")
}

// readTemplate reads the files of --from, and lets them decide what the flags leave open.
func (o *configInitCommand) readTemplate(cmd *cobra.Command) error {
	given := cmd.Flags().Changed
	switch {
	case !given("from"):
		return nil
	case len(o.from) == 0:
		return command.Usagef("--from: name the files of RocketMQ's brokers, separated by commas")
	case given("name"):
		return command.Usagef("--name cannot be combined with --from, whose files name the broker groups")
	case !given("hosts") && !given("kubernetes"):
		return command.Usagef("--from requires --hosts, the machines of the new cluster")
	}

	files, err := readBrokerFiles(o.from)
	if err != nil {
		return err
	}
	if o.template, err = convert.ReadTemplate(files); err != nil {
		return err
	}
	printWarnings(cmd, &o.template.Result)

	old := &o.template.Config
	o.name = old.Brokers[0].Name
	if !given("groups") {
		o.groups = len(old.Brokers)
	}

	switch {
	case o.groups < len(old.Brokers):
		return command.Usagef("--groups %d: the files have %d broker groups; leave out the files of those that you do not want", o.groups, len(old.Brokers))
	case o.groupsDiffer() && (o.compact || given("kubernetes")):
		return command.Usagef("--compact and --kubernetes need the same settings in all broker groups, but those of --from differ")
	case !given("data-dir") && isFitForData(old.DataDir):
		o.dataDir = old.DataDir
	}
	if given("kubernetes") {
		return nil
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "data_dir is %s, and %d comments in the file say what differs from RocketMQ\n", o.dataDir, len(o.template.Remarks))

	switch {
	case given("data-dir"):
	case o.dataDir != old.DataDir:
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: data_dir is not beside RocketMQ's messages, because the service cannot keep data in %s; "+
			"name a directory on the data volume with --data-dir\n", command.Plain(path.Dir(old.DataDir)))
	default:
		fmt.Fprintln(cmd.ErrOrStderr(), "note: if that directory is not on the data volume of the new machines, name another with --data-dir")
	}
	if at := slices.IndexFunc(o.hosts, func(host string) bool { return slices.Contains(o.template.Hosts, host) }); at >= 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: RocketMQ runs on %s too; change the ports in the file where it has the same\n", o.hosts[at])
	}
	return nil
}

// groupsDiffer reports whether the broker groups of --from have different settings.
func (o *configInitCommand) groupsDiffer() bool {
	return o.template != nil && slices.ContainsFunc(o.template.Config.Brokers, func(b config.Broker) bool {
		first := o.template.Config.Brokers[0]
		b.Name = first.Name
		return !reflect.DeepEqual(b, first)
	})
}

// base returns the settings and the broker groups, without their members. Broker groups beyond those of --from are
// like its first.
func (o *configInitCommand) base() config.Config {
	c, added := config.Default(), config.DefaultBroker()
	if o.template != nil {
		c, added = o.template.Config, o.template.Config.Brokers[0]
		c.Brokers = slices.Clone(c.Brokers)
	}
	for i := 0; len(c.Brokers) < o.groups; i++ {
		if added.Name = groupName(o.name, i); !slices.ContainsFunc(c.Brokers, func(b config.Broker) bool { return b.Name == added.Name }) {
			c.Brokers = append(c.Brokers, added)
		}
	}
	return c
}

// remarks returns the comments on the files of --from.
func (o *configInitCommand) remarks() string {
	if o.template == nil {
		return ""
	}
	return string(o.template.Comments())
}
