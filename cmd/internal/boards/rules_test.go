package boards

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// tool is the path of a program of Prometheus. The test is left out where it is not installed.
func tool(t *testing.T, name string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	path, err := exec.LookPath(name)
	if err != nil {
		t.Skipf("%s is not installed: Debian's package prometheus has it", name)
	}
	return path
}

// The labels of the series below, as they come from a member and from the rules that sum over a group.
const (
	ofGroup   = `broker_group="RaftNode00",cluster="c"`
	ofMember  = ofGroup + `,node="n0"`
	ofReader  = `broker_group="RaftNode00",cluster="c",consumer_group="billing",node="n0"`
	ofHolder  = ofReader + `,kind="consumer_group",topic="orders"`
	ofAddress = `address="10.0.0.21",cluster="c",node="n0",owner="n1"`

	heldSpace = `raftmq_disk_held_bytes{` + ofMember + `}`
)

// healthy are the series of a cluster without trouble, every minute for three hours.
var healthy = map[string]string{
	`raftmq_consumer_skipped_messages{` + ofSkips + `}`: "0+0x180",

	`raftmq_certificate_expiry_timestamp_seconds{instance="n0"}`:  "2700000+0x180",
	`up{instance="n0:8082",job="raftmq"}`:                         "1+0x180",
	`raftmq_raft_state{` + ofMember + `,state="leader"}`:          "1+0x180",
	`raftmq_raft_state{` + ofMember + `,state="follower"}`:        "0+0x180",
	`raftmq_raft_state{` + ofGroup + `,node="n1",state="leader"}`: "0+0x180",
	`raftmq_raft_term{` + ofMember + `}`:                          "2+0x60 4+0x120", // restarted an hour ago
	`raftmq_serving{` + ofMember + `}`:                            "1+0x180",
	`raftmq_raft_lag_entries{` + ofMember + `}`:                   "5+0x180",
	`raftmq_raft_silent_members{` + ofMember + `}`:                "0+0x180",
	`raftmq_raft_unfit_members{` + ofMember + `}`:                 "0+0x180",
	`raftmq_raft_stuck_members{` + ofMember + `}`:                 "0+0x180",
	`raftmq_raft_mismatched_members{` + ofMember + `}`:            "0+0x180",
	`raftmq_raft_refused_members{` + ofMember + `}`:               "0+0x180",
	`raftmq_floating_stand_in{` + ofAddress + `}`:                 "0+0x177 1+0x3", // a restart
	`raftmq_floating_holders{` + ofAddress + `}`:                  "1+0x180",
	`raftmq_damage_repairs_total{` + ofMember + `}`:               "2+0x180",
	`raftmq_log_damaged{` + ofMember + `}`:                        "0+0x180",
	`raftmq_member_failed{` + ofMember + `}`:                      "0+0x180",
	`raftmq_catalog_sync_failing_seconds{` + ofMember + `}`:       "0+0x180",
	`raftmq_tier_problem{` + ofMember + `}`:                       "0+0x170 1+0x10", // what it is follows from the state
	`raftmq_tier_state{` + ofMember + `,state="failing"}`:         "0+0x180",
	`raftmq_tier_state{` + ofMember + `,state="fenced"}`:          "0+0x180",
	`raftmq_tier_state{` + ofMember + `,state="misplaced"}`:       "0+0x180",
	`raftmq_tier_damaged_objects{` + ofMember + `}`:               "0+0x180",
	`raftmq_tier_upload_lag_seconds{` + ofMember + `}`:            "60+0x180",
	`raftmq_storage_stalled_seconds{` + ofMember + `}`:            "0+0x180",
	`raftmq_last_backup_timestamp_seconds{` + ofMember + `}`:      "0+0x90 5400+0x90", // none at first
	`raftmq_last_file_backup_timestamp_seconds{` + ofMember + `}`: "0+0x180",
	`raftmq_tier_intervals{` + ofMember + `}`:                     "100+0x180",
	`raftmq_disk_full{` + ofMember + `}`:                          "0+0x180",
	`raftmq_disk_free_bytes{` + ofMember + `}`:                    "5000000000+0x180",
	`raftmq_disk_free_min_bytes{` + ofMember + `}`:                "1994950000+0x180",
	`raftmq_disk_room_bytes{` + ofMember + `}`:                    "7230500+0x180",
	`raftmq_disk_set_aside_bytes{` + ofMember + `}`:               "0+0x180",
	heldSpace: "0+0x180",
	`raftmq_disk_reserve_bytes{` + ofMember + `}`:                                 "1000000000+0x180",
	`raftmq_fsync_seconds_bucket{` + ofMember + `,files="commitlog",le="0.0032"}`: "0+6000x180",
	`raftmq_fsync_seconds_bucket{` + ofMember + `,files="commitlog",le="0.1"}`:    "0+6001x180",
	`raftmq_fsync_seconds_bucket{` + ofMember + `,files="commitlog",le="+Inf"}`:   "0+6001x180",
	`raftmq_consumer_lag_seconds{` + ofReader + `,topic="orders"}`:                "120+0x180",
	`rocketmq_consumer_lag_messages{` + ofReader + `,topic="orders"}`:             "50+0x170 5000-100x10", // a burst that is being worked off
	`raftmq_consumer_clients{` + ofReader + `}`:                                   "2+0x180",
	`rocketmq_send_to_dlq_messages_total{` + ofReader + `}`:                       "7+0x180",
	`raftmq_namesrv_brokers{instance="n0:8082",job="raftmq"}`:                     "3+0x180",

	`raftmq_refused_clients_total{instance="n0:8082",job="raftmq",limit="limits.connections"}`: "0+0x180",
}

