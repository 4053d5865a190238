#!/usr/bin/env bash
# Regenerates the golden tables in cmd/internal/access/testdata/rocketmq4 with the ACL module of RocketMQ 4.9.8.
# Run it after changing an input file in that directory. Needs Java 25 and Maven.
set -euo pipefail

cd "$(dirname "$0")"
data=$(cd ../../../cmd/internal/access/testdata/rocketmq4 && pwd)
mvn -q -B compile dependency:copy-dependencies
java -cp 'target/classes:target/dependency/*' org.raftmq.compat.Decisions "$data"
java -cp 'target/classes:target/dependency/*' org.raftmq.compat.LoadedAccounts "$data"
