// The actions on a member of a broker group: transfer leadership, rejoin and remove.
import { path, request } from "../api";
import { useServerText, useText } from "../text";
import type { Nodes } from "../types";
import { Command } from "../ui/command";
import { DialogButton, FormDialog } from "../ui/forms";
import type { MemberRow } from "./topology";

/** MemberActions is the button for the action that fits a member's role, if there is one. */
export function MemberActions(props: { row: MemberRow; nodes: Nodes }) {
  const t = useText();
  const translate = useServerText();
  const { group, node, member, peer } = props.row;
  const members = (...more: string[]) => path("groups", group, "members", ...more);

  // A node that lost its data joins as a new member. The member that it was before is then removed.
  const rejoin = async () => {
    await request("POST", members(), { node, voter: true });
    for (const old of (props.nodes.raft[group]?.members ?? []).filter((p) => p.node === node && p.id !== member?.id))
      await request("DELETE", members(old.id)).catch((e) => {
        if (e.status === 404) return; // the cluster has removed it by itself
        throw new Error(t("rejoinedPartly", { node, old: old.id, why: translate(e.message, e.sentence) }));
      });
  };
  const action = (verb: string, help: string, command: string[], submit: () => Promise<unknown>, danger = false) => (
    <DialogButton key={verb} label={verb} class={danger ? "destructive" : undefined}>
      {(close) => (
        <FormDialog title={verb + ": " + node} verb={verb} submit={submit} close={close} danger={danger} command={<Command words={["raft", ...command, "--group", group]} />}>
          <p>{help}</p>
        </FormDialog>
      )}
    </DialogButton>
  );

  if (member?.role === "waiting") return action(t("rejoin"), t("rejoinHelp", { node, group }), ["rejoin", node], rejoin);
  if (member?.role === "follower")
    return action(t("makeLeader"), t("makeLeaderHelp", { node, group }), ["transfer-leader", "--to", node], () => request("POST", path("groups", group, "raft", "transfer"), { to: node }));
  if (peer && props.row.role === "unreachable") return action(t("removeMember"), t("removeMemberHelp", { node, group }), ["remove-peer", peer.id], () => request("DELETE", members(peer.id)), true);
  return null;
}
