import { useState } from "preact/hooks";
import { ask, path } from "../api";
import { Command, Dialog, Field, useDoing, Wrong } from "../parts";
import { useText } from "../text";
import type { User } from "../types";

/** UserForm makes a user, or changes one. The password goes with the form. */
export function UserForm(props: { old?: User; done: () => void }) {
  const t = useText();
  const { old } = props;
  const [run, doing] = useDoing();
  const [user, set] = useState({ name: old?.name ?? "", password: "", super: old?.super ?? false, disabled: old?.disabled ?? false });
  const submit = (e: Event) => {
    e.preventDefault();
    const body = { super: user.super, disabled: user.disabled, ...(user.password && { password: user.password }) };
    run(async () => {
      await ask("PUT", path("users", user.name), body);
      props.done();
    });
  };
  const flags = old
    ? [...(user.password ? ["--password"] : []), ...(user.super !== !!old.super ? ["--super=" + user.super] : []), ...(user.disabled !== !!old.disabled ? ["--disable=" + user.disabled] : [])]
    : user.super
      ? ["--super"]
      : [];
  return (
    <Dialog title={old ? t("changeUser") + " " + old.name : t("newUser")} close={props.done}>
      <form onSubmit={submit}>
        {!old && (
          <Field label={t("name")}>
            <input required maxLength={64} autocomplete="off" value={user.name} onInput={(e) => set({ ...user, name: e.currentTarget.value })} />
          </Field>
        )}
        <Field label={t(old ? "newPassword" : "password")}>
          <input type="password" required={!old} autocomplete="new-password" value={user.password} onInput={(e) => set({ ...user, password: e.currentTarget.value })} />
        </Field>
        <Choice label={t("mayAll")} on={user.super} set={(on) => set({ ...user, super: on })} />
        {old && <Choice label={t("isDisabled")} on={user.disabled} set={(on) => set({ ...user, disabled: on })} />}
        {doing.failure && <Wrong failure={doing.failure} />}
        <button type="submit" class="act" disabled={doing.busy || !user.name}>
          {t("doIt")}
        </button>
      </form>
      {user.name && (!old || flags.length > 0) && <Command words={["user", old ? "update" : "create", user.name, ...flags]} />}
    </Dialog>
  );
}

export function Choice(props: { label: string; on: boolean; set: (on: boolean) => void }) {
  return (
    <label class="choice">
      <input type="checkbox" checked={props.on} onChange={(e) => props.set(e.currentTarget.checked)} /> {props.label}
    </label>
  );
}

const actions = ["Pub", "Sub", "Create", "Update", "Delete", "Get", "List"];

/** RuleForm allows or denies a user something. */
export function RuleForm(props: { user: string; done: () => void }) {
  const t = useText();
  const [run, doing] = useDoing();
  const [rule, set] = useState({ resource: "Topic:", deny: false, actions: ["Pub", "Sub"], from: "" });
  const from = rule.from.split(/[\s,]+/).filter((a) => a);
  const submit = (e: Event) => {
    e.preventDefault();
    run(async () => {
      await ask("PUT", path("users", props.user, "rules"), { ...rule, from });
      props.done();
    });
  };
  const choose = (action: string, on: boolean) => set({ ...rule, actions: actions.filter((a) => (a === action ? on : rule.actions.includes(a))) });
  const chosen = rule.actions.join(",").toLowerCase();
  return (
    <Dialog title={t("newRule") + ": " + props.user} close={props.done}>
      <form onSubmit={submit}>
        <Field label={t("decision")}>
          <select value={rule.deny ? "deny" : "allow"} onChange={(e) => set({ ...rule, deny: e.currentTarget.value === "deny" })}>
            <option value="allow">{t("allow")}</option>
            <option value="deny">{t("deny")}</option>
          </select>
        </Field>
        <fieldset>
          <legend>{t("actions")}</legend>
          {actions.map((a) => (
            <Choice label={a} on={rule.actions.includes(a)} set={(on) => choose(a, on)} />
          ))}
        </fieldset>
        <Field label={t("resource")}>
          <input required aria-describedby="resource-why" value={rule.resource} onInput={(e) => set({ ...rule, resource: e.currentTarget.value })} />
        </Field>
        <p id="resource-why" class="quiet">
          {t("resourceWhy")}
        </p>
        <Field label={t("sources")}>
          <input aria-describedby="sources-why" value={rule.from} onInput={(e) => set({ ...rule, from: e.currentTarget.value })} />
        </Field>
        <p id="sources-why" class="quiet">
          {t("sourcesWhy")}
        </p>
        {doing.failure && <Wrong failure={doing.failure} />}
        <button type="submit" class="act" disabled={doing.busy || rule.actions.length === 0}>
          {t("doIt")}
        </button>
      </form>
      <Command words={["acl", rule.deny ? "deny" : "allow", props.user, chosen, rule.resource, ...(from.length ? ["--from", from.join(",")] : [])]} />
    </Dialog>
  );
}
