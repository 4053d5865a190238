import { useWatch } from "../api";
import { useLink } from "../group";
import { diskTone } from "../history";
import { useFormat, useText } from "../text";
import type { Member, Nodes } from "../types";
import { Card, Loaded, Meter, Page, Time } from "../ui/layout";
import { Table } from "../ui/table";
import { FloatingCard } from "./floating";
import { MemberActions } from "./membership";
import { TierCard } from "./tier";
import { type MemberRow, memberRows, RoleBadge, Topology } from "./topology";

export function NodesPage() {
  const t = useText();
  const [nodes] = useWatch<[Nodes]>("/v1/nodes");
  return (
    <Page title={t("nodes")} description={t("nodesHelp")}>
      <Loaded of={nodes}>
        {(all) => (
          <>
            <Card>
              <Topology nodes={all} />
            </Card>
            <MemberTable rows={memberRows(all)} nodes={all} main />
            <FloatingCard of={all.floating ?? []} />
            <TierCard nodes={all} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

export function MemberTable(props: { rows: MemberRow[]; nodes: Nodes; main?: boolean }) {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  return (
    <Table
      label={t("nodes")}
      main={props.main}
      rows={props.rows}
      id={(r) => r.group + "/" + r.node}
      columns={[
        { name: t("node"), value: (r) => r.node, show: (r) => <a href={link("nodes", r.node, r.group)}>{r.node}</a> },
        { name: t("brokerGroup"), value: (r) => r.group },
        { name: t("role"), value: (r) => r.role, show: (r) => <RoleBadge of={r} /> },
        { name: t("address"), value: (r) => r.member?.address ?? r.peer?.address },
        { name: t("entriesBehind"), hint: t("entriesBehindHint"), value: (r) => r.behind, kind: "number" },
        { name: t("logSize"), value: (r) => r.member?.log_bytes, show: (r) => f.bytes(r.member?.log_bytes), kind: "number" },
        { name: t("diskUsage"), value: (r) => diskFraction(r.member), show: (r) => <DiskUsage of={r.member} />, kind: "number" },
        { name: t("version"), value: (r) => r.member?.build, show: (r) => <span class="clip narrow" title={r.member?.build}>{r.member?.build ?? "–"}</span> },
        { name: t("started"), value: (r) => r.member?.started, show: (r) => <Time of={r.member?.started} relative /> },
        { name: t("actions"), show: (r) => <MemberActions row={r} nodes={props.nodes} />, kind: "actions" },
      ]}
    />
  );
}

function diskFraction(member?: Member): number | undefined {
  return member?.disk_total_bytes ? 1 - (member.disk_free_bytes ?? 0) / member.disk_total_bytes : undefined;
}

function DiskUsage(props: { of?: Member }) {
  const t = useText();
  const f = useFormat();
  const fraction = diskFraction(props.of);
  if (fraction === undefined) return <>–</>;
  return (
    <span class="with-meter" title={t("diskFreeOf", { free: f.bytes(props.of?.disk_free_bytes ?? 0), total: f.bytes(props.of?.disk_total_bytes) })}>
      {Math.round(fraction * 100)}% <Meter fraction={fraction} tone={diskTone(fraction)} />
    </span>
  );
}
