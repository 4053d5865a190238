package contract

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/simcluster"
)

// sendOrders sends the orders with the numbers from first to last. Every third is compressed.
func (c cluster) sendOrders(topic string, first, last int) {
	producer := c.Client.NewProducer(client.ProducerOptions{Group: "shop", CompressAbove: 100})
	for n := first; n <= last; n++ {
		m := &client.Message{Topic: topic, Tags: []string{"even", "odd"}[n%2], Keys: []string{fmt.Sprint(n % 5)}, Properties: map[string]string{"n": fmt.Sprint(n)}}
		m.Body = fmt.Appendf(nil, "Order-%d;Köln;订单%s", n, strings.Repeat(" ", n%3/2*200))
		_, err := producer.Send(c.Ctx, m)
		c.Must(err)
	}
}

// search returns the sorted numbers of the orders that raftmq message search finds, and its position for --continue.
func (c cluster) search(arguments string) (numbers []int, position string, err error) {
	var notes strings.Builder
	out, err := c.runWithStreams("message search -o json "+arguments, strings.NewReader(""), &notes)
	for line := range strings.Lines(out) {
		var m struct{ Body string }
		var n int
		c.Must(json.Unmarshal([]byte(line), &m))
		_, _ = fmt.Sscanf(m.Body, "Order-%d", &n) // other messages count as 0
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	_, position, _ = strings.Cut(notes.String(), "--continue ")
	position, _, _ = strings.Cut(position, "\n")
	return numbers, strings.Trim(position, "'"), err
}

func (c cluster) wantFound(arguments string, want ...int) {
	c.T.Helper()
	if got, position, err := c.search(arguments); !slices.Equal(got, want) || position != "" || err != nil {
		c.T.Errorf("%s finds %v, and stops at %q (%v); want %v", arguments, got, position, err, want)
	}
}

func numbersTo(last int) (all []int) {
	for n := range last {
		all = append(all, n+1)
	}
	return all
}

func TestSearchCoversLogAndArchive(t *testing.T) {
	simulateWith(t, simcluster.Options{Layout: simcluster.Separate(1, 1), NameServers: 1, Tier: true}, func(c cluster) {
		c.must("topic create orders --queues 3")
		c.must("topic create table --queues 1 --compacted --retention 1m")
		c.Groups[0].AwaitTier()
		c.sendOrders("orders", 1, 900)
		c.Groups[0].EvictAll()
		c.Pass(time.Minute)
		between := time.Now().Format(time.RFC3339)
		c.Pass(time.Minute)
		c.sendOrders("orders", 901, 903)

		end := c.BucketOutage()
		found, position, err := c.search("orders")
		c.Refused(err, "g0 was not searched to its end")
		end()
		c.Pass(time.Minute)
		rest, _, err := c.search("orders --continue " + position)
		if found = slices.Sorted(slices.Values(append(found, rest...))); !slices.Equal(found, numbersTo(903)) || err != nil {
			t.Errorf("across an outage of the bucket, the search finds %d orders (%v)", len(found), err)
		}

		for _, n := range []int{1, 2, 3, 4, 5, 6, 500, 903} {
			c.wantFound(fmt.Sprintf("orders --text oRDER-%d;", n), n)
		}
		c.wantFound("orders --text KÖLN --sql n<3", 1, 2)
		c.wantFound("orders --text 订单 --tags odd||other --sql n<6", 1, 3, 5)
		c.wantFound("orders --tags od")
		c.wantFound("orders --from "+between, 901, 902, 903)
		c.wantFound("orders --sql n>898 --until "+between, 899, 900)
		if newest, _, _ := c.search("orders --broker g0 --count 6 --until " + between); len(newest) != 6 || newest[0] < 888 {
			t.Errorf("the newest archived orders are %v", newest)
		}

		c.sendRaw(c.Groups[1], "orders", "TAGS=later DELAY=18")
		c.wantFound(message.ScheduleTopic+" --tags later", 0)

		c.sendOrders("table", 1, 40)
		c.Pass(10 * time.Minute)
		for _, g := range c.Groups {
			g.EvictAll()
		}
		kept := strings.Count(c.must("topic consume table --until-end"), "Order")
		if kept > 10 {
			t.Errorf("compaction has kept %d messages", kept)
		}
		c.wantFound("table", numbersTo(40)[40-kept:]...)
	})
}

func TestSearchContinuesAfterAFailOver(t *testing.T) {
	simulate(t, simcluster.Shared(2, 3), func(c cluster) {
		c.must("topic create orders --queues 3")
		c.sendOrders("orders", 1, 300)
		found, position, err := c.search("orders --count 7")
		c.Must(err)
		c.Groups[0].Leader().Node.Crash()
		for position != "" {
			var more []int
			more, position, err = c.search(fmt.Sprintf("orders --count %d --continue %s", 1+c.Rand.IntN(40), position))
			c.Must(err)
			found = append(found, more...)
		}
		slices.Sort(found)
		if !slices.Equal(found, numbersTo(300)) {
			t.Errorf("the pages have %v", found)
		}
	})
}

func TestSearchWithACountFindsTheNewestMatches(t *testing.T) {
	simulate(t, simcluster.Separate(1, 1), func(c cluster) {
		c.must("topic create orders --queues 3")
		var refunds []int
		for n := 1; n <= 120; n++ { // the first broker group and its first queue are left early, and matches are sparse
			where := fmt.Sprintf("--broker g%d --queue %d", max(c.Rand.IntN(2), n/80), max(c.Rand.IntN(3), n/80))
			tag := []string{"refunded", "paid", "paid"}[min(c.Rand.IntN(3), n%10)]
			c.must(fmt.Sprintf("topic produce orders -m Order-%d --tag %s %s", n, tag, where))
			c.Pass(10 * time.Millisecond)
			if tag == "refunded" {
				refunds = append(refunds, n)
			}
		}
		for resume := ""; len(refunds) > 0; {
			count := min(1+c.Rand.IntN(12), len(refunds))
			found, position, err := c.search(fmt.Sprintf("orders --text refunded --count %d%s", count, resume))
			if want := refunds[len(refunds)-count:]; !slices.Equal(found, want) || err != nil {
				t.Fatalf("--count %d finds %v (%v), want %v", count, found, err, want)
			}
			refunds, resume = refunds[:len(refunds)-count], " --continue "+position
		}
	})
}

func TestSearchRefusals(t *testing.T) {
	simulate(t, simcluster.Separate(1, 1), func(c cluster) {
		c.must("topic create orders")
		c.must("topic create invoices")
		c.sendOrders("orders", 1, 32)
		_, position, _ := c.search("orders --count 1")
		for arguments, cause := range map[string]string{
			"nothing": "nothing", "nothing --continue g0:": "nothing", "orders --sql n>": "--sql", "orders --from never": "--from",
			"orders --from 1h --until 2h": "is before", "orders --continue x": "--continue", "invoices --continue " + position: "from another topic",
			"orders --continue " + position[:len(position)-4]: "the cursor is incomplete",
		} {
			_, _, err := c.search(arguments)
			c.Refused(err, cause)
		}

		c.must("user create viewer")
		c.must("acl allow viewer get,pub Topic:orders")
		_, err := msgsearch.Ask(c.Ctx, admin.RegisteredLeader(c.NewClient("viewer", password), "", "g0"), "orders", msgsearch.Query{})
		if !client.IsUnauthorized(err) {
			t.Errorf("a user who may not consume got %v", err)
		}

		c.Groups[1].Crash()
		c.Pass(time.Minute)
		found, _, err := c.search("orders")
		c.Refused(err, "g1 was not searched")
		c.wantFound("orders --broker g0", found...)
	})
}
