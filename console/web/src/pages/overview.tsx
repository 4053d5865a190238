// The overview answers two questions: is the cluster healthy, and how busy is it?
import { path, type State } from "../api";
import { type Parts, useLink, useShown } from "../group";
import { Findings, HealthBadge, useHealth } from "../health";
import { DiskTile, HistoryCharts, LatencyTile, RateTile, sumHistories, useRange } from "../history";
import { backlogOf, rowsOf } from "../merge";
import { useFormat, useText } from "../text";
import type { ConsumerTotal, Event, History, Nodes, Summary } from "../types";
import { Card, Empty, ErrorNotice, Loaded, Notice, Page, Tile } from "../ui/layout";
import { Table } from "../ui/table";
import { EventTable, newestFirst } from "./events";
import { GroupStatus } from "./groups";
import { FirstSteps } from "./topics";
import { memberRows, Topology } from "./topology";

const recentEvents = 5;

/** forbidden reports whether the user may not see a part of the page, which is then left out. */
const forbidden = (state: State<unknown>) => state.failure?.status === 403 && state.value === undefined;

export function OverviewPage() {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const shown = useShown();
  const [health, nodes, totals, histories, events, backups] = useHealth<[Nodes, Summary, Parts<History>, Parts<Event[]>, Parts<Event[]>]>(
    "",
    "/v1/nodes",
    shown.length > 1 ? "/v1/summary" : path("groups", shown[0], "summary"),
    "/series?range=" + useRange(),
    `/events?limit=${recentEvents}&kind=-change`,
    "/events?limit=1&kind=backup",
  );
  const history = sumHistories(histories);
  const latest = history.value?.latest ?? {};
  const missing = [...new Set([...(totals.value?.missing ?? []), ...(history.failure?.groups ?? []).map((x) => x.group)])];
  /** lastBackup describes the broker group whose last backup is the oldest. */
  const lastBackup = (parts: Parts<Event[]>) => {
    const without = parts.filter((p) => p.value.length === 0).map((p) => p.group);
    if (without.length > 0) return without.length === parts.length ? t("noBackup") : t("noBackupOf", { groups: without.join(", ") });
    return t("lastBackup", { when: f.relative(parts.map((p) => p.value[0]).sort(newestFirst)[parts.length - 1].time) });
  };
  const summary = [
    nodes.value?.members && t("nodeCount", { n: new Set(memberRows(nodes.value).map((m) => m.node)).size }),
    shown.length > 1 && t("brokerGroupCount", { n: shown.length }),
    totals.value && t("topicCount", { n: totals.value.topics }),
    totals.value && t("groupCount", { n: totals.value.consumers }),
    backups.value && lastBackup(backups.value),
  ];
  return (
    <Page title={t("overview")} badges={<HealthBadge of={health} groupsOnly={health.groupsOnly} />} description={summary.filter((part) => part).join(" · ") || "\u00a0"}>
      <ErrorNotice failure={health.failure} stale={health.value !== undefined} />
      {health.value && <Findings of={health.value.findings} causes={health.value.causes} omitted={health.value.omitted} linked />}
      {missing.length > 0 && <Notice tone="warning">{t("summaryIncomplete", { groups: missing.join(", ") })}</Notice>}
      {totals.value?.topics === 0 && missing.length === 0 && (
        <Card>
          <FirstSteps />
        </Card>
      )}
      {!forbidden(history) && (
        <dl class="tiles">
          <RateTile label={t("messagesIn")} rate={latest.in} note={t("messagesInNote")} />
          <RateTile label={t("messagesOut")} rate={latest.out} note={t("messagesOutNote")} />
          <LatencyTile of={history.value} />
          <Tile label={t("totalLag")} value={totals.value ? f.number(totals.value.lag) : "–"} note={latest.lag_seconds ? t("oldestAge", { t: f.duration(latest.lag_seconds) }) : t("unconsumed")} />
          <DiskTile label={t("fullestDisk")} used={latest.disk_used} total={latest.disk_total} />
        </dl>
      )}
      <HistoryCharts of={history} charts={["throughput", "refused", "lag", "latency"]} />
      <div class="columns">
        {nodes.value && (
          <Card title={t("nodes")} actions={<a href={link("nodes")}>{t("viewAll")}</a>}>
            <Topology nodes={nodes.value} />
          </Card>
        )}
        <div class="fill">
          <Loaded of={totals}>{(all) => <LargestLag groups={all.largest_lag} />}</Loaded>
        </div>
        <div class="fill">
          {totals.value && <BusiestTopics topics={totals.value.busiest_topics} />}
        </div>
        {events.value && <EventTable label={t("recentEvents")} events={rowsOf(events.value, (all) => all).sort(newestFirst)} limit={recentEvents} compact tools={<a href={link("events")}>{t("viewAll")}</a>} />}
      </div>
    </Page>
  );
}

function LargestLag(props: { groups: ConsumerTotal[] }) {
  const t = useText();
  const link = useLink();
  return (
    <Table
      label={t("largestLag")}
      titled
      tools={<a href={link("groups")}>{t("viewAll")}</a>}
      rows={props.groups}
      id={(g) => g.name}
      empty={<Empty icon="groups" title={t("noGroups")} />}
      columns={[
        { name: t("group"), value: (g) => g.name, show: (g) => <a class="clip" href={link("groups", g.name)}>{g.name}</a> },
        { name: t("status"), show: (g) => <GroupStatus of={g} /> },
        { name: t("lag"), value: (g) => g.lag, kind: "number" },
        { name: t("retrying"), value: (g) => backlogOf(g).retrying, kind: "number" },
      ]}
    />
  );
}

function BusiestTopics(props: { topics: Summary["busiest_topics"] }) {
  const t = useText();
  const link = useLink();
  return (
    <Table
      label={t("busiestTopics")}
      titled
      tools={<a href={link("topics")}>{t("viewAll")}</a>}
      rows={props.topics}
      id={(x) => x.name}
      empty={<Empty icon="topics" title={t("noTopics")} />}
      columns={[
        { name: t("topic"), value: (x) => x.name, show: (x) => <a class="clip" href={link("topics", x.name)}>{x.name}</a> },
        { name: t("rateIn"), value: (x) => x.rate_in ?? 0, kind: "number" },
        { name: t("rateOut"), value: (x) => x.rate_out ?? 0, kind: "number" },
        { name: t("messageCount"), value: (x) => x.messages, kind: "number" },
      ]}
    />
  );
}
