#!/usr/bin/env bash
# Builds the Java compatibility programs with one version of RocketMQ's client and runs them against a cluster.
#
#   compat-java.sh VERSION NAMESRV [extra] [CASE...]        the cases, one JSON line each; exit 1 if any fails
#   compat-java.sh VERSION NAMESRV pair [key=value...]      the producer and consumer for fail-over runs
#   compat-java.sh VERSION NAMESRV admin                    mqadmin commands from the standard input: a line each, its words separated by tabs
#   compat-java.sh VERSION NAMESRV access                   what users may do: one thing a line, as for admin (AccessRun.java)
#   compat-java.sh VERSION NAMESRV ordered ARGUMENTS        ordered clients for a resize (OrderedRun.java)
#   compat-java.sh VERSION NAMESRV replay GROUP TOPIC TAGS PAUSE   a pull consumer that prints what it reads (Replay.java)
#   compat-java.sh VERSION NAMESRV backlog TOPIC GROUP USER PASSWORD   ordered sends and a lagging consumer, until the input ends (OrderedLoad.java)
#   compat-java.sh VERSION NAMESRV priorities TOPIC GROUP BACKLOG   priority messages and a pop consumer (PriorityRun.java)
#   compat-java.sh VERSION NAMESRV light PARENT QUEUE POP_GROUP   consumers of a light queue (LightRun.java)
#   compat-java.sh VERSION NAMESRV deployment TOPIC GROUP QUEUES   a release that adds a tag (DeploymentRun.java)
#   compat-java.sh VERSION NAMESRV fill TOPIC GROUP         a producer and a consumer for filling disks (FillRun.java)
#   compat-java.sh VERSION NAMESRV driver                   clients with default settings that follow requests (Driver.java)
#   compat-java.sh VERSION NAMESRV overload TOPIC MINUTES SIZE CAPACITY   bursts beyond what a cluster takes (OverloadRun.java)
#   compat-java.sh VERSION build                            only builds; exit 3 if what it needs cannot be fetched
#
# VERSION is the client's, or spring-VERSION for Spring's starter, whose cases are for fail-over runs, too.
# JAVA_OPTS is passed to the JVM (for example -Drocketmq.serialize.type=ROCKETMQ). Needs Java 25 and Maven.
set -euo pipefail

project=$(cd "$(dirname "$0")/../test/compat/java" && pwd)
usage() { sed -n '2,20s/^# \{0,1\}//p' "$0" >&2; exit 2; }
[ $# -ge 2 ] || usage
version=$1 namesrv=$2
shift 2
target=$project/target/$version
pom=$project/pom.xml property=rocketmq.version class=Main
case $version in spring-*) pom=$project/spring/pom.xml property=starter.version class=SpringMain ;; esac

# build does nothing if no source changed since it succeeded. It runs Maven without network first: it is quick, and works
# where everything was fetched before. Maven Central drops a connection now and then, hence the repetitions, later each time.
build() {
  [ -f "$target.built" ] && [ -z "$(find "$project/src" "$pom" -newer "$target.built" -print -quit)" ] && return
  local goals=(-q -B -f "$pom" "-D$property=${version#spring-}" compile dependency:copy-dependencies)
  local pause offline=-o
  rm -rf "$target/classes" # Maven misses changes in the sources that it compiles only because others use them
  for pause in 0 0 5 20; do
    sleep "$pause"
    if MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS:-}" mvn $offline "${goals[@]}" >"$target.log" 2>&1; then
      touch "$target.built"
      return
    fi
    if grep -q "COMPILATION ERROR" "$target.log"; then
      cat "$target.log" >&2
      exit 1
    fi
    offline=
  done
  cat "$target.log" >&2
  exit 3
}

mkdir -p "$project/target"
# Suites that run side by side must not run Maven in the same directory at once.
(
  if command -v flock >/dev/null; then flock 9; fi
  build
) 9>"$target.lock"
[ "$namesrv" = build ] && exit
mode=cases
case ${1:-} in
pair | admin | access | ordered | replay | backlog | priorities | light | deployment | fill | driver | overload)
  mode=$1
  shift
  ;;
esac

# user.home decides where the client keeps its logs and the offsets of broadcasting groups; ROCKETMQ_HOME is where mqadmin
# looks for a logging configuration.
mkdir -p "$target/home/conf"
for name in logback_tools rmq.tools.logback logback; do
  # Other JVMs may be reading the file, so it is written once, by a rename.
  file=$target/home/conf/$name.xml
  [ -s "$file" ] || { echo '<configuration><root level="OFF"/></configuration>' >"$file.$$" && mv "$file.$$" "$file"; }
done
export ROCKETMQ_HOME=$target/home
# The first connection loads many classes, which can take longer than the client's 3 s on a busy machine. The pair and the driver keep the default.
[ "$mode" = pair ] || [ "$mode" = driver ] || JAVA_OPTS="-Dcom.rocketmq.remoting.client.connect.timeout=20000 ${JAVA_OPTS:-}"
# Most of the time goes into loading and compiling classes: the first compiler alone halves it.
exec java -Xms64m -Xmx512m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC "-Duser.home=$target/home" "-Drocketmq.home.dir=$target/home" -Drocketmq.client.logUseSlf4j=true \
  "-Dlogback.configurationFile=$target/home/conf/logback.xml" \
  "-Drocketmq.namesrv.addr=$namesrv" ${JAVA_OPTS:-} -cp "$target/classes:$target/lib/*" "org.raftmq.compat.$class" "$mode" "$namesrv" "$@"
