package s3

import (
	"crypto/rand"
	"encoding/base64"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/test/harness"
)

var (
	standbyHistory = flag.Int("standby", 0, "run TestJavaClientsFollowAPromotion with so many MiB of archived history, and ten times as many")
	standbyProgram = flag.String("raftmq", "", "the binary for -standby (default: build one)")
	standbyLibrary = flag.String("java-lib", "", "the directory with the Java client for -standby (default: fetch it)")
	standbyPorts   = flag.Int("port-base", 29000, "the first of 200 ports for -standby")
)

const password = "the-password-of-the-test"

// site is a NameServer and three nodes with three broker groups, on one loopback address.
type site struct {
	t         *testing.T
	file      string
	processes []*harness.Process
}

func startSite(t *testing.T, host, settings string) *site {
	dir := t.TempDir()
	at := func(port int) string { return fmt.Sprintf("%s:%d", host, *standbyPorts+port) }
	text := settings + fmt.Sprintf("data_dir = \"data\"\nnamesrv {\nlisten = %q\naddrs = [%[1]q]\n}\ngrpc {\nlisten = \"\"\n}\nadmin {\ntoken = %q\n}\n",
		at(0), password)
	for g := range 3 {
		text += fmt.Sprintf("broker \"g%d\" {\nstore {\ncommitlog_file_size = \"16MiB\"\ndisk_reserve = \"32MiB\"\n}\n", g)
		text += "raft {\nheartbeat_timeout = \"2s\"\nelection_timeout = \"2s\"\nlease_timeout = \"2s\"\n}\n" // for busy machines
		for n := range 3 {
			text += fmt.Sprintf("peer \"n%d\" {\nraft = %q\nclient = %q\nadmin = %q\n}\n", n, at(10+10*g+n), at(15+10*g+30*n), at(1+n))
		}
		text += "}\n"
	}
	s := &site{t: t, file: filepath.Join(dir, "cluster.hcl")}
	harness.Must(t, os.WriteFile(s.file, []byte(text), 0o600))
	for _, line := range []string{"namesrv", "broker --node n0", "broker --node n1", "broker --node n2"} {
		s.processes = append(s.processes, harness.Start(t, exec.Command(*standbyProgram, append(strings.Fields(line), "-c", s.file)...)))
	}
	return s
}

// run repeats a command until it succeeds.
func (s *site) run(input, format string, args ...any) (out string) {
	s.t.Helper()
	eventually(s.t, func() error {
		cmd := exec.CommandContext(s.t.Context(), *standbyProgram, append(strings.Fields(fmt.Sprintf(format, args...)), "-c", s.file)...)
		cmd.Stdin, cmd.Env = strings.NewReader(input), []string{"ROCKETMQ_ACCESS_KEY=root", "ROCKETMQ_SECRET_KEY=" + password}
		text, err := cmd.CombinedOutput()
		out = string(text)
		if err != nil {
			s.t.Logf("%v: %v: %s", cmd.Args[1:3], err, out[max(len(out)-300, 0):])
		}
		return err
	})
	return out
}

func eventually(t *testing.T, check func() error) {
	t.Helper()
	harness.Must(t, harness.Retry(6*time.Minute, check))
}

// journal is the output of testdata/StandbyClients.java.
type journal struct{ *harness.Process }

// times returns the messages with an event after a time.
func (j journal) times(event string, after time.Time) map[string]time.Time {
	all := map[string]time.Time{}
	for line := range strings.Lines(j.Output()) {
		var body string
		var millis int64
		if _, err := fmt.Sscanf(line, event+" %s %d\n", &body, &millis); err == nil && millis > after.UnixMilli() {
			all[body] = time.UnixMilli(millis)
		}
	}
	return all
}

// await waits until count messages have had an event after a time, and returns the time of the first.
func (j journal) await(t *testing.T, event string, after time.Time, count int) (first time.Time) {
	eventually(t, func() error {
		if n := len(j.times(event, after)); n < count {
			return fmt.Errorf("%d of %d messages were %s", n, count, event)
		}
		return nil
	})
	first = time.Now()
	for _, at := range j.times(event, after) {
		if at.Before(first) {
			first = at
		}
	}
	return first
}

