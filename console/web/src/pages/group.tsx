import { useState } from "preact/hooks";
import { merged, type Parts, useLink } from "../group";
import { Findings, useHealth } from "../health";
import { HistoryCharts, RateTile, sumHistories, useRange } from "../history";
import { type MergedHistory, backlogOf, type InGroup, mergeConsumer, rowsOf } from "../merge";
import { withParameter } from "../route";
import { useFormat, useText } from "../text";
import type { Consumer, Contradiction, GroupQueue, History, Instances } from "../types";
import { DialogButton } from "../ui/forms";
import { Badge, Empty, Loaded, Notice, Page, Tabs, Tile, Time } from "../ui/layout";
import { type Column, Table } from "../ui/table";
import { ClientTable } from "./clients";
import { useGroupColumn } from "./columns";
import { DeadLetterTab } from "./deadletters";
import { DeleteGroup, GroupForm, liteModeLabels, PauseGroup, ResetOffsets } from "./groupforms";
import { GroupStatus } from "./groups";
import { Subscriptions, subscriptionRows } from "./subscriptions";

export function GroupPage(props: { name: string }) {
  const t = useText();
  const link = useLink();
  const where = "/consumers/" + encodeURIComponent(props.name);
  const [health, groups, histories] = useHealth<[Parts<Consumer>, Parts<History>]>(props.name, where, where + "/series?range=" + useRange());
  const parts = groups.value ?? [];
  const group = merged(groups, mergeConsumer);
  const history = sumHistories(histories);
  const g = group.value;
  const [deleting, setDeleting] = useState<Consumer>(); // the dialog outlives the consumer group, to report broker groups that still have it
  const [pausing, setPausing] = useState<boolean>(); // the dialog outlives its button, to report broker groups that were not changed
  const pausedIn = parts.filter((p) => !p.value.enabled).map((p) => p.group);
  const badges = g && (
    <span>
      <GroupStatus of={g} />
      {g.broadcasts && <Badge title={t("broadcastingHint")}>{t("broadcasting")}</Badge>}
      {g.ordered && <Badge>{t("ordered")}</Badge>}
    </span>
  );
  const actions = g && (
    <>
      <button type="button" class="destructive" aria-haspopup="dialog" onClick={() => setDeleting(g)}>{t("deleteGroup")}</button>
      {g.partlyPaused && <button type="button" aria-haspopup="dialog" onClick={() => setPausing(true)}>{t("pauseGroup")}</button>}
      <button type="button" aria-haspopup="dialog" onClick={() => setPausing(g.enabled)}>{t(g.enabled ? "pauseGroup" : "resumeGroup")}</button>
      <DialogButton label={t("editGroup")}>{(close) => <GroupForm old={g} close={close} />}</DialogButton>
      <DialogButton class="primary" label={t("resetOffsets")}>{(close) => <ResetOffsets of={parts} failed={groups.failed} close={close} />}</DialogButton>
    </>
  );
  // Inconsistent subscriptions and skips have notices of their own, with more detail than the findings.
  const findings = health.value?.findings.filter((x) => x.params?.consumer === props.name && x.id !== "inconsistent_subscriptions" && x.id !== "messages_skipped") ?? [];
  return (
    <Page title={props.name} parent={{ label: t("groups"), href: link("groups") }} badges={badges} actions={actions}>
      <Loaded of={group}>
        {(g) => (
          <>
            {g.contradictions && <InconsistentSubscriptions of={g.contradictions} />}
            {g.instances && <InstanceNotices group={g.name} of={g.instances} />}
            {!g.enabled && <Notice tone="warning">{g.partlyPaused ? t("groupPartlyPaused", { groups: pausedIn.join(", ") }) : t("groupPaused")}</Notice>}
            {g.lite_parent && (
              <Notice tone="info" title={t(liteModeLabels[g.lite_mode ?? "shared"])}>
                {t("liteGroupNote", { topic: g.lite_parent })} <a href={withParameter(link("topics", g.lite_parent), "tab", "light")}>{t("liteTopics")}</a>
              </Notice>
            )}
            <Findings of={findings} />
            <Tiles of={g} history={history.value} />
            {g.lag + backlogOf(g).retrying > 0 && <p class="note">{t("backlogParts", { ready: backlogOf(g).ready, flight: backlogOf(g).in_flight, retrying: backlogOf(g).retrying })}</p>}
            <HistoryCharts of={history} charts={["throughput", "lag", "lagTime"]} />
            <Tabs
              label={t("details")}
              tabs={[
                { id: "queues", label: t("queues"), count: g.queues.length, content: () => <Queues of={rowsOf(parts, (c) => c.queues)} /> },
                { id: "consumers", label: t("consumers"), count: g.members.length, content: () => <ClientTable clients={g.members} empty={t("noConsumersConnected")} /> },
                { id: "subscriptions", label: t("subscriptions"), count: subscriptionRows(g).length, content: () => <Subscriptions of={g} /> },
                { id: "dead-letters", label: t("deadLetters"), count: g.dead_letters, content: () => <DeadLetterTab of={parts} /> },
              ]}
            />
          </>
        )}
      </Loaded>
      {pausing !== undefined && <PauseGroup name={props.name} pause={pausing} close={() => setPausing(undefined)} />}
      {deleting && <DeleteGroup group={g ?? deleting} close={() => setDeleting(undefined)} />}
    </Page>
  );
}

