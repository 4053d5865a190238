package histories

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// The commands come from the manual. One broker group is added before the deletion, and one after it.
func TestADeletedTopicComesBackByTheRunbook(t *testing.T) {
	onIdleCluster(t, plan{tier, oneGroup}, func(h *history) {
		h.crash(h.nodes...)
		h.config.Tier.Backup = true
		h.boot()
		h.must("user create root --super --password-file %s", h.passwordFile())
		h.user = "root"
		h.must("acl on --yes")
		h.must("cluster add-group before")
		h.must("tier status --strict")
		h.must("topic create orders --queues 2 --retention 365d")
		h.must("topic produce orders -m consumed --count 8")
		h.must("topic consume orders --group billing --from first --count 8")
		h.Pass(2 * tierInterval)
		h.must("topic produce orders -m unread --count 4")
		h.Pass(time.Second)
		at := time.Now()
		h.Pass(time.Second)
		h.must("topic delete orders --yes")
		h.must("cluster add-group after")
		h.Pass(2 * tierInterval)

		rehearsal := h.spareSite()
		rehearsal.config.Tier.Rehearsal = true
		rehearsal.refuses("the oldest is", "backup restore --from-bucket --read-only --at 1h")
		rehearsal.refuses("in the past", "backup restore --from-bucket --read-only --at 2200-01-01")
		manual, err := os.ReadFile("../../../docs/backup.md")
		h.Must(err)
		_, runbook, _ := strings.Cut(string(manual), "# Bring back a deleted topic")
		runbook, _, _ = strings.Cut(runbook, "\n#")
		runbook = strings.NewReplacer("sudo -u raftmq ", "", "TIME", at.Format(time.RFC3339), "COPY", nameServersOf(spare)[0],
			"CLUSTER", nameServersOf(production)[0], " -c cluster.hcl", h.nodes[0].withFile(""), " -c rehearsal.hcl", rehearsal.nodes[0].withFile("")).Replace(runbook)
		for _, step := range regexp.MustCompile(`(?m)^ +raftmq (.*)`).FindAllStringSubmatch(runbook, -1) {
			out := &job{}
			env := command.Environment{Stdout: out, Stderr: out, Environ: []string{"ROCKETMQ_ACCESS_KEY=root", "ROCKETMQ_SECRET_KEY=" + password}}
			err := h.execute(h.Ctx, h.Net.Host(spare+"250"), env, step[1])
			h.T.Logf("$ raftmq %s\n%s", step[1], out.output())
			if h.Must(err); strings.HasPrefix(step[1], "backup restore") {
				rehearsal.boot()
				rehearsal.must("cluster status")
			}
		}
		h.crash(slices.Concat(rehearsal.nodes, rehearsal.nameServers)...)

		for flags, consumed := range map[string]int{"": 8, "--group billing": 0} {
			got := h.must("topic consume orders --from first --timeout 5s %s", flags)
			h.T.Logf("$ raftmq topic consume orders --from first %s\n%s", flags, got)
			if strings.Count(got, "consumed") != consumed || strings.Count(got, "unread") != 4 {
				h.T.Errorf("want %d consumed and 4 unread messages", consumed)
			}
		}
		h.must("tier status --strict")
	})
}
