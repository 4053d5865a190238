// The dialogs that create, edit and delete a topic, and send a message to it.
import { useContext, useEffect, useState } from "preact/hooks";
import { type GroupFailure, path, request, toFailure } from "../api";
import { topicAttributes } from "../attributes";
import { BrokerGroups, type Parts, useChangeEach, useChangeEverywhere, useLink, useNameCheck } from "../group";
import { go } from "../route";
import { type TextKey, useFormat, useText } from "../text";
import type { LossReport, Topic, TopicDetail } from "../types";
import { Command, csvQuote } from "../ui/command";
import { Checkbox, DeleteDialog, DialogButton, Field, FormDialog } from "../ui/forms";
import { Icon } from "../ui/icons";
import { Notice } from "../ui/layout";
import { type Attribute, SettingFields, type Settings, settingFlags, settingsField, touched } from "../ui/settings";

export function permissionLabel(read: boolean, write: boolean): TextKey {
  return read ? (write ? "readWrite" : "readOnly") : write ? "writeOnly" : "noAccess";
}

/** The permission bits of RocketMQ, and their names for --perm. mqadmin can set other combinations. */
const permissionFlags: Record<number, string | undefined> = { 6: "rw", 4: "r", 2: "w" };

export function CreateTopicButton(props: { existing: Topic[] }) {
  const t = useText();
  return (
    <DialogButton class="primary" icon={<Icon name="plus" />} label={t("createTopic")}>
      {(close) => <TopicForm existing={props.existing} close={close} />}
    </DialogButton>
  );
}

