// Bodies of messages, as people want to read them.
import { useState } from "preact/hooks";
import { Field } from "./parts";
import { useText } from "./text";
import type { Message } from "./types";

/** Form is how a body is shown: as JSON with indentation, as text in UTF-8 or GBK, or as bytes. "" is what suits it. */
export type Form = "" | "json" | "text" | "gbk" | "hex";

export function FormChoice(props: { form: Form; choose: (form: Form) => void }) {
  const t = useText();
  return (
    <Field label={t("showAs")}>
      <select value={props.form} onChange={(e) => props.choose(e.currentTarget.value as Form)}>
        <option value="">{t("suitable")}</option>
        <option value="json">JSON</option>
        <option value="text">{t("asText")}</option>
        <option value="gbk">{t("asText")} (GBK)</option>
        <option value="hex">{t("asHex")}</option>
      </select>
    </Field>
  );
}

export function Body(props: { of: Message }) {
  const t = useText();
  const [form, choose] = useState<Form>("");
  const m = props.of;
  return (
    <>
      <FormChoice form={form} choose={choose} />
      {m.cut && <p class="quiet">{t("cut")}</p>}
      {m.encoding === "base64" && form !== "text" && form !== "gbk" && <p class="quiet">{t("binary")}</p>}
      <pre tabIndex={0}>{written(m, form)}</pre>
    </>
  );
}

/** written is a body in a form. What is no text shows its bytes, unless it is to be text. */
export function written(m: Message, form: Form): string {
  const bytes = () => (m.encoding === "text" ? new TextEncoder().encode(m.body) : Uint8Array.from(atob(m.body), (c) => c.charCodeAt(0)));
  if (form === "text") return m.encoding === "text" ? m.body : new TextDecoder().decode(bytes());
  if (form === "gbk") return new TextDecoder("gbk").decode(bytes());
  return form === "hex" || m.encoding !== "text" ? hex(bytes()) : pretty(m.body);
}

/** pretty indents JSON, and leaves everything else as it is. Numbers keep their digits: only space is added. */
function pretty(text: string): string {
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let out = "";
  let depth = 0;
  const line = () => "\n" + "  ".repeat(depth);
  for (const [token] of text.matchAll(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g)) {
    if (token === "{" || token === "[") {
      depth++;
      out += token + line();
    } else if (token === "}" || token === "]") {
      depth--;
      out = out.trimEnd() + (/[{[]$/.test(out.trimEnd()) ? "" : line()) + token;
    } else if (token === ",") out += token + line();
    else out += token === ":" ? ": " : token;
  }
  return out;
}

/** hex shows bytes as a dump does: sixteen in a line, with the characters that they may be. */
function hex(bytes: Uint8Array): string {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const part = [...bytes.slice(at, at + 16)];
    const digits = part.map((b) => b.toString(16).padStart(2, "0")).join(" ");
    lines.push(at.toString(16).padStart(8, "0") + "  " + digits.padEnd(49) + part.map((b) => (b >= 32 && b < 127 ? String.fromCharCode(b) : ".")).join(""));
  }
  return lines.join("\n");
}
