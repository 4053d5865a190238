import { path, useWatch } from "../api";
import { useAt, useGroup } from "../group";
import { Answer, Table } from "../parts";
import { useFormat, useSaid, useText } from "../text";
import type { ConsumerGroup, Event, Nodes, Topic } from "../types";
import { EventTable } from "./events";
import type { Sentence } from "../words/said";
import { Members } from "./nodes";
import { useRates } from "./topics";

const most = 10;

/** What an operator wants to know first: is something wrong, who leads, who is behind. */
export function Overview() {
  const t = useText();
  const f = useFormat();
  const to = useAt();
  const group = useGroup();
  const [nodes, groups, topics, events, backups] = useWatch<[Nodes, ConsumerGroup[], Topic[], Event[], Event[]]>(
    "/v1/nodes",
    path("groups", group, "consumers"),
    path("groups", group, "topics"),
    path("groups", group, "events") + "?limit=5&kind=-change",
    path("groups", group, "events") + "?limit=1&kind=backup",
  );
  const rate = useRates(topics);
  return (
    <>
      <Answer of={nodes}>
        {(seen) => (
          <>
            <Alarms of={seen.faults} contradicting={(groups.value ?? []).filter((g) => g.contradicts)} />
            <Members nodes={seen} />
          </>
        )}
      </Answer>
      {backups.value && <LastBackup of={backups.value[0]} />}
      <div class="beside">
        <section>
          <h2>{t("mostBehind")}</h2>
          <Answer of={groups}>
            {(all) => (
              <Table
                label={t("mostBehind")}
                rows={all.filter((g) => g.lag + g.retries > 0 && !g.system).sort((a, b) => b.lag + b.retries - a.lag - a.retries).slice(0, most)}
                id={(g) => g.name}
                columns={[
                  { name: t("group"), show: (g) => <a href={to("groups", g.name)}>{g.name}</a> },
                  { name: t("lag"), show: (g) => f.number(g.lag), number: true },
                  { name: t("retries"), show: (g) => f.number(g.retries), number: true },
                  { name: t("consumers"), show: (g) => f.number(g.clients), number: true },
                ]}
              />
            )}
          </Answer>
        </section>
        <section>
          <h2>{t("busiest")}</h2>
          <Answer of={topics}>
            {(all) => (
              <Table
                label={t("busiest")}
                rows={all.filter((x) => !x.system && x.stored > 0).sort((a, b) => rate(b.name) - rate(a.name) || b.stored - a.stored).slice(0, most)}
                id={(x) => x.name}
                columns={[
                  { name: t("topic"), show: (x) => <a href={to("topics", x.name)}>{x.name}</a> },
                  { name: t("rate"), show: (x) => f.number(rate(x.name)), number: true },
                  { name: t("stored"), show: (x) => f.number(x.messages), number: true },
                ]}
              />
            )}
          </Answer>
        </section>
      </div>
      <h2>
        <a href={to("events")}>{t("events")}</a>
      </h2>
      <Answer of={events}>{(all) => <EventTable events={all} />}</Answer>
    </>
  );
}

function Alarms(props: { of: Sentence[]; contradicting: ConsumerGroup[] }) {
  const t = useText();
  const said = useSaid();
  const to = useAt();
  if (props.of.length + props.contradicting.length === 0) return <p class="well">{t("allWell")}</p>;
  return (
    <section class="alarms" role="alert">
      <h2>{t("lookAt")}</h2>
      <ul>
        {props.of.map((what) => (
          <li>{said(what.text ?? what.kind, what)}</li>
        ))}
        {props.contradicting.length > 0 && (
          <li>
            {t("contradicting")} {props.contradicting.map((g, i) => [i > 0 && ", ", <a href={to("groups", g.name)}>{g.name}</a>])}
          </li>
        )}
      </ul>
    </section>
  );
}

function LastBackup(props: { of?: Event }) {
  const t = useText();
  const f = useFormat();
  const { of } = props;
  return <p class="quiet">{of ? <span title={f.time(of.time)}>{t("backedUp", { when: f.away(of.time), who: of.fields?.to ?? "" })}</span> : t("notBackedUp")}</p>;
}
