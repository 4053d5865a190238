import { useState } from "preact/hooks";
import { ask, path, useWatch } from "../api";
import { Answer, Command, Dialog, Table, useDoing, Wrong } from "../parts";
import { useFormat, useText, type Words } from "../text";
import type { Member, Nodes as Seen, Peer } from "../types";
import { Remove, TakeIn } from "./replace";

export function Nodes() {
  const [nodes] = useWatch<[Seen]>("/v1/nodes");
  return <Answer of={nodes}>{(seen) => <Members nodes={seen} all />}</Answer>;
}

type Row = { group: string; node: string; member?: Member; peer?: Peer };

/** Members shows all members of all broker groups, those that do not answer, too. */
export function Members(props: { nodes: Seen; all?: boolean }) {
  const t = useText();
  const f = useFormat();
  const rows: Row[] = props.nodes.members.map((m) => ({ group: m.group, node: m.node, member: m, peer: props.nodes.raft[m.group]?.members.find((p) => p.id === m.id) }));
  for (const [group, raft] of Object.entries(props.nodes.raft))
    for (const peer of raft.members) if (!rows.some((r) => r.group === group && r.node === peer.node)) rows.push({ group, node: peer.node, peer });
  const ahead = (r: Row) => Math.max(...props.nodes.members.filter((m) => m.group === r.group).map((m) => m.commit_index));
  const role = (r: Row) => {
    const is = r.member?.role ?? (r.peer?.leader ? "leader" : "unreachable");
    return <span class={"role " + is}>{is in roles ? t(is as keyof Words) : is}</span>;
  };
  const columns = [
    { name: t("brokerGroup"), show: (r: Row) => r.group },
    { name: t("node"), show: (r: Row) => r.node },
    { name: t("role"), show: role },
    { name: t("term"), show: (r: Row) => r.member?.term ?? "–", number: true },
    { name: t("behind"), show: (r: Row) => (r.member ? f.number(Math.max(0, ahead(r) - r.member.applied_index)) : "–"), number: true },
    { name: t("log"), show: (r: Row) => (r.member ? f.bytes(r.member.log_bytes) : "–"), number: true },
    { name: t("clients"), show: (r: Row) => (r.member ? f.number(r.member.connections) : "–"), number: true },
  ];
  const more = [
    { name: t("nameServers"), show: (r: Row) => registered(r, t) },
    { name: t("address"), show: (r: Row) => r.member?.address ?? r.peer?.address },
    { name: t("build"), show: (r: Row) => r.member?.build ?? "–" },
    { name: t("since"), show: (r: Row) => f.time(r.member?.started) },
    { name: "", show: (r: Row) => <Actions row={r} peers={props.nodes.raft[r.group]?.members ?? []} /> },
  ];
  return <Table label={t("nodes")} rows={rows} id={(r) => r.group + "/" + r.node} columns={props.all ? [...columns, ...more] : columns} />;
}

function Actions(props: { row: Row; peers: Peer[] }) {
  const { group, node, member, peer } = props.row;
  if (member?.role === "waiting") return <TakeIn member={member} peers={props.peers} />;
  if (member?.role === "follower") return <Lead group={group} node={node} />;
  return !member && peer && !peer.leader ? <Remove group={group} peer={peer} /> : null;
}

const roles = { leader: 1, follower: 1, candidate: 1, waiting: 1, installing: 1, stopped: 1, starting: 1, unreachable: 1 };

function registered(r: Row, t: ReturnType<typeof useText>) {
  const all = Object.entries(r.member?.namesrv ?? {});
  const wrong = all.filter(([, is]) => is !== "ok");
  return <span title={wrong.map((w) => w.join(": ")).join("\n")}>{t("ofNameServers", { known: all.length - wrong.length, all: all.length })}</span>;
}

function Lead(props: { group: string; node: string }) {
  const t = useText();
  const [open, set] = useState(false);
  const [run, doing] = useDoing();
  const act = () =>
    run(async () => {
      await ask("POST", path("groups", props.group, "raft", "transfer"), { to: props.node });
      set(false);
    });
  return (
    <>
      <button type="button" onClick={() => set(true)}>{t("lead")}…</button>
      {open && (
        <Dialog title={t("lead") + ": " + props.node} close={() => set(false)}>
          <p>{t("leadWhy", { node: props.node, group: props.group })}</p>
          {doing.failure && <Wrong failure={doing.failure} />}
          <button type="button" class="act" disabled={doing.busy} onClick={act}>
            {t("doIt")}
          </button>
          <Command words={["raft", "transfer-leader", "--group", props.group, "--to", props.node]} />
        </Dialog>
      )}
    </>
  );
}
