import type { ComponentChildren } from "preact";
import { merged, type Parts, useLink, useShown } from "../group";
import { Findings, useHealth } from "../health";
import { DiskTile, HistoryCharts, LatencyTile, RateTile, sumHistories, useRange } from "../history";
import { useFormat, useText } from "../text";
import type { History, Member, Nodes } from "../types";
import { Badge, Card, Facts, Loaded, Notice, Page, Tile, Time } from "../ui/layout";
import { MemberActions } from "./membership";
import { MemberTable } from "./nodes";
import { TierBadge } from "./tier";
import { memberRows, RoleBadge } from "./topology";

/** NodePage shows the members of the shown broker groups that run on a node. */
export function NodePage(props: { name: string }) {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const shown = useShown();
  const [health, nodes, histories] = useHealth<[Nodes, Parts<History>]>("", "/v1/nodes", "/series?" + new URLSearchParams({ range: useRange(), node: props.name }));
  const rows = nodes.value ? memberRows(nodes.value).filter((r) => shown.includes(r.group) && r.node === props.name) : [];
  const only = rows.length === 1 && rows[0];
  const members = rows.flatMap((r) => r.member ?? []);
  const isOwn = (part: { group: string }) => rows.some((r) => r.group === part.group);
  const history = sumHistories(merged(histories, (all) => (all.some(isOwn) ? all.filter(isOwn) : all)));
  const missing = history.failure?.groups?.filter(isOwn).map((x) => x.group) ?? [];
  const latest = history.value?.latest ?? {};
  return (
    <Page title={props.name} parent={{ label: t("nodes"), href: link("nodes") }} badges={only && <RoleBadge of={only} />} actions={only && nodes.value && <MemberActions row={only} nodes={nodes.value} />}>
      <Findings of={health.value?.findings.filter((x) => x.params?.node === props.name) ?? []} />
      <Loaded of={nodes}>{() => rows.length === 0 && <Notice tone="critical">{t("noSuchNode", { group: shown.join(", ") })}</Notice>}</Loaded>
      {members.length > 0 && (
        <>
          {missing.length > 0 && <Notice tone="warning">{t("summaryIncomplete", { groups: missing.join(", ") })}</Notice>}
          <dl class="tiles">
            <RateTile label={t("messagesIn")} rate={latest.in} note={t("storedAsLeader")} />
            <RateTile label={t("messagesOut")} rate={latest.out} note={t("deliveredByNode")} />
            <LatencyTile of={history.value} />
            <Tile label={t("connections")} value={f.number(members.reduce((sum, m) => sum + m.connections, 0))} />
            <DiskTile label={t("diskUsage")} used={(members[0].disk_total_bytes ?? 0) - (members[0].disk_free_bytes ?? 0)} total={members[0].disk_total_bytes} />
          </dl>
          <HistoryCharts of={history} charts={["throughput", "refused", "latency", "disk", "connections"]} />
        </>
      )}
      {rows.length > 1 && nodes.value && <MemberTable rows={rows} nodes={nodes.value} />}
      {members.map((member) => (
        <Details key={member.group} of={member} />
      ))}
    </Page>
  );
}

function Details(props: { of: Member }) {
  const t = useText();
  const f = useFormat();
  const m = props.of;
  const registrations = Object.entries(m.namesrv).map(([address, state]) => (
    <div>
      {address} <Badge tone={state === "ok" ? "ok" : "critical"} title={state}>{t(state === "ok" ? "registered" : "unregistered")}</Badge>
    </div>
  ));
  const { topic, consumer_group: consumer = "" } = m.log_holder ?? {};
  const holder: [string, string][] = topic ? [[t("oldestUnread"), t(consumer ? "unreadBy" : "unreadByAnyone", { topic, consumer })]] : [];
  const tier: [string, ComponentChildren][] = m.tier ? [[t("tier"), <TierBadge of={m.tier} />]] : [];
  return (
    <Card title={t("details")}>
      <Facts
        of={[
          [t("brokerGroup"), m.group],
          [t("clientAddress"), m.address],
          [t("adminAddress"), m.admin],
          [t("version"), m.build],
          [t("started"), <Time of={m.started} />],
          [t("term"), f.number(m.term)],
          [t("commitIndex"), f.number(m.commit_index)],
          [t("appliedIndex"), f.number(m.applied_index)],
          [t("logSize"), f.bytes(m.log_bytes)],
          ...holder,
          ...tier,
          [t("nameServers"), registrations.length > 0 ? registrations : "–"],
        ]}
      />
    </Card>
  );
}