// TestJavaClientsFollowAPromotion kills a cluster under load, promotes its standby, and changes the address of the
// NameServer's name. It logs how long that took and how much was lost.
func TestJavaClientsFollowAPromotion(t *testing.T) {
	if *standbyHistory == 0 {
		t.Skip("needs -standby")
	}
	if *standbyProgram == "" {
		defer harness.Clean()
		*standbyProgram = harness.Program(t)
	}
	if *standbyLibrary == "" {
		*standbyLibrary = "../compat/java/target/5.5.1/lib"
		harness.Must(t, exec.Command("../../scripts/compat-java.sh", "5.5.1", "build").Run())
	}
	tier := Start(t).Tier()
	for _, mebibytes := range []int{*standbyHistory, 10 * *standbyHistory} {
		t.Run(fmt.Sprint(mebibytes, "MiB"), func(t *testing.T) {
			const block = "tier {\nendpoint = %q\nregion = %q\nbucket = %q\naccess_key = %q\nsecret_key = %q\nprefix = \"%d\"\nbackup = true\ninterval = \"10s\"\n}\n"
			promoteUnderLoad(t, fmt.Sprintf(block, tier.Endpoint, tier.Region, tier.Bucket, tier.AccessKey, tier.SecretKey, mebibytes), mebibytes)
		})
	}
}

func promoteUnderLoad(t *testing.T, tier string, mebibytes int) {
	dir := t.TempDir()
	hosts, secret := filepath.Join(dir, "hosts"), filepath.Join(dir, "password")
	pointName := func(host string) { harness.Must(t, os.WriteFile(hosts, []byte(host+" namesrv.test\n"), 0o600)) }
	harness.Must(t, os.WriteFile(secret, []byte(password), 0o600))
	production := startSite(t, "127.0.0.2", tier)
	for _, line := range []string{"cluster status", "user create root --super --password-file " + secret, "acl on --yes", "cluster add-group added",
		"cluster status", "topic create orders --queues 1", "topic create history --queues 1 --retention 365d"} {
		production.run("", "%s", line)
	}
	pointName("127.0.0.2")
	j := journal{harness.Start(t, exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Duser.home="+dir, "-Djdk.net.hosts.file="+hosts,
		"-cp", *standbyLibrary+"/*", "testdata/StandbyClients.java", fmt.Sprint("namesrv.test:", *standbyPorts), "root", password))}
	noise := make([]byte, 192<<10)
	rand.Read(noise)
	production.run(strings.Repeat(base64.StdEncoding.EncodeToString(noise)+"\n", 4*mebibytes), "topic produce history")
	standby := startSite(t, "127.0.0.3", "bootstrap = false\n"+tier)
	j.await(t, "received", time.Time{}, 1)
	j.await(t, "received", time.Now().Add(20*time.Second), 50) // by then the history is archived
	t.Log("\n" + production.run("", "tier status") + standby.run("", "cluster promote --dry-run"))

	for _, p := range production.processes {
		p.Kill()
	}
	killed := time.Now()
	t.Log("\n" + standby.run("", "cluster promote"))
	serving := time.Now()
	load, _ := os.ReadFile("/proc/loadavg") // where there is one
	pointName("127.0.0.3")
	sending, receiving := j.await(t, "sent", serving, 50), j.await(t, "received", serving, 50)

	sent := j.times("sent", time.Time{})
	eventually(t, func() error {
		received := j.times("received", serving)
		for body, at := range sent {
			if at.After(serving) && received[body].IsZero() {
				return fmt.Errorf("the running consumer has skipped %s", body)
			}
		}
		return nil
	})
	j.Kill()
	received, survived := j.times("received", time.Time{}), map[string]bool{}
	for _, body := range regexp.MustCompile(`order-\d+`).FindAllString(standby.run("", "topic consume orders --from first --timeout 5s"), -1) {
		survived[body] = true
	}
	lost, oldestLost := 0, killed
	for body, at := range sent {
		if survived[body] {
			if received[body].IsZero() {
				t.Errorf("the running consumer has skipped %s", body)
			}
			continue
		}
		lost++
		if at.After(serving) {
			t.Errorf("the promoted cluster has lost %s", body)
		} else if at.Before(oldestLost) {
			oldestLost = at
		}
	}
	standby.run("", "topic consume history --from first --count 4")
	t.Logf("serving %.1f s after the kill; lost %d messages, of the last %.1f s; Java sent again after %.1f s and received after %.1f s; skipped none of %d; load %s",
		serving.Sub(killed).Seconds(), lost, killed.Sub(oldestLost).Seconds(), sending.Sub(killed).Seconds(), receiving.Sub(killed).Seconds(), len(sent)-lost, load)
}
