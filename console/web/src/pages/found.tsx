import { useEffect, useState } from "preact/hooks";
import { type Failure, path, useAnswer, useWatch } from "../api";
import { type Form, FormChoice, written } from "../body";
import { useAt, useGroup } from "../group";
import { Field, Table, Wrong } from "../parts";
import { useFormat, useText } from "../text";
import type { Message } from "../types";

const nothing = { key: "", tag: "", text: "", until: "" };

/** Found lists the newest messages of a topic, or those that somebody looks for, once or as they come. */
export function Found(props: { topic: string }) {
  const t = useText();
  const group = useGroup();
  const [typed, type] = useState(nothing);
  const [asked, setAsked] = useState(nothing);
  const [follows, follow] = useState(false);
  const [form, choose] = useState<Form>("");
  const submit = (e: Event) => {
    e.preventDefault();
    setAsked({ key: typed.key.trim(), tag: typed.tag.trim(), text: typed.text, until: typed.until && new Date(typed.until).toISOString() });
  };
  const field = (name: keyof typeof nothing, label: string) => (
    <Field label={label}>
      <input type="search" value={typed[name]} onInput={(e) => type({ ...typed, [name]: e.currentTarget.value })} />
    </Field>
  );
  const question = new URLSearchParams(Object.entries(follows ? { ...asked, until: "" } : asked).filter(([, v]) => v));
  const where = path("groups", group, "topics", props.topic, "messages") + "?" + question;
  const Shown = follows ? Followed : Once;
  return (
    <>
      <form class="tools" onSubmit={submit}>
        {field("key", t("findWhy"))}
        {field("tag", t("withTag"))}
        {field("text", t("withText"))}
        {!follows && (
          <Field label={t("until")}>
            <input type="datetime-local" step={1} value={typed.until} onInput={(e) => type({ ...typed, until: e.currentTarget.value })} />
          </Field>
        )}
        <button type="submit">{t("find")}</button>
        <FormChoice form={form} choose={choose} />
        <label>
          <input type="checkbox" checked={follows} onChange={(e) => follow(e.currentTarget.checked)} /> {t("follow")}
        </label>
      </form>
      <Shown where={where} key={where} form={form} searches={!asked.key && (asked.tag || asked.text) !== ""} />
    </>
  );
}

interface Question {
  where: string;
  form: Form;
  searches: boolean;
}

function Once(props: Question) {
  const { value, failure } = useAnswer<Message[]>(props.where);
  return <List {...props} found={value} failure={failure} />;
}

const followedMax = 500;

/** Followed keeps what came while it was on the screen. */
function Followed(props: Question) {
  const [latest] = useWatch<[Message[]]>(props.where);
  const [all, set] = useState<Message[]>();
  useEffect(() => {
    const newest = latest.value;
    if (!newest) return;
    set((before = []) => [...newest, ...before.filter((m) => !newest.some((n) => n.position === m.position))].slice(0, followedMax));
  }, [latest.value]);
  return <List {...props} found={all} failure={latest.failure} follows />;
}

const searchedMax = 2048; // as many as a node looks through
const shownMax = 32; // in an answer

function List(props: Question & { found?: Message[]; failure?: Failure; follows?: boolean }) {
  const t = useText();
  const f = useFormat();
  const to = useAt();
  const { found, form } = props;
  return (
    <>
      {props.failure && <Wrong failure={props.failure} stale={found !== undefined} />}
      {props.follows && <p class="quiet">{t("followed", { n: shownMax })}</p>}
      {props.searches && <p class="quiet">{t("searched", { n: f.number(searchedMax) })}</p>}
      {found?.length === 0 && <p class="quiet">{t("noMessages")}</p>}
      {found && found.length > 0 && (
        <Table
          label={t("messages")}
          rows={found}
          id={(m) => String(m.position)}
          columns={[
            { name: t("storedAt"), show: (m) => <a href={to("messages", m.position)}>{f.time(m.stored)}</a>, value: (m) => m.position },
            { name: t("queue"), show: (m) => m.queue, value: (m) => m.queue, number: true },
            { name: t("offset"), show: (m) => f.number(m.offset), value: (m) => m.offset, number: true },
            { name: t("keys"), show: (m) => m.keys },
            { name: t("tag"), show: (m) => m.tag },
            { name: t("sender"), show: (m) => m.sender },
            { name: t("body"), show: (m) => <Excerpt of={m} form={form} /> },
          ]}
        />
      )}
    </>
  );
}

function Excerpt(props: { of: Message; form: Form }) {
  const f = useFormat();
  const { of: m, form } = props;
  if (form !== "") return <pre class="short">{written(m, form)}</pre>;
  return <span class="excerpt">{m.encoding === "text" ? m.body.slice(0, 200) : f.bytes(m.size)}</span>;
}
