import { useState } from "preact/hooks";
import { merged, type Parts, useLink, useWatchShown } from "../group";
import { mergeTopics, rowsOf } from "../merge";
import { go, useAddress, withParameter } from "../route";
import { useFormat, useText } from "../text";
import type { Held, Topic, Waiting } from "../types";
import { Field } from "../ui/forms";
import { Card, Empty, ErrorNotice, Loaded, Page, Tile, Time } from "../ui/layout";
import { Table } from "../ui/table";
import { MessageBrowser } from "./browser";

/** MessagesPage finds a message by its id or in a topic. Without a topic it lists the pending messages. */
export function MessagesPage() {
  const t = useText();
  const link = useLink();
  const topic = useAddress().searchParams.get("topic") ?? "";
  const topics = merged(useWatchShown<[Parts<Topic[]>]>("/topics")[0], mergeTopics);
  const [id, setID] = useState("");
  const findByID = (e: Event) => {
    e.preventDefault();
    go(link("messages", id.trim()));
  };
  return (
    <Page title={t("messages")} description={t("messagesHelp")}>
      <ErrorNotice failure={topics.failure} stale={topics.value !== undefined} />
      <div class="columns">
        <Card title={t("findByID")}>
          <form class="filters" onSubmit={findByID}>
            <Field label={t("messageID")}>
              <input required class="mono" value={id} onInput={(e) => setID(e.currentTarget.value)} />
            </Field>
            <button type="submit" class="primary">{t("findMessage")}</button>
          </form>
        </Card>
        <Card title={t("browseTopic")}>
          <div class="filters">
            <Field label={t("topic")}>
              <select value={topic} onChange={(e) => go(withParameter(link("messages"), "topic", e.currentTarget.value), true)}>
                <option value="">{t("selectTopic")}</option>
                {topics.value?.filter((x) => x.messages > 0 || x.name === topic).map((x) => (
                  <option value={x.name}>{x.name}</option>
                ))}
              </select>
            </Field>
          </div>
        </Card>
      </div>
      {topic ? <MessageBrowser topic={topic} key={topic} /> : <PendingMessages />}
    </Page>
  );
}

/** PendingMessages lists the delayed, scheduled and half messages, which consumers cannot receive yet. */
function PendingMessages() {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const [pending] = useWatchShown<[Parts<Waiting>]>("/waiting");
  const count = (kind: string) => f.number(pending.value?.reduce((sum, p) => sum + (p.value.counts[kind] ?? 0), 0) ?? 0);
  return (
    <Loaded of={pending}>
      {(parts) => (
        <>
          <dl class="tiles">
            <Tile label={t("delayedMessages")} value={count("delay")} note={t("delayedNote")} />
            <Tile label={t("scheduledMessages")} value={count("time")} note={t("scheduledNote")} />
            <Tile label={t("halfMessages")} value={count("transaction")} note={t("halfNote")} />
          </dl>
          <Table
            label={t("pendingMessages")}
            titled
            rows={rowsOf(parts, (w) => w.first)}
            id={(m) => m.brokerGroup + "/" + m.position}
            empty={<Empty title={t("noPending")} />}
            columns={[
              { name: t("storeTime"), value: (m) => Date.parse(m.stored), show: (m) => <a href={link("messages", m.position, m.brokerGroup)}><Time of={m.stored} /></a> },
              { name: t("topic"), value: (m) => m.topic, show: (m) => <a href={link("topics", m.topic)}>{m.topic}</a> },
              { name: t("keys"), value: (m) => m.keys },
              { name: t("deliveryTime"), value: (m) => m.due, show: (m) => <DeliveryTime of={m} />, kind: "prose" },
            ]}
          />
        </>
      )}
    </Loaded>
  );
}

/** DeliveryTime says when consumers will receive a pending message. */
function DeliveryTime(props: { of: Held }) {
  const t = useText();
  const { due, producer, checks } = props.of;
  return due ? <Time of={due} /> : t("afterCommit", { group: producer ?? "–", n: checks ?? 0 });
}