function Tiles(props: { of: Consumer; history?: MergedHistory }) {
  const t = useText();
  const f = useFormat();
  const g = props.of;
  const incoming = props.history?.latest.in;
  return (
    <dl class="tiles">
      <Tile label={t("lag")} value={f.number(g.lag)} note={g.lag > 0 && g.oldest ? t("oldestStored", { when: f.relative(g.oldest) }) : t(g.lag > 0 ? "unconsumed" : "caughtUp")} />
      <RateTile label={t("consumeRate")} rate={props.history?.latest.out} note={incoming === undefined ? undefined : t("incomingRate", { n: incoming })} />
      <Tile label={t("consumers")} value={f.number(g.clients)} tone={g.clients === 0 && g.lag + backlogOf(g).retrying > 0 && "warning"} note={t(g.clients === 0 ? "noneConnected" : "connected")} />
      <Tile label={t("retrying")} value={f.number(backlogOf(g).retrying)} note={g.retries > 0 && g.oldest_retry ? t("oldestStored", { when: f.relative(g.oldest_retry) }) : t("retryLimit", { n: g.retry_max })} />
      <Tile label={t("deadLetters")} value={f.number(g.dead_letters)} tone={g.dead_letters > 0 && "critical"} note={t("deadLettersNote")} />
    </dl>
  );
}

function Queues(props: { of: InGroup<GroupQueue>[] }) {
  const t = useText();
  const brokerGroup = useGroupColumn();
  const link = useLink();
  /** A column that only some kinds of consumer fill is shown only if a queue has a value for it. */
  const optional = (column: Column<GroupQueue>) => (props.of.some((q) => column.value?.(q)) ? [column] : []);
  return (
    <Table
      label={t("queues")}
      rows={[...props.of].sort((a, b) => b.lag - a.lag || Number(!!a.retry) - Number(!!b.retry) || a.topic.localeCompare(b.topic))}
      id={(q) => [q.topic, q.brokerGroup, q.queue].join("/")}
      empty={<Empty title={t("noOffsets")} />}
      columns={[
        { name: t("topic"), value: (q) => q.topic, show: (q) => [<a class="clip" href={link("topics", q.topic)}>{q.topic}</a>, " ", q.retry && <Badge>{t("retryQueue")}</Badge>] },
        ...brokerGroup,
        { name: t("queue"), value: (q) => q.queue, kind: "number" },
        ...optional({ name: t("assignedTo"), value: (q) => q.holder }),
        { name: t("consumerOffset"), value: (q) => q.offset, kind: "number" },
        { name: t("maxOffset"), value: (q) => q.next, kind: "number" },
        { name: t("lag"), value: (q) => q.lag, kind: "number" },
        ...optional({ name: t("inFlight"), value: (q) => q.backlog?.in_flight ?? q.taken ?? 0, kind: "number" }),
        ...optional({ name: t("retrying"), value: (q) => q.backlog?.retrying ?? 0, kind: "number" }),
        ...optional({ name: t("expiredUnread"), value: (q) => q.removed ?? 0, kind: "number" }),
        { name: t("oldestUnconsumed"), value: (q) => q.oldest, show: (q) => <Time of={q.oldest} relative /> },
        ...optional({ name: t("assignedSince"), value: (q) => q.held, show: (q) => <Time of={q.held} relative /> }),
        ...optional({ name: t("lockedBy"), value: (q) => q.client }),
      ]}
    />
  );
}

/** InstanceNotices shows where the consumers of a consumer group are not treated alike. */
function InstanceNotices(props: { group: string; of: Instances }) {
  const t = useText();
  const { skips = [], filters = [], await_reset = [], shared_ids = [], lags = [] } = props.of;
  return (
    <>
      {skips.map((s) => (
        <Notice tone="warning" title={t("skippedTitle", { topic: s.topic, count: s.count })}>
          <p>{t("skippedHelp", { by: s.by.join(", "), for: s.for.join(", ") })}</p>
          <code>{`raftmq group reset ${props.group} --topic ${s.topic} --to skipped`}</code>
        </Notice>
      ))}
      {filters.length > 0 && (
        <Notice tone="info" title={t("filtersInForce")}>
          {filters.map((f) => (
            <p>
              {f.topic} <code>{f.filter}</code>: {f.clients?.join(", ") || t("filterInGrace")}
            </p>
          ))}
        </Notice>
      )}
      {lags.length > 0 && (
        <Table
          label={t("instanceLags")}
          rows={lags}
          id={(l) => `${l.topic} ${l.client}`}
          columns={[
            { name: t("client"), value: (l) => (l.connected ? l.client : t("disconnectedInstance", { client: l.client })) },
            { name: t("topic"), value: (l) => l.topic },
            { name: t("lag"), value: (l) => l.lag, kind: "number" },
          ]}
        />
      )}
      {await_reset.length > 0 && <Notice tone="info">{t("awaitReset", { clients: await_reset.join(", ") })}</Notice>}
      {shared_ids.length > 0 && <Notice tone="warning">{t("sharedIds", { clients: shared_ids.join(", ") })}</Notice>}
    </>
  );
}

/** InconsistentSubscriptions shows which consumers of a consumer group subscribe to what, where they differ. */
function InconsistentSubscriptions(props: { of: Contradiction[] }) {
  const t = useText();
  return (
    <Notice tone="critical" title={t("inconsistentTitle")}>
      <p>{t("inconsistentHelp")}</p>
      {props.of.map((c) => (
        <dl>
          <dt>
            {t("topic")} <strong>{c.topic}</strong>
          </dt>
          {c.wishes.map((w) => (
            <dd>
              {w.filter ? <code>{w.filter}</code> : <em>{t("notSubscribed")}</em>}: {w.clients.join(", ")}
            </dd>
          ))}
        </dl>
      ))}
      <p>{t("inconsistentFix")}</p>
    </Notice>
  );
}