// troubles are series that make a rule fire by the third hour, and the labels with which it does.
var troubles = map[string]struct{ series, values, labels string }{
	"RaftmqNoLeader":       {`raftmq_raft_state{` + ofMember + `,state="leader"}`, "1+0x170 0+0x10", ofGroup},
	"RaftmqDiskFull":       {`raftmq_disk_full{` + ofMember + `}`, "0+0x170 1+0x10", ofMember},
	"RaftmqDamageRepaired": {`raftmq_damage_repairs_total{` + ofMember + `}`, "2+0x175 3+0x5", ofMember},
	"RaftmqLogDamaged":     {`raftmq_log_damaged{` + ofMember + `}`, "0+0x170 1+0x10", ofMember},
	"RaftmqMemberFailed":   {`raftmq_member_failed{` + ofMember + `}`, "0+0x170 1+0x10", ofMember},
	"RaftmqStorageStalled": {`raftmq_storage_stalled_seconds{` + ofMember + `}`, "0+0x170 0+60x10", ofMember},
	"RaftmqNoBrokers":      {`raftmq_namesrv_brokers{instance="n0:8082",job="raftmq"}`, "3+0x170 0+0x10", `instance="n0:8082",job="raftmq"`},
	"RaftmqNodeDown":       {`up{instance="n0:8082",job="raftmq"}`, "1+0x170 0+0x10", `instance="n0:8082",job="raftmq"`},
	"RaftmqNotServing":     {`raftmq_serving{` + ofMember + `}`, "1+0x170 0+0x10", ofMember},
	"RaftmqClientsRefused": {`raftmq_refused_clients_total{instance="n0:8082",job="raftmq",limit="limits.connections"}`, "0+0x175 8+0x5",
		`instance="n0:8082",job="raftmq",limit="limits.connections"`},
	"RaftmqMemberCutOff":      {`raftmq_raft_silent_members{` + ofMember + `}`, "0+0x170 1+0x10", ofMember},
	"RaftmqMemberStuck":       {`raftmq_raft_stuck_members{` + ofMember + `}`, "0+0x170 1+0x10", ofMember},
	"RaftmqMemberUnfit":       {`raftmq_raft_unfit_members{` + ofMember + `}`, "0+0x170 1+0x10", ofMember},
	"RaftmqCredentialsDiffer": {`raftmq_raft_mismatched_members{` + ofMember + `}`, "0+0x170 1+0x10", ofMember},
	"RaftmqMemberRefused":     {`raftmq_raft_refused_members{` + ofMember + `}`, "0+0x170 1+0x10", ofMember},
	"RaftmqAddressTakenOver":  {`raftmq_floating_stand_in{` + ofAddress + `}`, "0+0x170 1+0x10", ofAddress},
	"RaftmqAddressUnsettled":  {`raftmq_floating_holders{` + ofAddress + `}`, "1+0x170 0+0x10", ofAddress},
	"RaftmqCatalogBehind":     {`raftmq_catalog_sync_failing_seconds{` + ofMember + `}`, "0+0x170 0+60x10", ofMember},
	"RaftmqTierFenced":        {`raftmq_tier_state{` + ofMember + `,state="fenced"}`, "0+0x170 1+0x10", ofMember + `,state="fenced"`},
	"RaftmqTierDamaged":       {`raftmq_tier_damaged_objects{` + ofMember + `}`, "0+0x170 1+0x10", ofMember},
	"RaftmqTierMisconfigured": {`raftmq_tier_state{` + ofMember + `,state="misplaced"}`, "0+0x170 1+0x10", ofMember + `,state="misplaced"`},
	"RaftmqTierFailing":       {`raftmq_tier_state{` + ofMember + `,state="failing"}`, "0+0x170 1+0x10", ofMember},
	"RaftmqTierBehind":        {`raftmq_tier_upload_lag_seconds{` + ofMember + `}`, "0+60x180", ofGroup},
	"RaftmqMemberBehind":      {`raftmq_raft_lag_entries{` + ofMember + `}`, "0+0x160 0+5000x20", ofMember},
	"RaftmqElections":         {`raftmq_raft_term{` + ofMember + `}`, "2+0x170 3+1x10", ofGroup},
	"RaftmqSlowFsync":         {`raftmq_fsync_seconds_bucket{` + ofMember + `,files="commitlog",le="0.0032"}`, "0+3000x180", ofMember},
	"RaftmqDiskLow":           {`raftmq_disk_set_aside_bytes{` + ofMember + `}`, "0+0x160 3100000000+0x20", ofMember},
	"RaftmqDiskFilling":       {`raftmq_disk_free_bytes{` + ofMember + `}`, "5000000000-10000000x180", ofMember},
	"RaftmqNoConsumer":        {`raftmq_consumer_clients{` + ofReader + `}`, "2+0x170 0+0x10", ofReader + `,topic="orders"`},
	"RaftmqLagGrowing":        {`rocketmq_consumer_lag_messages{` + ofReader + `,topic="orders"}`, "50+0x160 50+60x20", ofReader + `,topic="orders"`},
	"RaftmqBackupOld":         {`raftmq_last_backup_timestamp_seconds{` + ofMember + `}`, "-90000+0x180", ofGroup}, // the test's clock starts at 0
	"RaftmqFileBackupOld":     {`raftmq_last_file_backup_timestamp_seconds{` + ofMember + `}`, "-90000+0x180", ofGroup},
	"RaftmqCertificateExpiry": {`raftmq_certificate_expiry_timestamp_seconds{instance="n0"}`, "2600000+0x180", `instance="n0"`},
	"RaftmqTierLarge":         {`raftmq_tier_intervals{` + ofMember + `}`, "79900+1x180", ofGroup},
	"RaftmqConsumerBehind":    {`raftmq_consumer_lag_seconds{` + ofReader + `,topic="orders"}`, "0+60x180", ofReader + `,topic="orders"`},
	"RaftmqMessagesSkipped":   {`raftmq_consumer_skipped_messages{` + ofSkips + `}`, "_x170 5+0x10", ofSkips},
	"RaftmqDeadLetters":       {`rocketmq_send_to_dlq_messages_total{` + ofReader + `}`, "7+0x175 8+0x5", ofReader},
}

