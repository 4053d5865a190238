package mqadmin

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	terminal "github.com/raftmq/raftmq/cmd/internal/command"
)

// command is one row of the table. In its synopsis, (-b ADDR | -c CLUSTER) is one of both and [-r N] may be left out.
type command struct {
	name, about, synopsis string
	run                   func(ctx context.Context, c *call) error
}

// commands are found by name, whatever its case, as RocketMQ does.
var commands = []command{
	{"clusterList", "List brokers and their throughput", "[-m] [-i N] [-c CLUSTER]", clusterList},
	{"clusterRT", "Repeatedly measure the send latency of each broker", "[-a N] [-s N] [-c CLUSTER] [-p BOOL] [-m ROOM] [-i N]", clusterRT},
	{"brokerStatus", "Show the runtime statistics of brokers", "(-b ADDR | -c CLUSTER)", brokerStatus},
	{"getBrokerConfig", "Show the settings of brokers", "(-b ADDR | -c CLUSTER)", getBrokerConfig},
	{"updateBrokerConfig", "Change a setting of a broker group", "(-b ADDR | -c CLUSTER) -k KEY -v VALUE [-a BOOL]", everywhere(updateBrokerConfig)},
	{"brokerConsumeStats", "Show the lag of all consumer groups on a broker", "-b ADDR [-t N] [-l N] [-o BOOL]", brokerConsumeStats},
	{"sendMsgStatus", "Measure the send latency of one broker", "-b BROKER [-s N] [-c N]", sendMsgStatus},
	{"cleanExpiredCQ", "Clean up expired consume queues", "[-b ADDR] [-c CLUSTER]", cleanExpiredCQ},
	{"cleanUnusedTopic", "Clean up the files of deleted topics", "[-b ADDR] [-c CLUSTER]", cleanUnusedTopic},
	{"deleteExpiredCommitLog", "Delete expired commit log files", "[-b ADDR] [-c CLUSTER]", deleteExpiredCommitLog},
	{"haStatus", "Show the replication status of followers", "(-b ADDR | -c CLUSTER) [-i N]", haStatus},
	{"getBrokerEpoch", "Show which part of the log each leader wrote", "(-b BROKER | -c CLUSTER) [-i N]", getBrokerEpoch},
	{"getSyncStateSet", "Show the in-sync members of a broker group", "-a ADDR (-b BROKER | -c CLUSTER) [-i N]", getSyncStateSet},
	{"getControllerMetaData", "Show the leader of a broker group", "-a ADDR", getControllerMetaData},
	{"electMaster", "Transfer the leadership of a broker group to the member with a broker ID", "-a ADDR -b N -bn BROKER -c CLUSTER", electMaster},

	{"getNamesrvConfig", "Show the settings of NameServers", "", getNamesrvConfig},
	{"updateNamesrvConfig", "Change a setting of NameServers", "-k KEY -v VALUE", updateNamesrvConfig},
	{"updateKvConfig", "Set a key-value entry on the NameServers", "-s NAMESPACE -k KEY -v VALUE", updateKvConfig},
	{"deleteKvConfig", "Delete a key-value entry from the NameServers", "-s NAMESPACE -k KEY", deleteKvConfig},
	{"wipeWritePerm", "Remove a broker's write permission from the routes", "-b BROKER", wipeWritePerm},
	{"addWritePerm", "Undo wipeWritePerm", "-b BROKER", addWritePerm},

	{"topicList", "List the topics", "[-c]", topicList},
	{"topicRoute", "Show the route of a topic as consumers get it", "-t TOPIC [-l]", topicRoute},
	{"topicStatus", "Show the offsets of a topic's queues", "-t TOPIC [-c CLUSTER]", topicStatus},
	{"topicClusterList", "List the clusters that have a topic", "-t TOPIC", topicClusterList},
	{"updateTopic", "Create or update a topic",
		"(-b ADDR | -c CLUSTER) -t TOPIC [-r N] [-w N] [-p N] [-o BOOL] [-u BOOL] [-s BOOL] [-a ATTRIBUTES]", everywhere(updateTopic)},
	{"updateTopicList", "Create or update topics from a file", "(-b ADDR | -c CLUSTER) -f FILE", everywhere(updateTopicList)},
	{"updateTopicPerm", "Change a topic's permission: 2 write, 4 read, 6 both", "(-b ADDR | -c CLUSTER) -t TOPIC -p N", everywhere(updateTopicPerm)},
	{"updateStaticTopic", "Create a static topic, or add logical queues to it", "(-b BROKERS | -c CLUSTER) -t TOPIC -qn N", updateStaticTopic},
	{"updateOrderConf", "Set, show or remove the queues of an ordered topic: put, get, delete", "-t TOPIC [-v QUEUES] -m METHOD", updateOrderConf},
	{"allocateMQ", "Show how a topic's queues would be allocated to clients", "-t TOPIC -i CLIENTS", allocateMQ},
	{"queryCq", "Show the entries of a consume queue", "-t TOPIC -q N -i N [-c N] [-b ADDR] [-g GROUP]", queryCq},
	{"statsAll", "Show the traffic of topics and their consumer groups", "[-a] [-t TOPIC]", statsAll},
	{"deleteTopic", "Delete a topic and its consumer offsets", "-c CLUSTER -t TOPIC", everywhere(deleteTopic)},

	{"updateSubGroup", "Create or update a consumer group", "(-b ADDR | -c CLUSTER) -g GROUP [-s BOOL] [-m BOOL] [-d BOOL] [-o BOOL] [-q N] [-r N] [-p JSON] [-i N] [-w N] [-a BOOL] [--attributes ATTRIBUTES]", everywhere(updateSubGroup)},
	{"updateSubGroupList", "Create or update consumer groups from a file", "(-b ADDR | -c CLUSTER) -f FILE", everywhere(updateSubGroupList)},
	{"setConsumeMode", "Set a consumer group's consume mode for a topic: PULL or POP", "(-b ADDR | -c CLUSTER) -t TOPIC -g GROUP -m MODE [-q N]", everywhere(setConsumeMode)},
	{"getConsumerConfig", "Show the settings of a consumer group", "-g GROUP", getConsumerConfig},
	{"deleteSubGroup", "Delete a consumer group with its retries and dead letters", "(-b ADDR | -c CLUSTER) -g GROUP [-r BOOL]", everywhere(deleteSubGroup)},
	{"consumerProgress", "Show the offsets and lag of consumer groups", "[-g GROUP] [-t TOPIC] [-s BOOL] [-c CLUSTER]", consumerProgress},
	{"consumerConnection", "Show the clients and subscriptions of a consumer group", "-g GROUP [-b ADDR]", consumerConnection},
	{"consumerStatus", "Show the runtime status of a consumer group's clients", "-g GROUP [-i CLIENT] [-b ADDR] [-s]", consumerStatus},
	{"producer", "List the producers that are connected to a broker", "-b ADDR", producerInfo},
	{"producerConnection", "List the clients of a producer group", "-g GROUP -t TOPIC", producerConnection},
	{"resetOffsetByTime", "Reset a consumer group's offsets to a time: now, milliseconds or yyyy-MM-dd#HH:mm:ss:SSS", "-g GROUP -t TOPIC -s TIME [-f BOOL] [-b ADDR] [-q N] [-o N] [-c CLUSTER]", everywhere(resetOffsetByTime)},
	{"skipAccumulatedMessage", "Reset a consumer group's offsets to the end of a topic", "-g GROUP -t TOPIC [-f BOOL] [-c CLUSTER]", everywhere(skipAccumulatedMessage)},
	{"cloneGroupOffset", "Copy the offsets of one consumer group to another", "-s GROUP -d GROUP -t TOPIC [-o BOOL]", everywhere(cloneGroupOffset)},

	{"sendMessage", "Send a message", "-t TOPIC -p BODY [-k KEYS] [-c TAG] [-b BROKER] [-i N] [-m BOOL]", sendMessage},
	{"consumeMessage", "Print messages", "-t TOPIC [-b BROKER] [-i N] [-o N] [-g GROUP] [-s TIME] [-e TIME] [-c N]", consumeMessage},
	{"queryMsgById", "Find messages by offset message ID, or with -t by unique ID",
		"-i IDS [-t TOPIC] [-g GROUP] [-d CLIENT] [-s BOOL] [-u UNIT] [-f CHARSET] [-c CLUSTER]", queryMsgByID},
	{"queryMsgByKey", "Find messages by key", "-t TOPIC -k KEY [-b N] [-e N] [-m N] [-p K] [-c CLUSTER]", queryMsgByKey},
	{"queryMsgByUniqueKey", "Find a message by the unique ID that its producer assigned",
		"-t TOPIC -i ID [-g GROUP] [-d CLIENT] [-a] [-s N] [-e N] [-c CLUSTER]", queryMsgByUniqueKey},
	{"queryMsgTraceById", "Show the trace of a message, if the clients have tracing enabled", "-i ID [-t TOPIC] [-b N] [-e N] [-c N]", queryMsgTraceByID},
	{"queryMsgByOffset", "Show the message at an offset of a queue", "-t TOPIC -b BROKER -i N -o N [-f CHARSET] [-r TOPIC]", queryMsgByOffset},
	{"printMsg", "Print the messages of a topic", "-t TOPIC [-s TAGS] [-b TIME] [-e TIME] [-d BOOL] [-c CHARSET] [-l TOPIC]", printMsg},
	{"printMsgByQueue", "Print the messages of a queue, or count them by tag",
		"-t TOPIC -a BROKER -i N [-s TAGS] [-b TIME] [-e TIME] [-p BOOL] [-d BOOL] [-f BOOL] [-c CHARSET]", printMsgByQueue},
	{"checkMsgSendRT", "Measure the send latency of a topic", "-t TOPIC [-a N] [-s N]", checkMsgSendRT},

	{"exportMetadata", "Write topics and consumer groups to a file", "(-b ADDR | -c CLUSTER) [-f FOLDER] [-t] [-g] [-s]", exportMetadata},
	{"exportConfigs", "Write the settings of brokers to a file", "-c CLUSTER [-f FOLDER]", exportConfigs},
	{"exportMetrics", "Write the traffic of brokers to a file", "-c CLUSTER [-f FOLDER]", exportMetrics},

	{"createUser", "Create a user", "(-b ADDR | -c CLUSTER) -u USER -p PASSWORD [-t TYPE]", everywhere(createUser)},
	{"updateUser", "Change the password, the type or the status of a user", "(-b ADDR | -c CLUSTER) -u USER (-p PASSWORD | -t TYPE | -s STATUS)", everywhere(updateUser)},
	{"deleteUser", "Delete a user and its rules", "(-b ADDR | -c CLUSTER) -u USER", everywhere(deleteUser)},
	{"getUser", "Show a user", "(-b ADDR | -c CLUSTER) -u USER", getUser},
	{"listUser", "List users", "(-b ADDR | -c CLUSTER) [-f FILTER]", listUser},
	{"createAcl", "Create an access control rule", "(-b ADDR | -c CLUSTER) -s SUBJECT -r RESOURCES -a ACTIONS -d DECISION [-i SOURCES]", everywhere(createACL)},
	{"updateAcl", "Update an access control rule", "(-b ADDR | -c CLUSTER) -s SUBJECT -r RESOURCES -a ACTIONS -d DECISION [-i SOURCES]", everywhere(updateACL)},
	{"deleteAcl", "Delete a user's rules", "(-b ADDR | -c CLUSTER) -s SUBJECT [-r RESOURCE]", everywhere(deleteACL)},
	{"getAcl", "Show a user's rules", "(-b ADDR | -c CLUSTER) -s SUBJECT", getACL},
	{"listAcl", "List access control rules", "(-b ADDR | -c CLUSTER) [-s SUBJECT] [-r RESOURCE]", listACL},
	{"copyUser", "Copy users to another broker with the same login; otherwise use raftmq acl copy", "-f ADDR -t ADDR [-u USERS]", copyUser},
	{"copyAcl", "Copy rules from one broker to another", "-f ADDR -t ADDR [-s SUBJECTS]", copyACL},
}

