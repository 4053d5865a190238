package v5

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var (
	anonymous = flag.Bool("anonymous", false, "leave authentication off, and give the clients no credentials")
	swapZones = flag.Bool("swap-zones", false, "run each client in the other of the two extreme time zones")
)

// login is a user with its password. The zero login sends no credentials.
type login struct{ user, password string }

var (
	// operator is the super user of the commands and of RocketMQ's proxy.
	operator = login{"operator", "operator-secret"}
	// application is the user of the clients. It may only publish and subscribe, and only to the topics and consumer
	// groups of the tests.
	application = login{"application", "application-secret"}
)

// ifAuthenticated returns l, or the zero login with -anonymous.
func (l login) ifAuthenticated() login {
	if *anonymous {
		return login{}
	}
	return l
}

// environment returns the environment of a process that acts as l.
func (l login) environment() []string {
	return append(os.Environ(), "ROCKETMQ_ACCESS_KEY="+l.user, "ROCKETMQ_SECRET_KEY="+l.password)
}

// zoneOf returns the time zone of a client: UTC+14 or UTC-12. Most clients sign their local time as if it were UTC.
func zoneOf(client string) string {
	if slices.Contains([]string{"go", "node", "rust"}, client) != *swapZones {
		return "Pacific/Kiritimati"
	}
	return "Etc/GMT+12"
}

// requireCredentials creates the users and turns authentication and authorization on. The password files are written to
// dir.
func (g *group) requireCredentials(dir string) error {
	for _, l := range []login{operator, application} {
		if err := os.WriteFile(filepath.Join(dir, l.user), []byte(l.password), 0o600); err != nil {
			return err
		}
	}
	for _, args := range [][]string{
		{"user", "create", operator.user, "--super", "--password-file", filepath.Join(dir, operator.user), "-n", g.namesrv},
		{"user", "create", application.user, "--password-file", filepath.Join(dir, application.user), "-n", g.namesrv},
		{"acl", "allow", application.user, "pub,sub", "Topic:topic-*", "Group:group-*", "-n", g.namesrv},
		{"acl", "on", "--yes", "--dir", g.dir},
	} {
		if slices.Contains(args, "-n") {
			args = append(args, "--timeout", settle.String())
		}
		if out, err := g.raftmq(args...); err != nil {
			return fmt.Errorf("raftmq %s: %w: %s", strings.Join(args, " "), err, out)
		}
	}
	return nil
}

// checkRefusals returns an error if a broker refused a request that no test meant to be refused. Clients do not report
// the refusal of what is done in the background, such as a heartbeat.
func (g *group) checkRefusals() error {
	out, err := g.raftmq("acl", "check", "-o", "json", "--dir", g.dir)
	var report struct {
		Requests []struct {
			Code int
			Why  string
		}
	}
	start := max(0, strings.Index(out, "{")) // behind the warnings about members that did not answer in time
	if decodeErr := json.NewDecoder(strings.NewReader(out[start:])).Decode(&report); decodeErr != nil {
		return fmt.Errorf("raftmq acl check: %v, %w: %s", err, decodeErr, out)
	}
	for _, r := range report.Requests {
		if !strings.Contains(r.Why, forbiddenTopic) {
			return fmt.Errorf("request code %d was refused: %s\n%s", r.Code, r.Why, out)
		}
	}
	return nil
}

// forbiddenTopic begins the names of topics for which the clients' user has no rule.
const forbiddenTopic = "forbidden"

// The refusal shows that the brokers check the clients of all other tests, and know them by their user.
func TestTopicWithoutARuleIsRefused(t *testing.T) {
	if *anonymous {
		t.Skip("authentication is off")
	}
	t.Parallel()
	for _, client := range clients {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			refusesForbiddenTopic(t, driverOf(t, client))
		})
	}
}

func refusesForbiddenTopic(t *testing.T, d *driver) {
	forbidden := unique(forbiddenTopic)
	cluster.must(t, "topic", "create", forbidden, "-n", cluster.namesrv, "--timeout", settle.String())
	d.must(t, "send", o{"topic": d.topic(t, 1), "body": "allowed"}) // the first send starts the driver's producer
	_, err := d.ask("send", o{"topic": forbidden, "body": "refused"})
	if want := "User:application has no permission to access Topic:" + forbidden; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s client: %v, want %s", d.client, err, want)
	}
}
