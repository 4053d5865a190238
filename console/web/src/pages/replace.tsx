import { useState } from "preact/hooks";
import { ask, path } from "../api";
import { Command, Dialog, useDoing, Wrong } from "../parts";
import { useSaid, useText } from "../text";
import type { Member, Peer } from "../types";

/** TakeIn gives a node that waits with an empty directory the state of its group and a vote, in the place of the member that it was. */
export function TakeIn(props: { member: Member; peers: Peer[] }) {
  const t = useText();
  const said = useSaid();
  const { group, node, id } = props.member;
  const members = (...more: string[]) => path("groups", group, "members", ...more);
  const act = async () => {
    await ask("POST", members(), { node, voter: true });
    for (const old of props.peers.filter((p) => p.node === node && p.id !== id))
      await ask("DELETE", members(old.id)).catch((e) => {
        throw new Error(t("takenInBut", { node, old: old.id, why: said(e.message, e.sentence) }));
      });
  };
  return <Act name={t("takeIn")} node={node} why={t("takeInWhy", { node, group })} command={["raft", "rejoin", node, "--group", group]} act={act} />;
}

/** Remove takes the vote of a member that does not come back. */
export function Remove(props: { group: string; peer: Peer }) {
  const t = useText();
  const { group, peer } = props;
  const act = async () => {
    await ask("DELETE", path("groups", group, "members", peer.id));
  };
  return <Act name={t("removeMember")} node={peer.node} why={t("removeMemberWhy", { node: peer.node, group })} command={["raft", "remove-peer", peer.id, "--group", group]} act={act} />;
}

function Act(props: { name: string; node: string; why: string; command: string[]; act: () => Promise<void> }) {
  const t = useText();
  const [open, set] = useState(false);
  const [run, doing] = useDoing();
  const act = () =>
    run(async () => {
      await props.act();
      set(false);
    });
  return (
    <>
      <button type="button" onClick={() => set(true)}>{props.name}…</button>
      {open && (
        <Dialog title={props.name + ": " + props.node} close={() => set(false)}>
          <p>{props.why}</p>
          {doing.failure && <Wrong failure={doing.failure} />}
          <button type="button" class="act" disabled={doing.busy} onClick={act}>
            {t("doIt")}
          </button>
          <Command words={props.command} />
        </Dialog>
      )}
    </>
  );
}
