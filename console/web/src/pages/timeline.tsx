// The life of a message, and the dialog that redelivers it.
import { path, request } from "../api";
import { useLink } from "../group";
import { type TextKey, useFormat, useText } from "../text";
import type { Step, Trace } from "../types";
import { Command } from "../ui/command";
import { FormDialog } from "../ui/forms";
import { Card, Time, type Tone } from "../ui/layout";

const kinds: Record<string, [TextKey, Tone?] | undefined> = {
  sent: ["stepSent"], prepared: ["stepPrepared", "info"], committed: ["stepCommitted", "info"], rolled_back: ["rolledBack", "warning"], abandoned: ["stepAbandoned", "critical"],
  scheduled: ["stepScheduled", "info"], recalled: ["recalled", "warning"], pending: ["notDeliveredYet", "info"], stored: ["stepStored", "ok"], failed: ["stepFailed", "warning"],
  dead: ["reasonDead", "critical"], resent: ["stepResent", "info"],
};

export function Timeline(props: { of: Trace }) {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const { id, topic, sender, steps } = props.of;
  const describe = (s: Step) => {
    if (s.kind === "pending" && !s.due) return t("stepUndecided", { n: s.checks ?? 0 });
    const key = s.kind === "resent" && !s.group ? "stepResentToTopic" : kinds[s.kind]?.[0];
    return key ? t(key, { topic, sender, n: s.attempts ?? 0, due: f.time(s.due), producer: s.producer ?? "–", queue: s.queue, offset: s.offset }) : s.kind;
  };
  return (
    <Card title={t("timeline")}>
      <ol class="timeline">
        {steps.map((s) => (
          <li class={kinds[s.kind]?.[1]}>
            <span class="muted">{s.offset_id ? <a href={link("messages", s.offset_id, s.broker)}><Time of={s.time} /></a> : <Time of={s.time} />}</span>
            <div>
              {s.group && <strong>{s.group} · </strong>}
              {describe(s)}
            </div>
          </li>
        ))}
      </ol>
      <Command words={["message", "trace", "--topic", topic]} names={[id]} />
    </Card>
  );
}

/** Redeliver sends the message with an offset id to one consumer group again. */
export function Redeliver(props: { id: string; group: string; close: () => void }) {
  const t = useText();
  const { id, group } = props;
  return (
    <FormDialog
      title={t("redeliver") + ": " + group} verb={t("redeliver")} submit={() => request("POST", path("consumers", group, "redeliver"), { message: id })} close={props.close}
      command={<Command words={["message", "redeliver", "--group", group]} names={[id]} />}
    >
      <p>{t("redeliverHelp", { group })}</p>
    </FormDialog>
  );
}
