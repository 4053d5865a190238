import { useState } from "preact/hooks";
import { path, useWatch } from "../api";
import { useAt, useGroup } from "../group";
import { Answer, Field } from "../parts";
import { go, useAddress } from "../route";
import { useText } from "../text";
import type { Topic } from "../types";
import { Found } from "./found";
import { Waiting } from "./waiting";

/** Messages finds a message by what a person has of it. */
export function Messages() {
  const t = useText();
  const to = useAt();
  const group = useGroup();
  const topic = useAddress().searchParams.get("topic") ?? "";
  const [topics] = useWatch<[Topic[]]>(path("groups", group, "topics"));
  const [id, setID] = useState("");
  const byID = (e: Event) => {
    e.preventDefault();
    go(to("messages", id.trim()));
  };
  const choose = (name: string) => {
    const next = new URL(to("messages"), location.href);
    if (name) next.searchParams.set("topic", name);
    go(next.pathname + next.search, true);
  };
  return (
    <>
      <form class="tools" onSubmit={byID}>
        <Field label={t("id")}>
          <input required size={34} value={id} onInput={(e) => setID(e.currentTarget.value)} />
        </Field>
        <button type="submit">{t("find")}</button>
      </form>
      <Answer of={topics}>
        {(all) => (
          <div class="tools">
            <Field label={t("topic")}>
              <select value={topic} onChange={(e) => choose(e.currentTarget.value)}>
                <option value="">–</option>
                {all.filter((x) => x.messages > 0).map((x) => (
                  <option value={x.name}>{x.name}</option>
                ))}
              </select>
            </Field>
          </div>
        )}
      </Answer>
      {topic ? <Found topic={topic} key={topic} /> : <Waiting />}
    </>
  );
}
