import { useState } from "preact/hooks";
import { useWatch } from "../api";
import { Answer, Command, Field, Table } from "../parts";
import { at, go, useAddress } from "../route";
import { useText, type Words } from "../text";
import type { NameServers as Seen, Route } from "../types";

/** NameServers shows what each of them tells clients, side by side. */
export function NameServers() {
  const t = useText();
  const topic = useAddress().searchParams.get("topic") ?? "";
  const [seen] = useWatch<[Seen]>("/v1/nameservers" + (topic && "?topic=" + encodeURIComponent(topic)));
  const [asked, ask] = useState(topic);
  const show = (e: Event) => {
    e.preventDefault();
    go(at("nameservers") + (asked && "?topic=" + encodeURIComponent(asked)));
  };
  return (
    <>
      <form class="tools" onSubmit={show}>
        <Field label={t("routesOf")}>
          <input value={asked} placeholder={t("allGroups")} size={32} onInput={(e) => ask(e.currentTarget.value)} />
        </Field>
        <button type="submit">{t("show")}</button>
      </form>
      <Answer of={seen}>{(all) => <Routes of={all} topic={topic} />}</Answer>
      <Command words={topic ? ["mqadmin", "topicRoute", "-t", topic] : ["mqadmin", "clusterList"]} />
    </>
  );
}

function Routes(props: { of: Seen; topic: string }) {
  const t = useText();
  const { servers, groups } = props.of;
  const wrong = servers.flatMap((s) => [
    ...(s.error ? [t("serverSilent", { address: s.address, why: s.error })] : []),
    ...Object.entries(s.error ? {} : s.registered).flatMap(([group, why]) => (why === "ok" ? [] : [t("notRegistered", { group, address: s.address, why })])),
  ]);
  const agree = wrong.length === 0 && groups.every((g) => g.shown.every((r) => !r.differs));
  return (
    <>
      {wrong.map((w) => (
        <p class="wrong">{w}</p>
      ))}
      {agree && groups.length > 0 && <p class="well">{t("routesAgree")}</p>}
      {groups.length === 0 && props.topic ? (
        <p class="quiet">{t("noRoute")}</p>
      ) : (
        <Table
          label={t("nameServers")}
          rows={groups}
          id={(g) => g.group}
          columns={[{ name: t("brokerGroup"), show: (g) => g.group, value: (g) => g.group }, ...servers.map((s, i) => ({ name: s.address, show: (g: Seen["groups"][0]) => <Told route={g.shown[i]} /> }))]}
        />
      )}
    </>
  );
}

const differences: Record<string, keyof Words> = {
  silent: "differsSilent", missing: "differsMissing", leader: "differsLeader", followers: "differsFollowers", queues: "differsQueues",
};

function Told(props: { route: Route }) {
  const t = useText();
  const { leader, followers, queues, differs } = props.route;
  return (
    <>
      {leader && <div>{t("leader") + " " + leader}</div>}
      {followers && <div class="quiet" title={followers.join("\n")}>{t("followers", { n: followers.length })}</div>}
      {queues !== undefined && <div class="quiet">{t("queuesHere", { n: queues })}</div>}
      {differs && <div class="deny">{t(differences[differs] ?? "unknown")}</div>}
    </>
  );
}
