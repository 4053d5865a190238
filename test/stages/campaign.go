package main

import (
	"cmp"
	"fmt"
	"os"
)

// search is what the campaign adds to CI. It runs the stock clients in further set-ups, looks for rare faults with more
// seeds, shows that the tests find the known ones, and measures pauses while nothing else runs. Unless full is set, it
// takes a sample of the seeds, the mutants and the fail-overs.
func search(full bool) []phase {
	divisor, hours := 5, "0"
	if full {
		divisor, hours = 1, "1"
	}
	seeds := func(all int) string { return fmt.Sprint(max(all/divisor, 1)) }
	sampled := func(text string) string {
		if full {
			return ""
		}
		return text
	}
	return []phase{
		{lanes: 2, stages: withOwnPorts(realTimeStages()), background: virtualTimeStages(seeds)},
		{lanes: 1, stages: []stage{
			{name: "rounds", script: sampled("SCALE=0.2 PARTS='cluster sim sweeps' ") + "scripts/campaign.sh " + cmp.Or(os.Getenv("HOURS"), hours)},
			{name: "stress", tests: &goTest{env: lessGC, flags: "-short -timeout 2h -count=" + seeds(20), packages: shortTests.tests.packages}},
			{name: "mutants", script: "scripts/mutants.sh" + sampled(" -sample 40")},
			{name: "latency", script: sampled("ONLY=V$(shuf -n1 -e 1 2 3 4 5 6 7 8 10)_ ") + "scripts/measure/availability.sh 5"},
			{name: "failover-table", script: "ALLOW_BUSY=1 scripts/measure/failover.sh count=1 table" +
				sampled(" setups=$(shuf -n1 -e floating haproxy proxy neither) faults=$(shuf -n1 -e kill freeze power partition rolling)")},
			{name: "size", script: "ALLOW_BUSY=1 scripts/measure/size.sh" + sampled(" 300 3000")},
			{name: "overload", script: "scripts/overload.sh" + sampled(" 2")},
			// These start many JVMs or clients at once, which time out beside other suites.
			{name: "grpc-defaults", tests: &goTest{dir: "test/compat/v5", flags: "-parallel 4 -timeout 20m", packages: ".",
				args: "-request-timeout 3s -anonymous"}},
			{name: "grpc-groups", tests: &goTest{dir: "test/compat/v5", flags: "-timeout 20m", packages: ".", args: "-groups 2 -own-proxy -swap-zones"}},
			{name: "default-consumers", tests: &goTest{flags: "-timeout 30m", packages: "./test/defaults", args: "-java 5.5.1"}},
			{name: "credentials", tests: &goTest{env: `COMPAT_CLIENTS='java-4.9.8 java-5.5.1 spring-2.3.6 node cpp'`, dir: "test/compat",
				flags: "-timeout 20m -run 'TestAccessOfStockClients|TestFeaturesWithCredentials'", packages: "."}},
			{name: "remoting-proxy", tests: &goTest{dir: "test/compat", flags: "-timeout 20m -run TestClientsThroughAProxy", packages: ".",
				args: "-proxy 'go java-4.9.8 java-5.5.1 node cpp'"}},
			{name: "proxied-versions", tests: &goTest{flags: "-timeout 40m", packages: "./test/clientversions", args: "-table -proxy"}},
			{name: "migration", script: "scripts/migration-check.sh version=5.5.0 && scripts/migration-check.sh version=4.9.7"},
			{name: "migration-guide", script: "scripts/migration-guide.sh"},
			{name: "migration-producers", script: "scripts/migration-check.sh order=producers"},
			{name: "migration-dledger", script: "scripts/migration-check.sh from=dledger"},
			{name: "integrations", tests: &goTest{flags: "-timeout 30m -run TestIntegrations", packages: "./test/cluster", args: "-integrations"}},
			{name: "transcripts", script: "go run ./test/manual"}, // on the default ports
			{name: "rocketmq-image", script: "scripts/rocketmq-image.sh"},
			{name: "docker", script: "scripts/docker.sh"},
			{name: "kubernetes", script: "scripts/kubernetes.sh"},
			{name: "fuzz", script: lessGC + "scripts/fuzz.sh " + seeds(20)},
		}},
	}
}