/** TopicForm creates a topic, or edits it in the broker groups of old. Those in failed may have the topic too. */
export function TopicForm(props: { old?: Parts<TopicDetail>; failed?: GroupFailure[]; existing?: Topic[]; close: () => void }) {
  const t = useText();
  const link = useLink();
  const changeEverywhere = useChangeEverywhere();
  const changeEach = useChangeEach();
  const { shown, all } = useContext(BrokerGroups);
  const [group] = shown;
  const old = props.old?.[0]?.value;
  const [name, setName] = useState(old?.name ?? "");
  const checkName = useNameCheck("topics");
  // A field follows the topic until the user touches it, so that saving does not undo what somebody else has changed meanwhile.
  const [newQueues, setQueues] = useState<number>();
  const [newPerm, setPerm] = useState<number>();
  const [queues, perm] = [newQueues ?? old?.write_queues ?? 8, newPerm ?? old?.perm ?? 6];
  const [changes, setChanges] = useState<Settings>(old ? {} : { type: "NORMAL" });
  const values: Settings = { type: old?.type, retention: old?.attributes?.retention, ...old?.settings, ...changes };
  const attributes = topicAttributes.filter((a) => (!a.liteOnly || values.type === "LITE") && (!old || (!a.permanent && a.id !== "type")));
  const settings = touched(attributes, changes);
  const { type, retention, lite_expiration, compacted: _, ...others } = settings;
  const compacted = settings.compacted === "true";
  const fields = { type, retention, lite_expiration, ...(compacted ? { compacted } : {}), ...settingsField(others) };
  const [everywhere, setEverywhere] = useState(!old && all.length > 1);
  const [existing] = useState(props.existing); // as of the opening, so that a partly applied change can be repeated
  const taken = existing?.some((x) => x.name === name); // the request would overwrite that topic
  const wholeCluster = everywhere || (compacted && all.length === 1); // only then does a compacted topic get a fixed layout
  const submit = async () => {
    if (props.old && shown.length > 1) {
      const own = new Map(props.old.map((p) => [p.group, p.value])); // each broker group keeps its own value of an untouched field
      const failures = new Map(props.failed?.map((f) => [f.group, f.failure]));
      return changeEach([...new Set([...own.keys(), ...failures.keys()])], async (g) => {
        const there = own.get(g);
        if (!there) throw failures.get(g); // PUT would create the topic if that broker group lacks it
        return request("PUT", path("groups", g, "topics", name), { queues: newQueues ?? there.write_queues, perm: newPerm ?? there.perm, ...fields });
      });
    }
    if (!old) await checkName(name, everywhere ? all : [group]);
    const body = { queues, perm, ...fields };
    const route = wholeCluster ? path("topics", name) : path("groups", group, "topics", name);
    await (everywhere ? changeEverywhere("PUT", "topics", name, body) : request("PUT", route, body));
    if (!old) go(link("topics", name));
  };
  const groups = everywhere ? all : (props.old?.map((p) => p.group) ?? [group]);
  const words = ["topic", "create", ...(groups.length > 1 || wholeCluster ? [] : ["--broker", groups[0]])];
  if (queues !== old?.write_queues) words.push("--queues", String(queues));
  const flag = permissionFlags[perm];
  if (flag) words.push("--perm", flag);
  const flags = settingFlags(attributes, settings);
  const extras = {
    retention: { after: old && retention && <ExpiryNotice groups={groups} topic={name} retention={retention} /> },
    compacted: { after: compacted && <Notice tone="warning">{t("compactedHint")}</Notice> },
  };
  const fieldsOf = (some: Attribute[]) => <SettingFields attributes={some} values={values} set={(change) => setChanges({ ...changes, ...change })} extras={extras} />;
  return (
    <FormDialog title={old ? t("editTopic") + ": " + name : t("createTopic")} verb={t(old ? "saveChanges" : "createTopic")} submit={submit} close={props.close} disabled={!name || taken} command={name && flags && (groups.length === 1 || groups.length === all.length) && <Command words={[...words, ...flags]} names={[name]} />}>
      {!old && (
        <>
          <Field label={t("name")} hint={t("nameHint")}>
            <input required value={name} onInput={(e) => setName(e.currentTarget.value)} />
          </Field>
          {taken && <Notice tone="warning">{t("topicExists")}</Notice>}
          {fieldsOf(attributes.filter((a) => a.id === "type"))}
        </>
      )}
      <Field label={t("queueCount")} hint={t(old?.static_queues ? "staticQueuesHint" : values.type === "PRIORITY" ? "priorityQueuesHint" : "queuesHint")}>
        <input type="number" min={1} max={65535} required disabled={!!old?.static_queues} value={old?.static_queues ?? queues} onInput={(e) => setQueues(e.currentTarget.valueAsNumber)} />
      </Field>
      {old && queues < old.write_queues && <Notice tone="warning">{t("fewerQueues")}</Notice>}
      <Field label={t("permission")}>
        <select value={perm} onChange={(e) => setPerm(Number(e.currentTarget.value))}>
          <option value={6}>{t("readWrite")}</option>
          <option value={4}>{t("readOnly")}</option>
          <option value={2}>{t("writeOnly")}</option>
          {!flag && <option value={perm}>{t(permissionLabel((perm & 4) !== 0, (perm & 2) !== 0))} ({perm})</option>}
        </select>
      </Field>
      {fieldsOf(attributes.filter((a) => a.id !== "type"))}
      {shown.length < all.length && <Checkbox label={t("applyEverywhere")} checked={everywhere} set={setEverywhere} />}
    </FormDialog>
  );
}

const typingPause = 300; // ms

/** ExpiryNotice says which messages a new retention would expire, and for how long that can be undone. */
function ExpiryNotice(props: { groups: string[]; topic: string; retention: string }) {
  const t = useText();
  const f = useFormat();
  const { groups, topic, retention } = props;
  const [reports, setReports] = useState<LossReport[] | "unknown">([]);
  useEffect(() => {
    let current = true;
    setReports([]);
    const timer = setTimeout(() => {
      Promise.all(groups.map((g) => request<LossReport>("POST", path("groups", g, "topics", topic, "loss"), { retention }))).then(
        (all) => current && setReports(all),
        (e) => current && toFailure(e).status !== 400 && setReports("unknown"), // saving reports an invalid retention
      );
    }, typingPause);
    return () => {
      current = false;
      clearTimeout(timer);
    };
  }, [groups.join(), topic, retention]);
  if (reports === "unknown") return <Notice tone="warning">{t("expiryUnknown")}</Notice>;
  const unread = reports.reduce((sum, r) => sum + r.unread, 0);
  const total = reports.reduce((sum, r) => sum + r.history, unread);
  if (total === 0) return null;
  const undo = Math.min(...reports.map((r) => r.undo_ns ?? 0)) / 1e9;
  return (
    <Notice tone="warning">
      {t("expiryLoss", { total, unread })} {undo > 0 ? t("expiryUndo", { time: f.duration(undo) }) : t("expiryFinal")}
    </Notice>
  );
}

