package cli

import (
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

// setting is one entry of what mqadmin prints of a topic or group.
var setting = regexp.MustCompile(`"?(\w+)"?[=:]("?[\w-]+"?)`)

// settingsOf reads the last TopicConfig or SubscriptionGroupConfig that was printed.
func settingsOf(t *testing.T, r harness.Result) map[string]string {
	t.Helper()
	_, text, ok := strings.Cut(r.Stdout, "Config")
	if !ok || r.Code != 0 {
		t.Fatalf("no settings in %+v", r)
	}
	text, _, _ = strings.Cut(text, "\n")
	all := map[string]string{}
	for _, m := range setting.FindAllStringSubmatch(text, -1) {
		all[m[1]] = m[2]
	}
	return all
}

// TestCommandsChangeWhatTheyName goes through every option of every command that sends a whole topic or group: with one
// option given, one setting changes.
func TestCommandsChangeWhatTheyName(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts a server")
	}
	server := startServer(t)
	run := func(line string) harness.Result {
		return raftmq(t, []string{"NAMESRV_ADDR=" + server.Namesrv}, strings.Fields(line)...)
	}
	const group, topic = "mqadmin updateSubGroup -c DefaultCluster -g G", "mqadmin updateTopic -c DefaultCluster -t T"
	for _, tt := range []struct{ show, begin, options string }{
		{group, " -s false -m true -d true -o true -q 2 -r 5 -i 3 -w 4 -a false", "-s true,-m false,-d false,-o false,-q 3,-r 6,-i 4,-w 5,-a true"},
		{topic, " -r 4 -w 2 -p 4 -o true", "-r 5,-w 3,-p 6,-o false"},
	} {
		was := settingsOf(t, run(tt.show+tt.begin))
		for option := range strings.SplitSeq(tt.options, ",") {
			is := settingsOf(t, run(tt.show+" "+option))
			var changed []string
			for name := range maps.Keys(is) {
				if is[name] != was[name] {
					changed = append(changed, name)
				}
			}
			if len(changed) != 1 || len(is) != len(was) {
				t.Errorf("%s %s changed %v: %v", tt.show, option, changed, is)
			}
			was = is
		}
		if again := settingsOf(t, run(tt.show)); !maps.Equal(again, was) {
			t.Errorf("%s changed %v to %v", tt.show, was, again)
		}
	}

	was := settingsOf(t, run(topic+" -p 4"))
	if r := run("topic create T"); r.Code != 0 || !strings.Contains(r.Stdout, "unchanged") {
		t.Errorf("creating what exists: %+v", r)
	}
	if r := run("topic create T --queues 7"); r.Code != 0 || !strings.Contains(r.Stdout, "read queues 5 -> 7, write queues 3 -> 7\n") {
		t.Errorf("more queues: %+v", r)
	}
	is := settingsOf(t, run(topic))
	if is["perm"] != was["perm"] || is["readQueueNums"] != "7" {
		t.Errorf("after more queues: %v, before: %v", is, was)
	}
}

// TestQueuesWithUnreadMessagesStay: fewer queues than messages lie in need a second word, from every command that can
// say it.
func TestQueuesWithUnreadMessagesStay(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts a server")
	}
	server := startServer(t)
	run := func(line string) harness.Result {
		return raftmq(t, []string{"NAMESRV_ADDR=" + server.Namesrv}, strings.Fields(line)...)
	}
	for _, line := range []string{"topic create T --queues 4", "mqadmin sendMessage -t T -p x -b RaftNode00 -i 3"} {
		if r := run(line); r.Code != 0 {
			t.Fatalf("%s: %+v", line, r)
		}
	}
	for _, line := range []string{"topic create T --queues 2", "topic create T --perm w",
		"mqadmin updateTopic -c DefaultCluster -t T -r 2 -w 2", "mqadmin updateTopic -c DefaultCluster -t T -r 2"} {
		if r := run(line); r.Code == 0 || !strings.Contains(r.Stderr, "--hide-unread") || !strings.Contains(r.Stderr, "nothing was changed") {
			t.Errorf("%s: %+v", line, r)
		}
	}
	put := func(change string) (status int, answer string) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+server.Admin+"/v1/groups/RaftNode00/topics/T", strings.NewReader(change))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, string(body)
	}
	for _, change := range []string{`{"queues":2}`, `{"queues":4,"perm":2}`} {
		if status, answer := put(change); status != http.StatusBadRequest || !strings.Contains(answer, "--hide-unread") {
			t.Errorf("the console, %s: %d %s", change, status, answer)
		}
	}
	if r := run("mqadmin updateTopic -c DefaultCluster -t T -w 2"); r.Code != 0 {
		t.Fatalf("producers first: %+v", r)
	}
	if status, answer := put(`{"queues":2,"perm":4}`); status != http.StatusOK || !strings.Contains(answer, `"read_queues":4`) {
		t.Errorf("another permission while queues are emptied: %d %s", status, answer)
	}
	if r := run("topic create T --queues 2 --hide-unread"); r.Code != 0 ||
		!slices.Contains(strings.Split(r.Stdout, "\n"), "topic T: 2 queues on each broker group") {
		t.Errorf("on demand: %+v", r)
	}
}
