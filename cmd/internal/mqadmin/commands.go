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
	{"clusterList", "List the brokers with their rates", "[-m] [-i N] [-c CLUSTER]", clusterList},
	{"clusterRT", "Measure how long messages to each broker take, again and again", "[-a N] [-s N] [-c CLUSTER] [-p BOOL] [-m ROOM] [-i N]", clusterRT},
	{"brokerStatus", "Show what brokers say about themselves", "(-b ADDR | -c CLUSTER)", brokerStatus},
	{"getBrokerConfig", "Show the settings of brokers", "(-b ADDR | -c CLUSTER)", getBrokerConfig},
	{"updateBrokerConfig", "Change a setting of a broker group", "(-b ADDR | -c CLUSTER) -k KEY -v VALUE", everywhere(updateBrokerConfig)},
	{"brokerConsumeStats", "Show how far all consumer groups of a broker are", "-b ADDR [-t N] [-l N] [-o BOOL]", brokerConsumeStats},
	{"sendMsgStatus", "Measure how long messages to one broker take", "-b BROKER [-s N] [-c N]", sendMsgStatus},
	{"cleanExpiredCQ", "Remove consume queues before their time", "[-b ADDR] [-c CLUSTER]", cleanExpiredCQ},
	{"cleanUnusedTopic", "Remove the files of deleted topics before their time", "[-b ADDR] [-c CLUSTER]", cleanUnusedTopic},
	{"deleteExpiredCommitLog", "Remove old messages before their time", "[-b ADDR] [-c CLUSTER]", deleteExpiredCommitLog},
	{"haStatus", "Show how far followers are", "(-b ADDR | -c CLUSTER) [-i N]", haStatus},
	{"getBrokerEpoch", "Show which part of the log each leader wrote", "(-b BROKER | -c CLUSTER) [-i N]", getBrokerEpoch},
	{"getSyncStateSet", "Show which members of a broker have the whole log", "-a ADDR (-b BROKER | -c CLUSTER) [-i N]", getSyncStateSet},
	{"getControllerMetaData", "Show who leads a broker group", "-a ADDR", getControllerMetaData},
	{"electMaster", "Hand the leadership of a broker to the member with an id", "-a ADDR -b N -bn BROKER -c CLUSTER", electMaster},

	{"getNamesrvConfig", "Show the settings of NameServers", "", getNamesrvConfig},
	{"updateNamesrvConfig", "Change a setting of NameServers", "-k KEY -v VALUE", updateNamesrvConfig},
	{"updateKvConfig", "Set a value that NameServers keep", "-s NAMESPACE -k KEY -v VALUE", updateKvConfig},
	{"deleteKvConfig", "Remove a value that NameServers keep", "-s NAMESPACE -k KEY", deleteKvConfig},
	{"wipeWritePerm", "Take a broker out of the routes of producers", "-b BROKER", wipeWritePerm},
	{"addWritePerm", "Undo wipeWritePerm", "-b BROKER", addWritePerm},

	{"topicList", "List the topics", "[-c]", topicList},
	{"topicRoute", "Show the route of a topic as consumers get it", "-t TOPIC [-l]", topicRoute},
	{"topicStatus", "Show the offsets of a topic's queues", "-t TOPIC [-c CLUSTER]", topicStatus},
	{"topicClusterList", "List the clusters that have a topic", "-t TOPIC", topicClusterList},
	{"updateTopic", "Create a topic or change it", "(-b ADDR | -c CLUSTER) -t TOPIC [-r N] [-w N] [-p N] [-o BOOL] [-a ATTRIBUTES]", everywhere(updateTopic)},
	{"updateTopicList", "Create topics or change them, from a file", "(-b ADDR | -c CLUSTER) -f FILE", everywhere(updateTopicList)},
	{"updateTopicPerm", "Change who may read and write a topic: 2 write, 4 read, 6 both", "(-b ADDR | -c CLUSTER) -t TOPIC -p N", everywhere(updateTopicPerm)},
	{"updateOrderConf", "Set, show or remove the queues of an ordered topic: put, get, delete", "-t TOPIC [-v QUEUES] -m METHOD", updateOrderConf},
	{"allocateMQ", "Show which queues each of some clients would get", "-t TOPIC -i CLIENTS", allocateMQ},
	{"queryCq", "Show units of a consume queue", "-t TOPIC -q N -i N [-c N] [-b ADDR] [-g GROUP]", queryCq},
	{"statsAll", "Show the traffic of topics and their consumer groups", "[-a] [-t TOPIC]", statsAll},
	{"deleteTopic", "Delete a topic with the offsets of its consumers", "-c CLUSTER -t TOPIC", everywhere(deleteTopic)},

	{"updateSubGroup", "Create a consumer group or change it", "(-b ADDR | -c CLUSTER) -g GROUP [-s BOOL] [-m BOOL] [-d BOOL] [-o BOOL] [-q N] [-r N] [-i N] [-w N] [-a BOOL]", everywhere(updateSubGroup)},
	{"updateSubGroupList", "Create consumer groups or change them, from a file", "(-b ADDR | -c CLUSTER) -f FILE", everywhere(updateSubGroupList)},
	{"setConsumeMode", "Have a consumer group pull the messages of a topic, or take them one by one: PULL or POP", "(-b ADDR | -c CLUSTER) -t TOPIC -g GROUP -m MODE [-q N]", everywhere(setConsumeMode)},
	{"getConsumerConfig", "Show the settings of a consumer group", "-g GROUP", getConsumerConfig},
	{"deleteSubGroup", "Delete a consumer group with its retries and dead letters", "(-b ADDR | -c CLUSTER) -g GROUP [-r BOOL]", everywhere(deleteSubGroup)},
	{"consumerProgress", "Show how far consumer groups are", "[-g GROUP] [-t TOPIC] [-s BOOL] [-c CLUSTER]", consumerProgress},
	{"consumerConnection", "List the clients of a consumer group and what they subscribe to", "-g GROUP [-b ADDR]", consumerConnection},
	{"consumerStatus", "Ask the clients of a consumer group about themselves", "-g GROUP [-i CLIENT] [-b ADDR] [-s]", consumerStatus},
	{"producer", "List the producers that are connected to a broker", "-b ADDR", producerInfo},
	{"producerConnection", "List the clients of a producer group", "-g GROUP -t TOPIC", producerConnection},
	{"resetOffsetByTime", "Let a consumer group go on at a time: now, milliseconds or yyyy-MM-dd#HH:mm:ss:SSS", "-g GROUP -t TOPIC -s TIME [-f BOOL] [-b ADDR] [-q N] [-o N] [-c CLUSTER]", everywhere(resetOffsetByTime)},
	{"skipAccumulatedMessage", "Let a consumer group go on at the end of a topic", "-g GROUP -t TOPIC [-f BOOL] [-c CLUSTER]", everywhere(skipAccumulatedMessage)},
	{"cloneGroupOffset", "Let a consumer group go on where another one is", "-s GROUP -d GROUP -t TOPIC [-o BOOL]", everywhere(cloneGroupOffset)},

	{"sendMessage", "Send a message", "-t TOPIC -p BODY [-k KEYS] [-c TAG] [-b BROKER] [-i N]", sendMessage},
	{"consumeMessage", "Print messages", "-t TOPIC [-b BROKER] [-i N] [-o N] [-g GROUP] [-s TIME] [-e TIME] [-c N]", consumeMessage},
	{"queryMsgById", "Show the messages with offset ids", "-i IDS [-t TOPIC] [-g GROUP] [-d CLIENT] [-c CLUSTER]", queryMsgByID},
	{"queryMsgByKey", "List the messages with a key", "-t TOPIC -k KEY [-b N] [-e N] [-m N] [-c CLUSTER]", queryMsgByKey},
	{"queryMsgByUniqueKey", "Show the message with the id that its producer got", "-t TOPIC -i ID [-g GROUP] [-d CLIENT] [-a] [-c CLUSTER]", queryMsgByUniqueKey},
	{"queryMsgTraceById", "Show who sent a message and who consumed it, if the clients write traces", "-i ID [-t TOPIC] [-b N] [-e N] [-c N]", queryMsgTraceByID},
	{"queryMsgByOffset", "Show the message at an offset of a queue", "-t TOPIC -b BROKER -i N -o N", queryMsgByOffset},
	{"printMsg", "Print the messages of a topic", "-t TOPIC [-s TAGS] [-b TIME] [-e TIME] [-d BOOL]", printMsg},
	{"printMsgByQueue", "Print the messages of a queue, or count them by tag", "-t TOPIC -a BROKER -i N [-s TAGS] [-b TIME] [-e TIME] [-p BOOL] [-d BOOL] [-f BOOL]", printMsgByQueue},
	{"checkMsgSendRT", "Measure how long messages to a topic take", "-t TOPIC [-a N] [-s N]", checkMsgSendRT},

	{"exportMetadata", "Write topics and consumer groups to a file", "(-b ADDR | -c CLUSTER) [-f FOLDER] [-t] [-g] [-s]", exportMetadata},
	{"exportConfigs", "Write the settings of brokers to a file", "-c CLUSTER [-f FOLDER]", exportConfigs},
	{"exportMetrics", "Write the traffic of brokers to a file", "-c CLUSTER [-f FOLDER]", exportMetrics},

	{"createUser", "Make a user", "(-b ADDR | -c CLUSTER) -u USER -p PASSWORD [-t TYPE]", everywhere(createUser)},
	{"updateUser", "Change the password, the type or the status of a user", "(-b ADDR | -c CLUSTER) -u USER (-p PASSWORD | -t TYPE | -s STATUS)", everywhere(updateUser)},
	{"deleteUser", "Delete a user with its rules", "(-b ADDR | -c CLUSTER) -u USER", everywhere(deleteUser)},
	{"getUser", "Show a user", "(-b ADDR | -c CLUSTER) -u USER", getUser},
	{"listUser", "List the users", "(-b ADDR | -c CLUSTER) [-f FILTER]", listUser},
	{"createAcl", "Allow a user something, or deny it", "(-b ADDR | -c CLUSTER) -s SUBJECT -r RESOURCES -a ACTIONS -d DECISION [-i SOURCES]", everywhere(putACL)},
	{"updateAcl", "Change what a user may do", "(-b ADDR | -c CLUSTER) -s SUBJECT -r RESOURCES -a ACTIONS -d DECISION [-i SOURCES]", everywhere(putACL)},
	{"deleteAcl", "Delete rules of a user", "(-b ADDR | -c CLUSTER) -s SUBJECT [-r RESOURCE]", everywhere(deleteACL)},
	{"getAcl", "Show what a user may do", "(-b ADDR | -c CLUSTER) -s SUBJECT", getACL},
	{"listAcl", "List what users may do", "(-b ADDR | -c CLUSTER) [-s SUBJECT] [-r RESOURCE]", listACL},
	{"copyUser", "Copy users from a broker that tells their passwords to another one", "-f ADDR -t ADDR [-u USERS]", copyUser},
	{"copyAcl", "Copy rules from one broker to another", "-f ADDR -t ADDR [-s SUBJECTS]", copyACL},
}

// call is a command under way.
type call struct {
	values
	client *client.Client
	admin  *client.Admin
	out    io.Writer
	silent map[string]error // members that did not say what they have counted
}

func (c *call) printf(format string, args ...any) { fmt.Fprintf(c.out, format, args...) }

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
func Run(ctx context.Context, args []string, out io.Writer, connect Connect) error {
	if len(args) > 0 && args[0] == "help" {
		args = append(args[1:], "-h")
	}
	if len(args) == 0 || args[0] == "-h" || args[0] == "--help" {
		fmt.Fprint(out, overview())
		return nil
	}
	c := find(args[0])
	if c == nil {
		return fmt.Errorf("%w %s is not here; RocketMQ's own mqadmin works with this cluster, too\n'mqadmin help' lists those that are here", ErrUsage, args[0])
	}
	if slices.Contains(args[1:], "-h") || slices.Contains(args[1:], "--help") {
		fmt.Fprintln(out, c.help())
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
		return c.run(ctx, &call{values: given, client: client, admin: client.Admin(), out: out, silent: map[string]error{}})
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
