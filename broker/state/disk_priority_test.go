package state

import (
	"testing"

	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

func TestOnlyTheHoldersOwnCommandsGetItsPriority(t *testing.T) {
	commands := func(group, other string) [][]byte {
		return [][]byte{
			AppendCommitOffsets(nil, []OffsetCommit{{Group: "x", Topic: "y"}, {Group: group, Topic: other}}),
			AppendResetTold(nil, OffsetCommit{Group: group, Topic: other}),
			AppendTakeMessages(nil, &Take{GroupQueue: GroupQueue{Group: group, Topic: other}}),
			light.AppendCommits(nil, light.Commit{Queue: other, Group: group}),
			light.AppendSettle(nil, other, group, nil, false),
		}
	}
	for _, tt := range []struct {
		name         string
		commands     [][]byte
		group, topic string
		want         diskspace.Priority
	}{
		{"the consumer group", commands("slow", "u"), "slow", "t", diskspace.Unblocking},
		{"a topic with its name", commands("g", "slow"), "slow", "t", diskspace.Consuming},
		{"a name that contains its encoding", commands("g\x04slow", "u"), "slow", "t", diskspace.Consuming},
		{"another reader of its topic", commands("g", "t"), "slow", "t", diskspace.Consuming},
		{"the first reader of an unread topic", commands("g", "t")[:3], "", "t", diskspace.Unblocking},
		{"a consumer group with that topic's name", commands("t", "u"), "", "t", diskspace.Consuming},
		{"no holder", commands("g", "t"), "", "", diskspace.Consuming},
	} {
		for i, command := range tt.commands {
			if got := DiskPriority(command, tt.group, tt.topic); got != tt.want {
				t.Errorf("%s, command %d: priority %v, want %v", tt.name, i, got, tt.want)
			}
		}
	}
}

func TestACommandWithoutADiskPriorityIsNotRegistered(t *testing.T) {
	const unused Kind = 251
	defer func() {
		if recover() == nil || commandSpecs[unused] != nil {
			commandSpecs[unused] = nil
			t.Error("the command was registered")
		}
	}()
	registerCommands(commandSpec{kind: unused, name: "forgetful"})
}