const ofSkips = ofReader + `,topic="orders",skipped_by="old",wanted_by="new"`

// TestEachRuleFires lets Prometheus' own tool run every rule over a cluster without trouble, and over one with the
// trouble of each rule: then that one fires and no other.
func TestEachRuleFires(t *testing.T) {
	promtool, dir := tool(t, "promtool"), t.TempDir()
	var rules strings.Builder
	if err := writeRules(&rules); err != nil {
		t.Fatal(err)
	}
	cases := []ruleCase{ruleTest(healthy, "", "")}
	for _, a := range alerts {
		if a.name == "RaftmqLogHeld" { // it never fires alone
			continue
		}
		trouble, known := troubles[a.name]
		if !known {
			t.Errorf("no trouble is known that makes %s fire", a.name)
		}
		series := maps.Clone(healthy)
		if _, known := series[trouble.series]; !known {
			t.Errorf("%s: the healthy cluster lacks %s", a.name, trouble.series)
		}
		series[trouble.series] = trouble.values
		cases = append(cases, ruleTest(series, a.name, trouble.labels))
	}
	first := maps.Clone(healthy) // the first dead letter of a group: there was no counter before
	delete(first, troubles["RaftmqDeadLetters"].series)
	first[troubles["RaftmqDeadLetters"].series] = "_x175 1+0x5"
	cases = append(cases, ruleTest(first, "RaftmqDeadLetters", ofReader))

	held := maps.Clone(healthy)
	held[`raftmq_log_holder{`+ofHolder+`}`] = "1+0x180"
	cases = append(cases, ruleTest(held, "", ""))
	held[heldSpace] = "0+60000x180" // a backlog grows while the free space is level
	cases = append(cases, rulesTest(held, map[string]string{"RaftmqDiskFilling": ofMember, "RaftmqLogHeld": ofHolder}))

	partial := maps.Clone(healthy) // a member without a tier has none of its metrics
	partial[`raftmq_serving{`+ofGroup+`,node="n1"}`] = "1+0x180"
	cases = append(cases, ruleTest(partial, "RaftmqTierMisconfigured", ofGroup+`,node="n1"`))

	dead := maps.Clone(healthy) // all members of a group have died: nobody says that there is no leader
	for name, values := range dead {
		if strings.Contains(name, ofGroup) {
			dead[name] = strings.Replace(values, "x180", "x165", 1)
		}
	}
	cases = append(cases, ruleTest(dead, "RaftmqNoLeader", ofGroup))

	const production = ofGroup + `,namespace="production",helm_release="a"`
	leads := func(labels string) string { return `raftmq_raft_state{` + labels + `,state="leader"}` }
	cases = append(cases, ruleTest(map[string]string{
		leads(production): "1+0x165 0+0x15",
		leads(ofGroup + `,namespace="production",helm_release="b"`): "1+0x180",
		leads(ofGroup + `,namespace="staging",helm_release="a"`):    "_x60 1+0x120",
		leads(ofGroup + `,namespace="staging"`):                     "1+0x60", // before its chart was upgraded
	}, "RaftmqNoLeader", production))

	var all ruleFile
	generated := []byte(rules.String())
	if err := errors.Join(yaml.Unmarshal(generated, &all), os.WriteFile(filepath.Join(dir, "rules.yaml"), generated, 0o600)); err != nil {
		t.Fatal(err)
	}
	write := func(name string, content any) string {
		text, err := yaml.Marshal(content)
		if err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), text, 0o600)); err != nil {
			t.Fatal(err)
		}
		return name
	}
	tests := []string{"test", "rules"}
	for i, c := range cases {
		file := "rules.yaml"
		if group := all.Groups[0]; !*allRules && len(c.firing) > 0 {
			group.Rules = slices.DeleteFunc(slices.Clone(group.Rules), func(r rule) bool { return !slices.Contains(c.firing, r.Alert) })
			file = write(fmt.Sprint("rules", i, ".yaml"), ruleFile{[]ruleGroup{group}})
		}
		test := map[string]any{"rule_files": []string{file}, "evaluation_interval": "1m", "tests": []any{c.test}}
		tests = append(tests, write(fmt.Sprint("test", i, ".yaml"), test))
	}
	for _, args := range [][]string{{"check", "rules", "rules.yaml"}, tests} {
		cmd := exec.Command(promtool, args...)
		cmd.Dir = dir
		if said, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", args, err, said)
		}
	}
}