// call is a command under way.
type call struct {
	values
	client *client.Client
	admin  *client.Admin
	out    io.Writer
	stderr io.Writer        // for warnings, because scripts parse out
	silent map[string]error // members that did not say what they have counted
}

func (c *call) printf(format string, args ...any) { fmt.Fprintf(c.out, format, args...) }

// writable reports whether all output has been written. Commands that print without a bound stop when it is false.
func writable(ctx context.Context) bool { return terminal.OutputErr(ctx) == nil }

// shown is a text that anybody may have written. A terminal gets no control characters; a script gets it as it is.
func (c *call) shown(text string) string {
	if terminal.IsTerminal(c.out) {
		return terminal.Plain(text)
	}
	return text
}

// Connect calls do with a client of the NameServers that are named, or of those of the environment for "".
type Connect func(namesrv string, do func(*client.Client) error) error

// Run executes a command line without the program's name. An error that is ErrUsage says what to write instead.
func Run(ctx context.Context, args []string, out, stderr io.Writer, connect Connect) error {
	if len(args) > 0 && args[0] == "help" {
		args = append(args[1:], "-h")
	}
	if len(args) == 0 || args[0] == "-h" || args[0] == "--help" {
		fmt.Fprint(out, overview())
		return nil
	}
	c := find(args[0])
	if c == nil {
		return fmt.Errorf("%w %s is not included in raftmq; RocketMQ's own mqadmin works with this cluster, too, for the features that raftmq has\n'mqadmin help' lists the available commands", ErrUsage, args[0])
	}
	if slices.Contains(args[1:], "-h") || slices.Contains(args[1:], "--help") {
		fmt.Fprintln(out, c.help()+c.optionList())
		return nil
	}
	c, args, err := c.dry(args[1:])
	if err != nil {
		return err
	}
	given, err := c.parse(args)
	if err != nil {
		return err
	}
	return connect(given.text('n', ""), func(client *client.Client) error {
		return c.run(ctx, &call{values: given, client: client, admin: client.Admin(), out: out, stderr: stderr, silent: map[string]error{}})
	})
}

