package histories

import (
	"strings"
	"time"

	"github.com/raftmq/raftmq/test/grpcapp"
	"github.com/raftmq/raftmq/test/simcluster"
)

// broadcastJobs gives every job to each of three gRPC consumers, from the time at which it joins. The fault strikes
// while they have backlogs.
func (h *history) broadcastJobs() {
	h.repair()
	name, ordered := h.newName("news"), h.Rand.IntN(2) == 0
	h.must("topic create %s --queues 2", name)
	h.must("group create %s --message-model broadcasting --ordered=%t", name, ordered)
	var teams []*grpcapp.Team // of one instance each
	var instances []*grpcapp.Client
	leave := func() {
		for _, in := range instances {
			in.Close()
		}
	}
	defer leave()
	for range 3 {
		team := &grpcapp.Team{Group: name, Topic: name, Ordered: ordered, Work: func(string) (time.Duration, bool) { return jobTime, true }}
		teams, instances = append(teams, team), append(instances, h.joinTeam(team))
		h.offerJobs(30, teams...)
	}
	h.complete("group describe %s", name)
	h.repair()
	h.offerJobs(10, teams...)
	for i, team := range teams {
		h.UntilEvery(time.Second, func() string {
			return simcluster.Unless(team.Waiting() == 0, "delivery: instance %d lacks %d jobs", i, team.Waiting())
		})
	}
	if described := h.must("group describe %s", name); !strings.Contains(described, "INSTANCE") {
		h.T.Errorf("the instances have no lag of their own:\n%s", described)
	}
	leave()
	h.must("topic delete %s --yes", name)
}