// The cost of evaluating every rule for every trouble grows with the square of their number.
var allRules = flag.Bool("all-rules", false, "also check that each trouble fires no other rule")

// ruleCase is a test of promtool, with the rules that must fire in it.
type ruleCase struct {
	test   map[string]any
	firing []string
}

// ruleTest is one test of promtool: of all rules only the one called fires does, with labels.
func ruleTest(series map[string]string, fires, labels string) ruleCase {
	return rulesTest(series, map[string]string{fires: labels})
}

// rulesTest is ruleTest for several rules, each with its labels.
func rulesTest(series, firing map[string]string) ruleCase {
	var input []map[string]string
	for name, values := range series {
		input = append(input, map[string]string{"series": name, "values": values})
	}
	var checks []map[string]any
	var names []string
	for _, a := range alerts {
		expected := []any{}
		if labels, fires := firing[a.name]; fires {
			names = append(names, a.name)
			with := labelsOf(labels)
			fill := func(text string) string {
				text = strings.Replace(text, "{{ $value | humanizeDuration }}", "2h 0m 30s", 1) // when the disks of these tests are full
				text = strings.Replace(text, "{{ $value }}", "5", 1)                            // the skipped messages
				return labelUse.ReplaceAllStringFunc(text, func(use string) string { return with[labelUse.FindStringSubmatch(use)[1]] })
			}
			annotations := map[string]string{"summary": fill(a.summary), "description": fill(a.next)}
			with["severity"] = a.severity
			expected = append(expected, map[string]any{"exp_labels": with, "exp_annotations": annotations})
		}
		checks = append(checks, map[string]any{"eval_time": "180m", "alertname": a.name, "exp_alerts": expected})
	}
	return ruleCase{map[string]any{"name": fmt.Sprint("trouble: ", firing), "interval": "1m", "input_series": input, "alert_rule_test": checks}, names}
}

var (
	labelUse   = regexp.MustCompile(`{{ \$labels\.(\w+) }}`)
	labelValue = regexp.MustCompile(`(\w+)="([^"]*)"`)
)

func labelsOf(selector string) map[string]string {
	labels := map[string]string{}
	for _, l := range labelValue.FindAllStringSubmatch(selector, -1) {
		labels[l[1]] = l[2]
	}
	return labels
}