// everywhere is for a command that changes something in every broker group of a cluster unless -b names a broker. It then names the groups that it has left out.
func everywhere(run func(context.Context, *call) error) func(context.Context, *call) error {
	return func(ctx context.Context, c *call) error {
		if c.has('b') {
			return run(ctx, c)
		}
		return c.admin.Everywhere(ctx, c.text('c', ""), func() error { return run(ctx, c) })
	}
}

func find(name string) *command {
	for i := range commands {
		if strings.EqualFold(commands[i].name, name) {
			return &commands[i]
		}
	}
	return nil
}

func (c *command) help() string {
	usage := fmt.Sprintf("%s\nusage: mqadmin %s [-n NAMESERVERS] %s", c.about, c.name, c.synopsis)
	if dryRuns[c.name] != nil {
		usage += " [" + dryRunOption + "]"
	}
	return usage
}

func overview() string {
	var b strings.Builder
	b.WriteString("The mqadmin commands are:\n")
	for _, c := range commands {
		fmt.Fprintf(&b, "   %-24s %s\n", c.name, c.about)
	}
	b.WriteString("\nSee 'mqadmin help <command>' for its options.\n")
	return b.String()
}

// warn prints a warning about the broker at addr, unless text is empty.
func (c *call) warn(addr, text string) {
	if text != "" {
		fmt.Fprintf(c.stderr, "warning: %s: %s\n", addr, text)
	}
}
