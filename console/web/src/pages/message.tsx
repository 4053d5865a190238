import { path, useAnswer } from "../api";
import { useAt, useGroup } from "../group";
import { Facts, Table, Wrong } from "../parts";
import { Body } from "../body";
import { useFormat, useText } from "../text";
import { Until } from "./waiting";
import type { Ended, Fate, Held, Message as Shown } from "../types";

/** Message says what a message is, and for each consumer group why it was or was not consumed. */
export function Message(props: { id: string }) {
  const t = useText();
  const f = useFormat();
  const to = useAt();
  const group = useGroup();
  const { value: story, failure } = useAnswer<{ message: Shown; groups: Fate[]; held?: Held; ended?: Ended }>(path("groups", group, "messages", props.id));
  if (failure) return <Wrong failure={failure} />;
  if (!story) return <p class="quiet">{t("loading")}</p>;
  const m = story.message;
  return (
    <>
      <Facts
        of={[
          [t("topic"), <a href={to("topics", m.topic)}>{m.topic}</a>],
          [t("queue"), m.queue],
          [t("offset"), f.number(m.offset)],
          [t("storedAt"), f.time(m.stored)],
          [t("sentAt"), f.time(m.sent)],
          [t("sender"), m.sender],
          [t("keys"), m.keys || "–"],
          [t("tag"), m.tag || "–"],
          [t("size"), f.bytes(m.size)],
          [t("id"), m.unique_id || m.id],
        ]}
      />
      <h2>{t("fate")}</h2>
      {story.held ? (
        <p>
          <a href={to("topics", story.held.topic)}>{story.held.topic}</a>: {t("waitsUntil")} <Until of={story.held} />
        </p>
      ) : story.ended ? (
        <p>
          {story.ended.topic ? (
            <>
              {t("hasWaited")} <a href={to("messages", story.ended.position ?? 0)}>{story.ended.topic}</a>
            </>
          ) : (
            t(story.ended.kind === "transaction" ? "rolledBack" : "recalled")
          )}
        </p>
      ) : story.groups.length === 0 ? (
        <p class="quiet">{t("nobodyReads")}</p>
      ) : (
        <Table
          label={t("fate")}
          rows={story.groups}
          id={(g) => g.group}
          columns={[
            { name: t("group"), show: (g) => <a href={to("groups", g.group)}>{g.group}</a>, value: (g) => g.group },
            { name: t("fate"), show: (g) => <Became of={g} /> },
          ]}
        />
      )}
      <h2>{t("body")}</h2>
      <Body of={m} />
      <h2>{t("properties")}</h2>
      <Table
        label={t("properties")}
        rows={Object.entries(m.properties)}
        id={([name]) => name}
        columns={[
          { name: t("name"), show: ([name]) => name, value: ([name]) => name },
          { name: "", show: ([, value]) => <span class="text">{value}</span> },
        ]}
      />
    </>
  );
}

function Became(props: { of: Fate }) {
  const t = useText();
  const f = useFormat();
  const g = props.of;
  const due = g.due ? f.away(g.due) : "";
  const said = () => {
    switch (g.fate) {
      case "waits":
        return t(g.before ? "fateWaits" : "fateNext", { before: f.number(g.before ?? 0) }) + (g.client ? " " + t("byLock", { client: g.client }) : "");
      case "unattended":
        return t("fateUnattended");
      case "disabled":
        return t("fateDisabled");
      case "filtered":
        return t("fateFiltered", { filter: g.filter ?? "" });
      case "taken":
        return t("fateTaken", { n: g.deliveries ?? 1, due });
      case "retry":
        return t("fateRetry", { n: g.deliveries ?? 1, due });
      case "dead":
        return t("fateDead", { n: g.deliveries ?? 1 });
      case "broadcast":
        return t("fateBroadcast");
    }
    return g.deliveries ? t("fateRetried", { n: g.deliveries }) : t("fatePassed");
  };
  return <span class={"fate " + g.fate}>{said()}</span>;
}
