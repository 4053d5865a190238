import { useState } from "preact/hooks";
import { merged, type Parts, useLink, useWatchShown } from "../group";
import { HistoryCharts, RateTile, sumHistories, useRange } from "../history";
import { type MergedHistory, type MergedTopic, mergeTopic, rowsOf } from "../merge";
import { useFormat, useText } from "../text";
import type { History, TopicAccess, TopicDetail } from "../types";
import { Command } from "../ui/command";
import { DialogButton } from "../ui/forms";
import { Icon } from "../ui/icons";
import { Badge, Empty, Loaded, Page, Tabs, Tile, Time } from "../ui/layout";
import { Table } from "../ui/table";
import { MessageBrowser } from "./browser";
import { useGroupColumn } from "./columns";
import { LightQueues } from "./lightqueues";
import { ArchivedTile } from "./tier";
import { DeleteTopic, permissionLabel, SendMessage, TopicForm } from "./topicforms";
import { TopicUsers } from "./topicusers";
import { TrimTopic } from "./trim";

export function TopicPage(props: { name: string }) {
  const t = useText();
  const link = useLink();
  const where = "/topics/" + encodeURIComponent(props.name);
  const [topics, histories, accesses] = useWatchShown<[Parts<TopicDetail>, Parts<History>, Parts<TopicAccess>]>(where, where + "/series?range=" + useRange(), where + "/access");
  const parts = topics.value ?? [];
  const topic = merged(topics, mergeTopic);
  const history = sumHistories(histories);
  const access = merged(accesses, (all) => all[0].value); // all broker groups have the same users
  const x = topic.value;
  const [deleting, setDeleting] = useState<MergedTopic>(); // the dialog outlives the topic, to report broker groups that still have it
  const badges = x && (
    <span>
      <Badge>{x.type || t("anyType")}</Badge>
      {!!x.static_queues && <Badge>{t("staticTopic")}</Badge>}
      <Badge tone={(x.perm & 6) === 6 ? undefined : "warning"}>{t(permissionLabel((x.perm & 4) !== 0, (x.perm & 2) !== 0))}</Badge>
    </span>
  );
  const actions = x && (
    <>
      <button type="button" class="destructive" aria-haspopup="dialog" onClick={() => setDeleting(x)}>{t("deleteTopic")}</button>
      {x.attributes?.["cleanup.policy"] !== "COMPACTION" && (
        <DialogButton class="destructive" label={t("trimTopic")}>{(close) => <TrimTopic of={parts} failed={topics.failed} close={close} />}</DialogButton>
      )}
      <DialogButton label={t("editTopic")}>{(close) => <TopicForm old={parts} failed={topics.failed} close={close} />}</DialogButton>
      <DialogButton class="primary" icon={<Icon name="send" />} label={t("sendMessage")}>{(close) => <SendMessage topic={parts} close={close} />}</DialogButton>
    </>
  );
  return (
    <Page title={props.name} parent={{ label: t("topics"), href: link("topics") }} badges={badges} actions={actions}>
      <Loaded of={topic}>
        {(x) => (
          <>
            <Tiles of={x} parts={parts} history={history.value} />
            <HistoryCharts of={history} charts={["throughput", "lag", "lagTime"]} />
            <Tabs
              label={t("details")}
              tabs={[
                { id: "messages", label: t("messages"), content: () => <MessageBrowser topic={x.name} key={x.queues.some((q) => q.next > 0)} /> },
                ...(x.type === "LITE" || x.light_queues
                  ? [{ id: "light", label: t(x.type === "LITE" ? "liteTopics" : "lightQueues"), count: x.light_queues ?? 0, content: () => <LightQueues topic={x.name} lite={x.type === "LITE"} /> }]
                  : []),
                { id: "groups", label: t("groups"), count: x.readers.length, content: () => <Readers of={x} /> },
                { id: "queues", label: t("queues"), count: x.queues.length, content: () => <Queues of={parts} /> },
                { id: "access", label: t("access"), content: () => <TopicUsers access={access} /> },
              ]}
            />
          </>
        )}
      </Loaded>
      {deleting && <DeleteTopic topic={x ?? deleting} close={() => setDeleting(undefined)} />}
    </Page>
  );
}

function Tiles(props: { of: MergedTopic; parts: Parts<TopicDetail>; history?: MergedHistory }) {
  const t = useText();
  const f = useFormat();
  const x = props.of;
  const limits = [x.retention_seconds ? f.duration(x.retention_seconds) : "", x.retention_bytes ? f.bytes(x.retention_bytes) : ""].filter((limit) => limit);
  return (
    <dl class="tiles">
      <RateTile label={t("messagesIn")} rate={props.history?.latest.in} note={t("inQueues", { n: x.static_queues ?? x.write_queues })} />
      <RateTile label={t("messagesOut")} rate={props.history?.latest.out} note={t("groupCount", { n: x.readers.length })} />
      <Tile label={t("messageCount")} value={f.number(x.queues.reduce((n, q) => n + q.next - q.first - (q.holes ?? 0), 0))} note={x.oldest && t("oldestStored", { when: f.relative(x.oldest) })} />
      <Tile label={t("size")} value={x.bytes === undefined ? "–" : f.bytes(x.bytes)} note={t("sizeEstimated")} />
      <ArchivedTile of={props.parts} />
      <Tile label={t("retention")} value={limits[0] ?? (x.retention_seconds === undefined ? "–" : t("unlimited"))} note={limits[1] ? t("retentionAlso", { size: limits[1] }) : t(x.attributes?.retention ? "retentionOwn" : "retentionShared")} />
      {x.attributes?.["cleanup.policy"] === "COMPACTION" && <Tile label={t("cleanupPolicy")} value={t("compacted")} note={t("compactedNote")} />}
    </dl>
  );
}

function Readers(props: { of: MergedTopic }) {
  const t = useText();
  const link = useLink();
  return (
    <Table
      label={t("groups")}
      rows={props.of.readers}
      id={(r) => r.group}
      sort={1}
      descending
      empty={
        <Empty icon="groups" title={t("topicNotConsumed")}>
          <Command label={t("consumeWith")} words={["topic", "consume", "--group", "my-group", "--from", "first"]} names={[props.of.name]} />
        </Empty>
      }
      columns={[
        { name: t("group"), value: (r) => r.group, show: (r) => <a href={link("groups", r.group)}>{r.group}</a> },
        { name: t("lag"), value: (r) => r.lag, kind: "number" },
        { name: t("consumers"), value: (r) => r.clients, kind: "number" },
      ]}
    />
  );
}

function Queues(props: { of: Parts<TopicDetail> }) {
  const t = useText();
  const brokerGroup = useGroupColumn();
  return (
    <Table
      label={t("queues")}
      rows={rowsOf(props.of, (x) => x.queues)}
      id={(q) => q.brokerGroup + "/" + q.queue}
      columns={[
        ...brokerGroup,
        { name: t("queue"), value: (q) => String(q.queue) },
        { name: t("newestMessage"), value: (q) => q.last, show: (q) => <Time of={q.last} /> },
        { name: t("minOffset"), value: (q) => q.first, kind: "number" },
        { name: t("maxOffset"), value: (q) => q.next, kind: "number" },
        { name: t("messageCount"), value: (q) => q.next - q.first - (q.holes ?? 0), kind: "number" },
      ]}
    />
  );
}
