// The members of the broker groups and their roles, as a picture.
import { useLink } from "../group";
import { type TextKey, useFormat, useText } from "../text";
import type { Member, Nodes, Peer } from "../types";
import { Icon } from "../ui/icons";
import { Badge, type Tone } from "../ui/layout";

/** MemberRow is a member of a broker group. member is missing if its admin port does not respond, peer if it is not in the Raft configuration. */
export interface MemberRow {
  group: string;
  node: string;
  role: string;
  member?: Member;
  peer?: Peer;
  /** behind is the number of committed log entries that the member has not applied. */
  behind?: number;
}

const contactMax = 15_000; // ms

/** absentRole is the role of a member that has not answered. One whose admin port listens on loopback was not asked, and only its leader knows whether it is there. */
function absentRole(peer: Peer, leaderAnswered: boolean): string {
  if (peer.leader) return "leader";
  if (peer.admin) return "unreachable";
  if (!leaderAnswered) return "unknown";
  return peer.last_contact_ms >= 0 && peer.last_contact_ms < contactMax ? "follower" : "unreachable";
}

/** memberRows lists the members of all broker groups, including those that do not respond. */
export function memberRows(nodes: Nodes): MemberRow[] {
  const members = nodes.members ?? [];
  const rows: MemberRow[] = members.map((member) => {
    const { group, node, role } = member;
    const committed = Math.max(...members.filter((m) => m.group === group).map((m) => m.commit_index));
    return { group, node, role, member, peer: nodes.raft[group]?.members.find((p) => p.id === member.id), behind: Math.max(0, committed - member.applied_index) };
  });
  for (const [group, raft] of Object.entries(nodes.raft))
    for (const peer of raft.members)
      if (!rows.some((r) => r.group === group && r.node === peer.node)) rows.push({ group, node: peer.node, role: absentRole(peer, rows.some((r) => r.group === group && r.role === "leader" && r.member)), peer });
  return rows.sort((a, b) => a.group.localeCompare(b.group) || a.node.localeCompare(b.node, "en", { numeric: true }));
}

const roles: Record<string, [TextKey, Tone?] | undefined> = {
  unknown: ["unknown"], leader: ["leader", "info"], follower: ["follower", "ok"], candidate: ["candidate", "warning"], waiting: ["waitingToJoin", "warning"],
  installing: ["installingSnapshot", "warning"], starting: ["starting", "warning"], stopped: ["stopped", "critical"], unreachable: ["unreachable", "critical"],
};

export function RoleBadge(props: { of: MemberRow }) {
  const t = useText();
  const { role, member, peer } = props.of;
  const [label, tone] = roles[role] ?? [];
  return (
    <span>
      <span class="role">
        <Badge tone={tone}>
          {role === "leader" && <Icon name="leader" />}
          {label ? t(label) : role}
        </Badge>
      </span>{" "}
      {member?.drained && <Badge tone="warning">{t("drained")}</Badge>}
      {peer && !peer.voter && <Badge>{t("nonVoter")}</Badge>}
    </span>
  );
}

/** Topology draws each broker group: its leader on top, connected to the other members. If nodes have members of several, it draws each node with its members. */
export function Topology(props: { nodes: Nodes }) {
  const t = useText();
  const rows = memberRows(props.nodes);
  const groups = [...new Set(rows.map((r) => r.group))];
  const nodes = [...new Set(rows.map((r) => r.node))];
  if (nodes.length < rows.length) return <div class="hosts">{nodes.map((node) => <HostBox key={node} of={rows.filter((r) => r.node === node)} />)}</div>;
  return (
    <div class="topologies">
      {groups.map((group) => {
        const members = rows.filter((r) => r.group === group);
        const tiers = [members.filter((r) => r.role === "leader"), members.filter((r) => r.role !== "leader")].filter((tier) => tier.length > 0);
        return (
          <figure key={group}>
            <div class="topology">
              {tiers.map((tier) => (
                <ul>
                  {tier.map((row) => (
                    <li key={row.node}>
                      <NodeBox of={row} />
                    </li>
                  ))}
                </ul>
              ))}
            </div>
            <figcaption class="note">{t("groupTerm", { group, term: Math.max(0, ...members.map((r) => r.member?.term ?? 0)) })}</figcaption>
          </figure>
        );
      })}
    </div>
  );
}

function NodeBox(props: { of: MemberRow }) {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const { group, node, role, member } = props.of;
  return (
    <a class={"node" + (role === "leader" ? " is-leader" : role === "unreachable" ? " is-down" : "")} href={link("nodes", node, group)}>
      <span class="row">
        <strong>{node}</strong>
        <RoleBadge of={props.of} />
      </span>
      <span class="note">{member ? t("nodeSummary", { n: member.connections, size: f.bytes(member.log_bytes) }) : t(role === "unreachable" || props.of.peer?.admin ? "noResponse" : "adminHidden")}</span>
    </a>
  );
}

/** HostBox shows one node with the role that it has in each of its broker groups. */
function HostBox(props: { of: MemberRow[] }) {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const { node, peer } = props.of[0];
  const members = props.of.flatMap((r) => r.member ?? []);
  const down = members.length === 0 && (!!peer?.admin || props.of.every((r) => r.role === "unreachable"));
  const total = (value: (m: Member) => number) => members.reduce((sum, m) => sum + value(m), 0);
  return (
    <a class={down ? "node is-down" : "node"} href={link("nodes", node)}>
      <strong>{node}</strong>
      <span class="note">{members.length > 0 ? t("nodeSummary", { n: total((m) => m.connections), size: f.bytes(total((m) => m.log_bytes)) }) : t(down ? "noResponse" : "adminHidden")}</span>
      {props.of.map((row) => (
        <span class="row" key={row.group}>
          <span class="breakable">{row.group}</span>
          <RoleBadge of={row} />
        </span>
      ))}
    </a>
  );
}