export function DeleteTopic(props: { topic: Pick<TopicDetail, "name" | "readers">; close: () => void }) {
  const t = useText();
  const link = useLink();
  const changeEverywhere = useChangeEverywhere();
  const { name, readers } = props.topic;
  const submit = async () => {
    await changeEverywhere("DELETE", "topics", name);
    go(link("topics"));
  };
  return (
    <DeleteDialog name={name} verb={t("deleteTopic")} submit={submit} close={props.close} command={<Command words={["topic", "delete"]} names={[name]} />}>
      <p>{t("deleteTopicHelp")}</p>
      {readers.length > 0 && <Notice tone="warning">{t("topicInUse", { n: readers.length })}</Notice>}
    </DeleteDialog>
  );
}

/** SendMessage leaves the choice of the broker group to the node, unless only one is shown. */
export function SendMessage(props: { topic: Parts<TopicDetail>; close: () => void }) {
  const t = useText();
  const { group, value: { name, type, write_queues } } = props.topic.find((p) => (p.value.perm & 2) !== 0) ?? props.topic[0];
  const anywhere = useContext(BrokerGroups).shown.length > 1;
  const link = useLink();
  const [message, set] = useState({ body: "", tag: "", keys: "" });
  const [priority, setPriority] = useState(type === "PRIORITY" ? 0 : undefined);
  const [sent, setSent] = useState<{ id: string; queue: number; offset: number }>();
  const submit = async () => {
    setSent(undefined);
    setSent(await request("POST", path(...(anywhere ? [] : ["groups", group]), "topics", name, "messages"), { ...message, priority }));
  };
  const words = ["topic", "produce", ...(anywhere ? [] : ["--broker", group]), "-m", message.body, ...(message.tag ? ["--tag", message.tag] : []), ...(message.keys ? ["--key", csvQuote(message.keys)] : [])];
  if (priority) words.push("--priority", String(priority));
  return (
    <FormDialog title={t("sendMessage") + ": " + name} verb={t("sendMessage")} submit={submit} close={props.close} result={sent && <Notice tone="ok"><p>{t("messageSent", sent)} <a href={link("messages", sent.id)}>{t("showTimeline")}</a></p></Notice>} command={<Command words={words} names={[name]} />}>
      <Field label={t("body")}>
        <textarea rows={6} required value={message.body} onInput={(e) => set({ ...message, body: e.currentTarget.value })} />
      </Field>
      <Field label={t("tag")}>
        <input value={message.tag} onInput={(e) => set({ ...message, tag: e.currentTarget.value })} />
      </Field>
      <Field label={t("keys")} hint={t("keysHint")}>
        <input value={message.keys} onInput={(e) => set({ ...message, keys: e.currentTarget.value })} />
      </Field>
      {type === "LITE" && <Command label={t("sendToLiteTopic")} words={["topic", "produce", "--lite-topic", "NAME", "-m", message.body]} names={[name]} />}
      {priority !== undefined && (
        <Field label={t("priority")} hint={t("priorityHint", { highest: write_queues - 1 })}>
          <input type="number" min={0} max={2147483647} required value={priority} onInput={(e) => setPriority(e.currentTarget.valueAsNumber)} />
        </Field>
      )}
    </FormDialog>
  );
}
