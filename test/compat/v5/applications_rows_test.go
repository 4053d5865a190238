package v5

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

// oldJava is the client of the v5 starter for Spring.
const oldJava = "java-5.0.7"

// The values of the columns of the table.
const (
	noEvent          = "no-event"
	deployment       = "deployment" // a new instance starts, and the old one shuts down
	brokenConnection = "break"      // answers are lost, and then the connection is reset
	outage           = "outage"     // the instance cannot connect for outageTime
	killedEndpoint   = "kill"       // its node dies and stays down
	upgrade          = "upgrade"    // the nodes restart in turn with the program under test

	quick = "quick"
	slow  = "slow"
	mixed = "mixed"

	ordered   = "ordered"
	unordered = "unordered"

	someFail = "failing" // at their first attempt
	noneFail = "healthy"

	direct      = "direct"
	behindNginx = "nginx" // which spreads the requests over all nodes
)

// row is an application with one push consumer, and what happens to it.
type row struct {
	client    string
	event     string
	jobs      string
	listeners int
	order     string
	failures  string
	route     string
}

// rows has every pair of values.
var rows = []row{
	{oldJava, noEvent, quick, 20, ordered, someFail, behindNginx},
	{"java", noEvent, quick, 20, ordered, noneFail, direct},
	{"go", noEvent, mixed, 200, unordered, noneFail, direct},
	{"python", noEvent, mixed, 20, ordered, someFail, behindNginx},
	{"node", noEvent, slow, 2, ordered, noneFail, direct},

	{oldJava, deployment, slow, 2, ordered, noneFail, direct},
	{"java", deployment, mixed, 2, unordered, someFail, direct},
	{"go", deployment, quick, 200, unordered, someFail, behindNginx},
	{"python", deployment, quick, 20, unordered, noneFail, behindNginx},
	{"node", deployment, quick, 2, unordered, noneFail, behindNginx},

	{oldJava, brokenConnection, mixed, 200, unordered, someFail, behindNginx},
	{"java", brokenConnection, quick, 20, ordered, noneFail, direct},
	{"go", brokenConnection, quick, 20, unordered, noneFail, behindNginx},
	{"python", brokenConnection, slow, 2, ordered, noneFail, direct},
	{"node", brokenConnection, slow, 200, ordered, someFail, behindNginx},

	{oldJava, outage, quick, 2, unordered, noneFail, direct},
	{"java", outage, slow, 200, ordered, someFail, behindNginx},
	{"go", outage, slow, 20, ordered, noneFail, behindNginx},
	{"python", outage, mixed, 2, ordered, noneFail, direct},
	{"node", outage, quick, 20, ordered, someFail, behindNginx},

	{oldJava, killedEndpoint, slow, 2, unordered, someFail, behindNginx},
	{"java", killedEndpoint, quick, 200, ordered, noneFail, behindNginx},
	{"go", killedEndpoint, mixed, 20, unordered, someFail, direct},
	{"python", killedEndpoint, quick, 20, ordered, noneFail, behindNginx},
	{"node", killedEndpoint, quick, 200, unordered, noneFail, behindNginx},

	{oldJava, upgrade, mixed, 20, unordered, someFail, direct},
	{"java", upgrade, quick, 20, ordered, someFail, direct},
	{"go", upgrade, slow, 2, unordered, noneFail, behindNginx},
	{"python", upgrade, quick, 200, unordered, noneFail, behindNginx},
	{"node", upgrade, mixed, 20, unordered, noneFail, direct},
}

func (r row) values() []string {
	return []string{r.client, r.event, r.jobs, strconv.Itoa(r.listeners), r.order, r.failures, r.route}
}

func (r row) String() string { return strings.Join(r.values(), ",") }

// isSynchronous reports whether jobs block the whole process. Node has no other limit on its listeners.
func (r row) isSynchronous() bool { return r.client == "node" && r.listeners == 2 }

// job is a message. Its key is its message group, within which the steps are sent in order.
type job struct {
	key, step int
	takes     time.Duration
	failures  int
	sent      time.Time // when its send began
	stored    time.Time // when its send had ended
}

func (j job) body() string {
	return fmt.Sprintf("%d-%d takes=%d fails=%d", j.key, j.step, j.takes.Milliseconds(), j.failures)
}

// longJobs returns how many keys begin with a long job, and how long that takes. They are under way during the event.
func (r row) longJobs() (keys int, takes time.Duration) {
	switch {
	case r.jobs == quick:
		return 0, 0
	case r.jobs == slow && r.isSynchronous(): // together they take longer than an instance may be silent
		return 260, 250 * time.Millisecond
	case r.jobs == slow && r.listeners == 2:
		return 16, 4 * time.Second
	case r.listeners == 2:
		return 4, 4 * time.Second
	case r.listeners == 20:
		return 12, 40 * time.Second
	}
	return 21, 40 * time.Second // more than the listeners that the server assumes
}

// wave returns the jobs that are sent before the event (step 0), during it (1) or after it (2).
func (r row) wave(step int) (jobs []job) {
	longKeys, long := r.longJobs()
	otherKeys := 48
	if r.jobs == slow {
		otherKeys = 6
	}

	for key := range longKeys + otherKeys {
		j := job{key: key, step: step, takes: 10 * time.Millisecond}
		switch {
		case key < longKeys && step == 0:
			j.takes = long
		case key >= longKeys && r.jobs == slow:
			j.takes = time.Second
		}
		if r.failures == someFail && key%5 == 0 && step > 0 {
			j.failures = 1
		}
		jobs = append(jobs, j)
	}
	return jobs
}

func TestRowsHaveEveryPairOfValues(t *testing.T) {
	columnOf := map[string]int{}
	pairs := map[[2]string]bool{}
	for _, r := range rows {
		for column, a := range r.values() {
			columnOf[a] = column
			for _, b := range r.values() {
				pairs[[2]string{a, b}] = true
			}
		}
	}

	for a := range columnOf {
		for b := range columnOf {
			if columnOf[a] < columnOf[b] && !pairs[[2]string{a, b}] {
				t.Errorf("no row has both %s and %s", a, b)
			}
		}
	}
}
