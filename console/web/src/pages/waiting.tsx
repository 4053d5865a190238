import { path, useWatch } from "../api";
import { useAt, useGroup } from "../group";
import { Answer, Table } from "../parts";
import { useFormat, useText } from "../text";
import type { Held, Waiting as Messages } from "../types";

/** Waiting lists messages that no consumer gets yet, with what they wait for. */
export function Waiting() {
  const t = useText();
  const f = useFormat();
  const to = useAt();
  const [waiting] = useWatch<[Messages]>(path("groups", useGroup(), "waiting"));
  const count = (kind: string) => f.number(waiting.value?.counts[kind] ?? 0);
  return (
    <>
      <h2>{t("waitingTitle")}</h2>
      <Answer of={waiting}>
        {(w) =>
          w.first.length === 0 ? (
            <p class="quiet">{t("nothingWaits")}</p>
          ) : (
            <>
              <p>{t("waitingCounts", { delayed: count("delay"), timed: count("time"), half: count("transaction") })}</p>
              <Table
                label={t("waitingTitle")}
                rows={w.first}
                id={(m) => String(m.position)}
                columns={[
                  { name: t("storedAt"), show: (m) => <a href={to("messages", m.position)}>{f.time(m.stored)}</a>, value: (m) => m.position },
                  { name: t("topic"), show: (m) => <a href={to("topics", m.topic)}>{m.topic}</a>, value: (m) => m.topic },
                  { name: t("keys"), show: (m) => m.keys },
                  { name: t("waitsUntil"), show: (m) => <Until of={m} />, value: (m) => m.due ?? "~" },
                ]}
              />
            </>
          )
        }
      </Answer>
    </>
  );
}

/** Until says when consumers get a message that nobody gets yet. */
export function Until(props: { of: Held }) {
  const t = useText();
  const f = useFormat();
  const { due, producer, checks } = props.of;
  return due ? <time title={f.away(due)}>{f.time(due)}</time> : t("waitsForProducer", { group: producer ?? "–", n: f.number(checks ?? 0) });
}
