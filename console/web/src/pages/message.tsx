import { useState } from "preact/hooks";
import { path, useWatch } from "../api";
import { Body } from "../body";
import { merged, useFetchFrom, useLink, useShown } from "../group";
import { useAddress } from "../route";
import { type TextKey, useFormat, useText } from "../text";
import type { Fate, Story, Traces } from "../types";
import { Badge, Card, Empty, ErrorNotice, Facts, Loaded, Notice, Page, Time, type Tone } from "../ui/layout";
import { Table } from "../ui/table";
import { Redeliver, Timeline } from "./timeline";

/** MessagePage shows a message, its timeline, and for each consumer group whether it was consumed, or why not. */
export function MessagePage(props: { name: string }) {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const shown = useShown();
  const named = useAddress().searchParams.get("in");
  // A broker group finds a message by the position in its id, so another one may answer with a message of its own.
  const found = merged(useFetchFrom<Story>(named ? [named] : shown, "/messages/" + encodeURIComponent(props.name)), (all) => {
    const exact = all.filter(({ value: { message } }) => [message.id, message.unique_id].includes(props.name.toUpperCase()));
    return (exact.length > 0 ? exact : all).sort((a, b) => Date.parse(a.value.message.stored) - Date.parse(b.value.message.stored));
  });
  const [{ group } = { group: "" }, ...rest] = found.value ?? [];
  const identity = ({ message: m }: Story) => [m.unique_id ?? m.id, m.properties.RETRY_TOPIC ?? m.topic].join();
  const others = rest.filter((o) => found.value && identity(o.value) !== identity(found.value[0].value)); // the timeline has the copies of this message
  const story = merged(found, (all) => all[0].value);
  const m = story.value?.message;
  return (
    <Page title={t("message")} parent={{ label: t("messages"), href: link("messages") }} description={<code class="breakable">{m ? m.unique_id || m.id : props.name}</code>}>
      <Loaded of={story}>
        {({ message: m, groups }) => (
          <>
            {others.length > 0 && (
              <Notice tone="info">
                {t("samePosition")} {others.map((o) => [<a href={link("messages", o.value.message.position, o.group)}>{o.group}</a>, " "])}
              </Notice>
            )}
            <Card>
              <Facts
                of={[
                  [t("topic"), <a href={link("topics", m.topic)}>{m.topic}</a>],
                  [t("brokerGroup"), group],
                  [t("queue"), m.queue],
                  [t("offset"), f.number(m.offset)],
                  [t("keys"), m.keys || "–"],
                  [t("tag"), m.tag || "–"],
                  ...(m.properties._SYS_MSG_PRIORITY_ ? [[t("priority"), m.properties._SYS_MSG_PRIORITY_] as [string, string]] : []),
                  ...(m.properties.__LITE_TOPIC ? [[t("liteTopic"), m.properties.__LITE_TOPIC] as [string, string]] : []),
                  ...(m.properties.INNER_MULTI_DISPATCH ? [[t("lightQueues"), m.properties.INNER_MULTI_DISPATCH.replaceAll(",", ", ")] as [string, string]] : []),
                  [t("size"), f.bytes(m.size)],
                  [t("producer"), m.sender],
                  [t("sendTime"), <Time of={m.sent} />],
                  [t("storeTime"), <Time of={m.stored} />],
                ]}
              />
            </Card>
            <Life of={{ message: m, groups }} />
            <div class="columns">
              <Body of={m} />
              <Table
                label={t("properties")}
                titled
                rows={Object.entries(m.properties)}
                id={([name]) => name}
                columns={[
                  { name: t("name"), value: ([name]) => name },
                  { name: t("value"), value: ([, value]) => value, show: ([, value]) => <code class="verbatim">{value}</code>, kind: "prose" },
                ]}
              />
            </div>
          </>
        )}
      </Loaded>
    </Page>
  );
}

const statuses: Record<string, [TextKey, Tone?] | undefined> = {
  waits: ["notConsumed", "info"], unattended: ["notConsumed", "warning"], disabled: ["notConsumed", "warning"], filtered: ["filteredOut"], taken: ["inFlight", "info"],
  skipped: ["skippedByFilter", "warning"], retry: ["retrying", "warning"], dead: ["deadLetter", "critical"], broadcast: ["broadcasting"],
};

/** Life follows the trace of a message. Until that arrives, or if it fails, it shows the statuses from the message's own broker group. */
function Life(props: { of: Story }) {
  const t = useText();
  const { id } = props.of.message;
  const [traces] = useWatch<[Traces]>(path("messages", id, "trace"));
  const trace = traces.value?.messages[0];
  const groups = trace?.groups ?? props.of.groups;
  const inTopic = !!trace?.steps.some((s) => s.kind === "stored" || (s.kind === "resent" && !s.group));
  const [redeliverTo, setRedeliverTo] = useState("");
  return (
    <>
      <ErrorNotice failure={traces.failure} stale={!!trace} />
      {traces.value?.incomplete && <Notice tone="warning" title={t("traceIncomplete")}>{traces.value.incomplete.map((why) => <p>{why}</p>)}</Notice>}
      {trace && <Timeline of={trace} />}
      {(inTopic || groups.length > 0) && <Delivery groups={groups} redeliver={inTopic ? setRedeliverTo : undefined} />}
      {redeliverTo && <Redeliver id={id} group={redeliverTo} close={() => setRedeliverTo("")} />}
    </>
  );
}

function Delivery(props: { groups: Fate[]; redeliver?: (group: string) => void }) {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const { redeliver } = props;
  const button = (g: Fate) =>
    redeliver && g.fate !== "broadcast" && <button type="button" aria-haspopup="dialog" onClick={() => redeliver(g.group)}>{t("redeliver")}</button>;
  const status = (g: Fate): [TextKey, Tone?] => statuses[g.fate] ?? ["consumed", "ok"];
  const reason = (g: Fate) => {
    const [n, due] = [g.deliveries ?? 1, g.due ? f.relative(g.due) : ""];
    switch (g.fate) {
      case "waits":
        return t(g.before ? "reasonQueued" : "reasonNext", { n: g.before ?? 0 }) + (g.client ? " " + t("reasonLocked", { client: g.client }) : "");
      case "unattended":
        return t("reasonNoConsumer");
      case "disabled":
        return t("groupPaused");
      case "filtered":
        return t("reasonFiltered", { filter: g.filter ?? "" });
      case "skipped":
        return t("reasonSkipped");
      case "taken":
        return t("reasonInFlight", { n, due });
      case "retry":
        return t("reasonRetry", { n, due });
      case "dead":
        return t("reasonDead", { n });
      case "broadcast":
        return t("broadcastingHint");
    }
    return t(g.deliveries ? "reasonConsumedAfter" : "reasonConsumed", { n });
  };
  return (
    <Table
      label={t("deliveryStatus")}
      titled
      wraps
      rows={props.groups}
      id={(g) => g.group}
      empty={<Empty icon="groups" title={t("topicNotConsumed")} />}
      columns={[
        { name: t("group"), value: (g) => g.group, show: (g) => <a href={link("groups", g.group)}>{g.group}</a> },
        { name: t("status"), value: (g) => t(status(g)[0]), show: (g) => <Badge tone={status(g)[1]}>{t(status(g)[0])}</Badge> },
        { name: t("reason"), value: reason, kind: "prose" },
        { name: t("actions"), show: button, kind: "actions" },
      ]}
    />
  );
}