// withOwnPorts gives the stages of each suite of stock clients different ports, so that they can run side by side.
func withOwnPorts(stages []stage) []stage {
	ranges := map[string]*struct{ next, size int }{"test/compat": {23000, 500}, "test/compat/v5": {27500, 100}}
	for _, s := range stages {
		if s.tests != nil && ranges[s.tests.dir] != nil {
			ports := ranges[s.tests.dir]
			s.tests.env = fmt.Sprintf("PORT_BASE=%d %s", ports.next, s.tests.env)
			ports.next += ports.size
		}
	}
	return stages
}

// realTimeStages run real processes, and wait for much of their time.
func realTimeStages() []stage {
	return []stage{
		{name: "nodes", tests: &goTest{flags: "-timeout 40m", packages: "./cmd/internal/nodes", args: "-processes"}},
		{name: "bucket", tests: &goTest{env: `COMPAT_JAVA='4.9.8 5.5.1'`, flags: "-timeout 30m -run 'TestStockClientsThroughARestore|TestStockClientsReplay'",
			packages: "./test/s3", args: "-restore"}},
		{name: "light-queues", tests: &goTest{dir: "test/compat", flags: "-timeout 30m -run TestJavaOnLightQueues", packages: ".", args: "-light 5.5.1"}},
		{name: "resize", tests: &goTest{dir: "test/compat", flags: "-timeout 20m -run TestResizeAndRetire", packages: ".", args: "-resize 5.5.1"}},
		{name: "static-topics", tests: &goTest{dir: "test/compat", flags: "-timeout 20m -run 'TestStreamsCounts|TestStockClientsOnAStaticTopic'",
			packages: ".", args: "-static"}},
		{name: "mqadmin", tests: &goTest{dir: "test/compat", flags: "-timeout 20m -run TestMQAdminBesideOurs", packages: ".", args: "-mqadmin-all"}},
		{name: "grpc-lite", tests: &goTest{dir: "test/compat/v5", flags: "-timeout 20m -run 'TestLiteTopics|TestLeaderDies'",
			packages: ".", args: "-groups 2 -lite"}},
		{name: "standby", tests: &goTest{flags: "-timeout 20m -run TestJavaClientsFollowAPromotion", packages: "./test/s3",
			args: "-standby 16 -port-base 29500"}},
		{name: "resize-grpc", tests: &goTest{dir: "test/compat/v5", flags: "-timeout 20m -run TestOrderSurvivesAResize",
			packages: ".", args: "-groups 2 -resize go"}},
		{name: "compaction", tests: &goTest{dir: "test/compat", flags: "-timeout 20m -run TestCompactedTopic", packages: ".", args: "-compaction"}},
		{name: "priorities", tests: &goTest{dir: "test/compat/v5", flags: "-timeout 20m -run 'TestPriorities|TestBehindRocketMQsProxy//priorities'",
			packages: ".", args: "-groups 2 -priorities"}},
		{name: "rotation", tests: &goTest{dir: "test/compat", flags: "-timeout 20m -run TestCredentialsAreReplaced", packages: ".",
			args: "-rotation '4.9.8 5.5.1'"}},
		{name: "deployment", tests: &goTest{dir: "test/compat", flags: "-timeout 20m -run TestSkipsOfADeployment", packages: ".", args: "-deployment 4.9.8"}},
		{name: "canary", tests: &goTest{dir: "test/compat/v5", flags: "-timeout 20m -run TestDeploymentsSkipNothing", packages: ".", args: "-canary -groups 3"}},
		{name: "full-disks-java", tests: &goTest{flags: "-timeout 20m -run TestFullDisksRefuseSends", packages: "./test/cluster", args: "-java 5.5.1"}},
		{name: "wiped-disk-java", tests: &goTest{flags: "-timeout 20m -run TestAWipedNodeRepairsItself", packages: "./test/cluster", args: "-java 5.5.1"}},
		{name: "site", script: "make docs"},
		{name: "alerts", tests: &goTest{flags: "-timeout 20m -run TestEachRuleFires", packages: "./cmd/internal/boards", args: "-all-rules"}},
	}
}

