import { useEffect, useRef, useState } from "preact/hooks";
import { ask, path, type State, useWatch } from "../api";
import { useAt, useGroup } from "../group";
import { Answer, Command, Dialog, Field, Table, useDoing, useTools, Wrong } from "../parts";
import { go } from "../route";
import { useFormat, useText } from "../text";
import type { Topic, TopicDetail } from "../types";

export function Topics() {
  const t = useText();
  const f = useFormat();
  const to = useAt();
  const group = useGroup();
  const [topics] = useWatch<[Topic[]]>(path("groups", group, "topics"));
  const rate = useRates(topics);
  const [adding, add] = useState(false);
  const [tools, shown] = useTools(<button type="button" onClick={() => add(true)}>{t("newTopic")}…</button>);
  return (
    <>
      {tools}
      {adding && <TopicForm close={() => add(false)} />}
      <Answer of={topics}>
        {(all) => (
          <Table
            label={t("topics")}
            rows={all.filter(shown)}
            id={(x) => x.name}
            sort={0}
            columns={[
              { name: t("topic"), show: (x) => <a href={to("topics", x.name)}>{x.name}</a>, value: (x) => x.name },
              { name: t("kind"), show: (x) => x.type || t("any"), value: (x) => x.type ?? "" },
              { name: t("queues"), show: (x) => f.number(x.write_queues), value: (x) => x.write_queues, number: true },
              { name: t("permission"), show: (x) => x.perm },
              { name: t("stored"), show: (x) => f.number(x.messages), value: (x) => x.messages, number: true },
              { name: t("rate"), show: (x) => f.number(rate(x.name)), value: (x) => rate(x.name), number: true },
            ]}
          />
        )}
      </Answer>
    </>
  );
}

/** still is after how many ms without another answer nothing comes any more: there is one only when something has changed. */
const still = 10_000;

/** useRates counts messages a second by what came between two answers. */
export function useRates(topics: State<Topic[]>): (topic: string) => number {
  const last = useRef<{ at: number; stored: Map<string, number> } | null>(null);
  const [rates, set] = useState(new Map<string, number>());
  useEffect(() => {
    if (!topics.value) return;
    const before = last.current;
    const stored = new Map(topics.value.map((x) => [x.name, x.stored]));
    last.current = { at: topics.at, stored };
    if (before && topics.at > before.at)
      set(new Map([...stored].map(([name, n]) => [name, Math.max(0, ((n - (before.stored.get(name) ?? n)) * 1000) / (topics.at - before.at))])));
    const quiet = setTimeout(() => set(new Map()), still);
    return () => clearTimeout(quiet);
  }, [topics.value]);
  return (name) => rates.get(name) ?? 0;
}

/** TopicForm makes a topic, or changes its queues and who may use it. */
export function TopicForm(props: { old?: TopicDetail; close: () => void }) {
  const t = useText();
  const to = useAt();
  const group = useGroup();
  const [run, doing] = useDoing();
  const [name, setName] = useState(props.old?.name ?? "");
  const [queues, setQueues] = useState(props.old?.write_queues ?? 8);
  const [perm, setPerm] = useState(props.old?.perm ?? 6);
  const [kind, setKind] = useState("NORMAL");
  const submit = (e: Event) => {
    e.preventDefault();
    run(async () => {
      await ask("PUT", path("groups", group, "topics", name), { queues, perm, ...(props.old ? {} : { type: kind }) });
      props.close();
      go(to("topics", name));
    });
  };
  const words = ["topic", "create", "--broker", group];
  if (queues !== props.old?.write_queues) words.push("--queues", String(queues));
  const permission = { 6: "rw", 4: "r", 2: "w" }[perm]; // mqadmin can set others, which the flag has no name for
  if (permission) words.push("--perm", permission);
  if (!props.old) words.push("--type", kind);
  return (
    <Dialog title={props.old ? t("changeTopic") + " " + name : t("newTopic")} close={props.close}>
      <form onSubmit={submit}>
        {!props.old && (
          <>
            <Field label={t("name")}>
              <input required value={name} onInput={(e) => setName(e.currentTarget.value)} />
            </Field>
            <Field label={t("kind")}>
              <select value={kind} onChange={(e) => setKind(e.currentTarget.value)}>
                {["NORMAL", "FIFO", "DELAY", "TRANSACTION", "MIXED"].map((k) => (
                  <option>{k}</option>
                ))}
              </select>
            </Field>
          </>
        )}
        <Field label={t("queues")}>
          <input type="number" min={1} max={65535} required value={queues} onInput={(e) => setQueues(e.currentTarget.valueAsNumber)} />
        </Field>
        <Field label={t("permission")}>
          <select value={perm} onChange={(e) => setPerm(Number(e.currentTarget.value))}>
            <option value={6}>rw</option>
            <option value={4}>r</option>
            <option value={2}>w</option>
          </select>
        </Field>
        {doing.failure && <Wrong failure={doing.failure} />}
        <button type="submit" class="act" disabled={doing.busy || !name}>
          {t("doIt")}
        </button>
      </form>
      {name && <Command words={words} names={[name]} />}
    </Dialog>
  );
}
