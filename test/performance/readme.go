package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/raftmq/raftmq/bench"
)

// headlines are the rows of the READMEs' table.
var headlines = []figure{
	{section: remotingSection, level: 1, value: rate},
	{section: remotingSection, level: 128, value: rate},
	{section: delaySection, level: 16, value: rate},
	sustainedFigures[0],
	steadyLatency,
}

// readme has the words around the figures in one language.
type readme struct {
	file, introduction string
	columns            []string // one for each of compared
	rows               []string // one for each of headlines
}

var readmes = []readme{
	{
		file:         "README.md",
		introduction: "These are the medians of %s and %s, measured in turns:",
		columns:      []string{"raftmq, three nodes", "RocketMQ, replicated, `SYNC_FLUSH`", "The same, `ASYNC_FLUSH`"},
		rows: []string{
			"Sends per second, 1 Java thread",
			"Sends per second, 128 Java threads",
			"Sends per second, 16 Java threads, 1 ms of network delay",
			"Sent and consumed per second, 128 Java threads",
			"End-to-end p99 at 1,000 messages per second, ms",
		},
	},
	{
		file:         "README.zh-CN.md",
		introduction: "以下是 %s 和 %s 轮流测量所得的中位数：",
		columns:      []string{"raftmq，三节点", "RocketMQ，主从复制，`SYNC_FLUSH`", "同左，`ASYNC_FLUSH`"},
		rows: []string{
			"每秒发送数，1 个 Java 线程",
			"每秒发送数，128 个 Java 线程",
			"每秒发送数，16 个 Java 线程，网络延迟 1 ms",
			"每秒发送并消费的消息数，128 个 Java 线程",
			"每秒 1,000 条消息时的端到端 p99，ms",
		},
	},
}

// writeReadmes replaces the tables of the READMEs in dir, unless a figure is missing or would need a footnote.
func (r *results) writeReadmes(dir string) (err error) {
	medians := make([][]string, len(headlines))
	for i, f := range headlines {
		for _, system := range compared {
			values := r.values(system, f)
			if len(values) == 0 || r.cell(system, f) != summary(values) {
				return fmt.Errorf("the READMEs are unchanged: %q of %s is %s", readmes[0].rows[i], system, r.cell(system, f))
			}
			medians[i] = append(medians[i], number(bench.SpreadOf(values).Median))
		}
	}

	release, _, _ := strings.Cut(r.Version, " (")
	for _, page := range readmes {
		text := fmt.Sprintf(page.introduction, release, r.Peers) + "\n\n| " + row(page.columns...) + "|---" + strings.Repeat("|--:", len(compared)) + "|\n"
		for i, title := range page.rows {
			text += "| " + title + " " + row(medians[i]...)
		}
		err = errors.Join(err, writePage(filepath.Join(dir, page.file), map[string]string{"figures": text}))
	}
	return err
}
