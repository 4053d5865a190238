package tier

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
)

var timeScale = flag.Int("time-scale", 0, "run TestBucketHoldsLittleMoreThanTheLiveMessages with all times divided by this number, from 1 to 60")

// A busy topic of one hour and a quiet topic of 30 days share a broker group for two days, with a snapshot point every
// quarter of an hour. The bodies do not compress.
func TestBucketHoldsLittleMoreThanTheLiveMessages(t *testing.T) {
	if *timeScale == 0 {
		t.Skip("a campaign stage; set -time-scale")
	}
	hour := time.Hour / time.Duration(*timeScale)
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) {
			o.Tier.Interval, o.Tier.LocalRetention, o.Tier.DeleteDelay = hour, 6*hour, 24*hour
		}
		g.start()
		busy, quiet := queue("busy", 0), queue("quiet", 0)
		g.putTopic(busy.Topic, 1, "+retention="+hour.String())
		g.putTopic(quiet.Topic, 1, "+retention="+(30*24*hour).String())
		g.awaitTier()
		const rounds, roundsPerHour, busyPerRound = 48 * 4, 4, 10
		const bodyBytes = 40_000 // with much less traffic, a day of the backup's snapshots would outweigh the messages
		for range rounds {
			next := time.Now().Add(hour / roundsPerHour)
			_, err := g.leader().broker.Boundary(g.ctx)
			g.must(err)
			g.send(busy, busyPerRound, bodyBytes) // during the upload, which is the worst case: the backup copies these messages too
			g.send(quiet, 1, bodyBytes)
			g.run(time.Until(next))
		}
		g.archiveAll()
		g.checkMessages(quiet, g.sent[quiet])
		sizeOf := func(q client.Queue) int64 { return int64(message.StoredSize(g.pullAll(q)[0])) }
		live := rounds*sizeOf(quiet) + roundsPerHour*busyPerRound*sizeOf(busy)
		lastDay := 24 * roundsPerHour * (sizeOf(quiet) + busyPerRound*sizeOf(busy))
		var bucket, backup int64
		for _, object := range g.objects("") {
			bucket += object.Size
			if strings.Contains(object.Name, "/backup/") {
				backup += object.Size
			}
		}
		t.Logf("the bucket has %d bytes, %d of them for the backup; %d are live, and %d were sent in the last day", bucket, backup, live, lastDay)
		if bucket > live*12/10+lastDay {
			t.Errorf("the limit is %d", live*12/10+lastDay)
		}
	})
}
