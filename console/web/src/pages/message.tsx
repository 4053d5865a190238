import { Body } from "../body";
import { merged, useFetchFrom, useLink, useShown } from "../group";
import { useAddress } from "../route";
import { type TextKey, useFormat, useText } from "../text";
import type { Ended, Fate, Held, Message } from "../types";
import { Badge, Card, Empty, Facts, Loaded, Notice, Page, Time, type Tone } from "../ui/layout";
import { Table } from "../ui/table";
import { DeliveryTime } from "./messages";

interface Story {
  message: Message;
  groups: Fate[];
  held?: Held;
  ended?: Ended;
}

/** MessagePage shows a message, and for each consumer group whether it was consumed, or why not. */
export function MessagePage(props: { name: string }) {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const shown = useShown();
  const named = useAddress().searchParams.get("in");
  // A broker group finds a message by the position in its id, so another one may answer with a message of its own.
  const found = merged(useFetchFrom<Story>(named ? [named] : shown, "/messages/" + encodeURIComponent(props.name)), (all) => {
    const exact = all.filter(({ value: { message } }) => [message.id, message.unique_id].includes(props.name.toUpperCase()));
    return exact.length > 0 ? exact : all;
  });
  const [{ group } = { group: "" }, ...others] = found.value ?? [];
  const story = merged(found, (all) => all[0].value);
  const m = story.value?.message;
  return (
    <Page title={t("message")} parent={{ label: t("messages"), href: link("messages") }} description={<code class="breakable">{m ? m.unique_id || m.id : props.name}</code>}>
      <Loaded of={story}>
        {({ message: m, ...delivery }) => (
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
            <Delivery {...delivery} brokerGroup={group} />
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
  retry: ["retrying", "warning"], dead: ["deadLetter", "critical"], broadcast: ["broadcasting"],
};

function Delivery(props: Omit<Story, "message"> & { brokerGroup: string }) {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const { held, ended } = props;
  if (held)
    return (
      <Notice tone="info" title={t("notDeliveredYet")}>
        <p>
          {t("topic")}: <a href={link("topics", held.topic)}>{held.topic}</a> · {t("deliveryTime")}: <DeliveryTime of={held} />
        </p>
      </Notice>
    );
  if (ended?.topic)
    return (
      <Notice tone="ok">
        <p>
          {t("deliveredAs")} <a href={link("messages", ended.position ?? 0, props.brokerGroup)}>{ended.topic}</a>
        </p>
      </Notice>
    );
  if (ended) return <Notice tone="warning">{t(ended.kind === "transaction" ? "rolledBack" : "recalled")}</Notice>;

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
      ]}
    />
  );
}
