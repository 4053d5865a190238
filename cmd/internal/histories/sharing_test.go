package histories

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/grpcapp"
	"github.com/raftmq/raftmq/test/simcluster"
)

const (
	jobTime = 2 * time.Second
	// needlessWaitMax is how long jobs may wait while a listener is idle. The last ones of a backlog wait in the cache of
	// a busy instance, for up to three jobs: two fill its window, and each broker group may add a message.
	needlessWaitMax = 3*jobTime + time.Second
)

// shareWork has gRPC push consumers with slow listeners work through two backlogs, in which a few jobs always fail. The
// fault strikes during the first. During the second, one instance becomes three.
func (h *history) shareWork() {
	h.repair()
	name := h.newName("jobs")
	team := &grpcapp.Team{Group: name, Topic: name, Ordered: h.Rand.IntN(2) == 0, Work: func(job string) (time.Duration, bool) {
		return jobTime, !strings.HasSuffix(job, "07")
	}}
	h.must("topic create %s --queues 2", name)
	h.must("group create %s --ordered=%t", name, team.Ordered)
	allStarted := func() string {
		return simcluster.Unless(team.Waiting() == 0, "delivery: %d jobs still wait", team.Waiting())
	}

	instances := []*grpcapp.Client{h.joinTeam(team)}
	leave := func() {
		for _, in := range instances {
			in.Close()
		}
	}
	defer leave()
	h.offerJobs(100, team)
	h.complete("group describe %s", name)
	h.repair()
	h.Pass(30 * time.Second) // the receives that the fault has caught end
	h.UntilEvery(time.Second, allStarted)

	team.Report()
	h.offerJobs(400, team)
	h.Pass(jobTime)
	instances = append(instances, h.joinTeam(team), h.joinTeam(team))
	h.UntilEvery(time.Second, allStarted)
	r := team.Report()
	h.note("the instances finished %v jobs, which waited for up to %v beside an idle listener", r.Finished, r.NeedlessWait)
	if r.NeedlessWait > needlessWaitMax || slices.Min(r.Finished) == 0 {
		h.T.Errorf("sharing: jobs waited for %v while a listener was idle; the instances finished %v", r.NeedlessWait, r.Finished)
	}
	leave()
	h.must("topic delete %s --yes", name)
}

func (h *history) joinTeam(team *grpcapp.Team) *grpcapp.Client {
	o := grpcapp.Options{ID: h.newName("worker"), Dial: h.Net.Host(simcluster.ClientHost).Dial}
	o.Sign = func(ctx context.Context) context.Context { return signed(ctx, o.ID, h.user) }
	for _, i := range h.Rand.Perm(len(h.nodes)) {
		o.Endpoints = append(o.Endpoints, h.nodes[i].Host+":8081")
	}
	in, err := team.Join(o, grpcapp.DefaultListeners)
	h.Must(err)
	h.UntilEvery(100*time.Millisecond, func() string { return simcluster.Unless(in.Known(), "%s has not started", o.ID) })
	return in
}

// offerJobs sends jobs, each with a message group of its own, to the topic of the teams.
func (h *history) offerJobs(count int, teams ...*grpcapp.Team) {
	team := teams[0]
	producer := h.Client.NewProducer(client.ProducerOptions{Group: team.Group, NoAutoCreate: true})
	for range count {
		job := h.newName("job")
		h.UntilEvery(time.Second, func() string {
			_, err := producer.Send(h.Ctx, &client.Message{Topic: team.Topic, Body: []byte(job), Properties: map[string]string{message.PropertyShardingKey: job}})
			return simcluster.Unless(err == nil, "%v", err)
		})
		for _, team := range teams {
			team.Offer(job)
		}
	}
}
