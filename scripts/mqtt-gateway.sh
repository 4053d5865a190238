#!/usr/bin/env bash
# Builds rocketmq-mqtt, which is not on Maven Central, and prints the class path of its gateway. Needs git, Java 8 or newer and Maven.
# MQTT_SOURCE is its git repository; the default is Apache's on GitHub. Exit 3 if that cannot be fetched.
set -euo pipefail

commit=6847f21fe5813dfd4215ce9c884cb2a97cfdc267
tree=$(cd "$(dirname "$0")/../test/compat" && pwd)/target/rocketmq-mqtt-$commit

if [ ! -f "$tree.built" ]; then
  rm -rf "$tree"
  GIT_TERMINAL_PROMPT=0 git clone -q --no-checkout "${MQTT_SOURCE:-https://github.com/apache/rocketmq-mqtt}" "$tree" >&2 || exit 3
  git -C "$tree" checkout -q "$commit" >&2
  MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS:-}" mvn -q -B -f "$tree/pom.xml" -pl mqtt-cs -am \
    -Dmaven.test.skip=true -Dcheckstyle.skip -Drat.skip -Djacoco.skip -Dremoteresources.skip -DincludeScope=runtime package dependency:copy-dependencies >&2
  touch "$tree.built"
fi
echo "$tree/mqtt-cs/target/classes:$tree/mqtt-cs/target/dependency/*:$tree/distribution/conf"
