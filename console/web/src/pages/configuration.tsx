import { useState } from "preact/hooks";
import { ask, useWatch } from "../api";
import { Answer, Command, Dialog, Table, useDoing, useFilter, Wrong } from "../parts";
import { useSaid, useText } from "../text";
import type { NodeConfiguration, Setting } from "../types";
import { Choice } from "./userforms";

/** Configuration shows the values that count, where they come from, and where nodes differ. */
export function Configuration() {
  const t = useText();
  const [nodes] = useWatch<[NodeConfiguration[]]>("/v1/configurations");
  const [field, passes] = useFilter();
  const [defaults, setDefaults] = useState(false);
  const [reloading, reload] = useState(false);
  return (
    <>
      <div class="tools">
        {field}
        <Choice label={t("defaults")} on={defaults} set={setDefaults} />
        <button type="button" onClick={() => reload(true)}>{t("reload")}…</button>
      </div>
      {reloading && <Reload close={() => reload(false)} />}
      <Answer of={nodes}>{(all) => <Settings nodes={all} shown={(s) => passes(s.key + " " + s.value) && (defaults || s.origin !== "default")} />}</Answer>
    </>
  );
}

function Settings(props: { nodes: NodeConfiguration[]; shown: (s: Setting) => boolean }) {
  const t = useText();
  const said = useSaid();
  const [here, ...others] = props.nodes;
  const silent = others.filter((n) => n.error);
  const values = others.filter((n) => !n.error).map((n) => ({ node: n.node, of: new Map(n.settings?.map((s) => [s.key, s.value])) }));
  const differing = (s: Setting) => (s.key === "node" ? [] : values.filter((n) => n.of.get(s.key) !== s.value));
  const override = (s: Setting) => {
    const found = here.overrides?.find((o) => o.key && s.key === "broker." + o.group + "." + o.key);
    return found && <div class="deny">{t("overridden", { value: found.value })}</div>;
  };
  const shown = (s: Setting) => props.shown(s) || (differing(s).length > 0 && props.shown({ ...s, origin: "" }));
  return (
    <>
      {silent.map((n) => (
        <p class="wrong">{said(n.error ?? "")}</p>
      ))}
      <Table
        label={t("configuration")}
        rows={(here.settings ?? []).filter(shown)}
        id={(s) => s.key}
        columns={[
          { name: t("key"), show: (s) => <code>{s.key}</code>, value: (s) => s.key },
          {
            name: t("value"),
            show: (s) => (
              <>
                {s.value || "–"}
                {s.waits && <div class="deny">{t("waitsForRestart", { value: s.waits })}</div>}
                {override(s)}
              </>
            ),
          },
          { name: t("origin"), show: (s) => (s.origin === "default" ? t("isDefault") : s.origin) },
          { name: t("otherNodes"), show: (s) => differing(s).map((n) => <div class="deny">{n.node + ": " + (n.of.get(s.key) || "–")}</div>) },
        ]}
      />
      {here.overrides && here.overrides.length > 0 && (
        <>
          <h2>{t("overrides")}</h2>
          <Table
            label={t("overrides")}
            rows={here.overrides}
            id={(o) => o.group + "/" + o.name}
            columns={[
              { name: t("brokerGroup"), show: (o) => o.group },
              { name: t("key"), show: (o) => <code>{o.name}</code> },
              { name: t("value"), show: (o) => o.value },
            ]}
          />
        </>
      )}
      <Command words={["config", "show", "FILE", "--node", here.node]} />
    </>
  );
}

function Reload(props: { close: () => void }) {
  const t = useText();
  const [run, doing] = useDoing();
  const [done, set] = useState<{ changed: string[]; restart: string[] }>();
  const names = (keys: string[]) => keys.join(", ") || t("nothingChanged");
  return (
    <Dialog title={t("reload")} close={props.close}>
      <p>{t("reloadWhy")}</p>
      {doing.failure && <Wrong failure={doing.failure} />}
      {done && <p class="well">{t("reloaded", { changed: names(done.changed), restart: names(done.restart) })}</p>}
      <button type="button" class="act" disabled={doing.busy} onClick={() => run(async () => set(await ask("POST", "/v1/reload")))}>
        {t("doIt")}
      </button>
    </Dialog>
  );
}