// virtualTimeStages keep a core busy, and have no deadline in real time but that of "go test".
func virtualTimeStages(seeds func(all int) string) []stage {
	return []stage{
		{name: "combination-histories", tests: &goTest{flags: "-timeout 60m -run TestHistories", packages: "./cmd/internal/histories",
			args: "-histories " + seeds(100)}},
		{name: "manual", tests: &goTest{flags: "-timeout 60m -run TestManual", packages: "./cmd/internal/histories", args: "-whole-manual"}},
		{name: "long-retention", tests: &goTest{packages: "./test/tier",
			flags: "-timeout 60m -run 'TestUnacknowledgedMessageDelaysExpiry|TestShortenedRetentionCanBeUndoneForAWhile'"}},
		{name: "apply-many", tests: &goTest{flags: "-timeout 60m -run TestApplySurvives", packages: "./cmd/internal/contract", args: "-declared-topics 10000"}},
		{name: "catalog-losses", tests: &goTest{flags: "-timeout 60m -run TestRepeatedLosses", packages: "./test/catalog", args: "-losses " + seeds(50)}},
		{name: "resize-histories", tests: &goTest{flags: "-timeout 60m -run TestResizeHistories", packages: "./test/catalog", args: "-resizes " + seeds(10)}},
		{name: "priority-histories", tests: &goTest{flags: "-timeout 60m -run TestHistories", packages: "./test/priority", args: "-histories " + seeds(100)}},
		{name: "static-histories", tests: &goTest{flags: "-timeout 60m -run 'TestRacingTools|TestKVUnderFaults'", packages: "./test/catalog",
			args: "-static-seeds " + seeds(50) + " -kv-seeds " + seeds(50)}},
		{name: "light-histories", tests: &goTest{flags: "-timeout 60m -run TestLightQueueHistories", packages: "./test/light",
			args: "-queue-histories " + seeds(100)}},
		{name: "lite", tests: &goTest{flags: "-timeout 60m -run 'TestLiteHistories|TestLiteScale|TestLeasesBecome'", packages: "./test/light",
			args: "-lite-histories " + seeds(150) + " -lite-topics 1000000 -lite-clients 10000 -lite-sends 20000 -long-holds"}},
		{name: "compaction-histories", tests: &goTest{flags: "-timeout 60m -run 'TestCompactionHistories|TestManyCompactedKeys'", packages: "./test/tier",
			args: "-histories " + seeds(20) + " -compacted-keys 1000000"}},
		{name: "many-subscriptions", tests: &goTest{flags: "-timeout 60m -run TestUnchangedHeartbeats", packages: "./cmd/internal/contract",
			args: "-consumer-groups 2000"}},
		{name: "large-cluster", tests: &goTest{flags: "-timeout 60m -run TestADeadNodeOfALargeCluster",
			packages: "./cmd/internal/node/agent", args: "-groups 100 -nodes 30"}},
		{name: "moves", tests: &goTest{flags: "-timeout 60m", packages: "./cmd/internal/node/agent", args: "-every-step -histories " + seeds(50)}},
		{name: "light-state", tests: &goTest{flags: "-timeout 60m -run TestTableAgainstModel", packages: "./broker/state/light", args: "-seeds " + seeds(200)}},
		{name: "bucket-size", tests: &goTest{flags: "-timeout 60m -run TestBucketHoldsLittleMore", packages: "./test/tier", args: "-time-scale 60"}},
	}
}
