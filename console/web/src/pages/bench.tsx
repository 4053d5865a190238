import { useRef, useState } from "preact/hooks";
import { Curves } from "../curves";
import { Command, Facts, Field, Table } from "../parts";
import { open, type Report, type Run, Unreadable } from "../report";
import { useFormat, useText } from "../text";
import { Comparison } from "./benchcompare";

const shownMost = 2;

/** Bench shows reports of raftmq bench that the reader has, and compares two. */
export function Bench() {
  const t = useText();
  const [reports, set] = useState<Report[]>([]);
  const [wrong, complain] = useState<string[]>([]);
  const chosen = useRef<File[]>([]);
  const choose = async (files: File[]) => {
    chosen.current = files;
    const [found, failed]: [Report[], string[]] = [[], []];
    for (const file of files) {
      // one after the other, since each may be long
      await open(file).then(
        (report) => found.push(report),
        (e) => failed.push(e instanceof Unreadable ? t(e.kind, { file: file.name, what: e.what }) : file.name + ": " + e),
      );
      if (chosen.current !== files) return; // others were chosen meanwhile
      if (found.length === shownMost) break;
    }
    complain([...failed, ...(files.length > found.length + failed.length ? [t("manyReports", { n: files.length - failed.length })] : [])]);
    set(found.sort((a, b) => (Date.parse(a.started) || 0) - (Date.parse(b.started) || 0)));
  };
  return (
    <>
      <p class="quiet">{t("benchWhy")}</p>
      <div class="tools">
        <Field label={t("openReports")}>
          <input type="file" multiple accept=".json,application/json" onChange={(e) => choose([...(e.currentTarget.files ?? [])])} />
        </Field>
      </div>
      {wrong.map((what) => (
        <p class="wrong" role="alert">
          {what}
        </p>
      ))}
      {reports.length === 2 && <Comparison a={reports[0]} b={reports[1]} />}
      {reports.map((r) => (
        <One of={r} key={r.file + r.started} />
      ))}
      {reports.length === 2 ? <Command words={["bench", "compare"]} names={reports.map((r) => r.file)} /> : <Command words={["bench", "produce", "--out", "report.json"]} />}
    </>
  );
}

function One(props: { of: Report }) {
  const t = useText();
  const f = useFormat();
  const { of: r } = props;
  const [chosen, choose] = useState(0);
  const run = r.runs[chosen];
  const latency = (value: (run: Run) => number | undefined) => ({ show: (x: [Run, number]) => f.micros(value(x[0])), value: (x: [Run, number]) => value(x[0]) ?? 0, number: true });
  return (
    <>
      <h2>{r.label || r.file}</h2>
      <Facts
        of={[
          [t("measured"), f.time(r.started)],
          [t("machine"), [r.host, r.cpu, r.cores && "× " + r.cores].filter((x) => x).join(" ")],
          [t("version"), r.tool || "–"],
          [t("brokers"), r.brokers.join(", ") || "–"],
        ]}
      />
      <Table
        label={r.label || r.file}
        rows={r.runs.map((run, i): [Run, number] => [run, i])}
        id={([, i]) => String(i)}
        columns={[
          {
            name: t("run"),
            show: ([x, i]) => (
              <>
                <button type="button" class="plain" aria-pressed={i === chosen} aria-label={t("showCurves", { run: x.name })} onClick={() => choose(i)}>
                  {x.name || "–"}
                </button>
                {x.interrupted && <div class="deny">{t("interrupted")}</div>}
              </>
            ),
            value: ([x]) => x.name,
          },
          { name: t("perSecond"), show: ([x]) => f.number(x.rate), value: ([x]) => x.rate, number: true },
          { name: t("megabytes"), show: ([x]) => f.number(x.megabytes), value: ([x]) => x.megabytes, number: true },
          { name: "p50", ...latency((x) => x.latency?.p50) },
          { name: "p99", ...latency((x) => x.latency?.p99) },
          { name: "p99.9", ...latency((x) => x.latency?.p999) },
          { name: "max", ...latency((x) => x.latency?.max) },
          { name: t("errors"), show: ([x]) => f.number(x.errors), value: ([x]) => x.errors, number: true },
          { name: t("longestGap"), ...latency((x) => x.gap) },
          { name: t("lost"), show: ([x]) => (x.lost === undefined ? "–" : f.number(x.lost)), value: ([x]) => x.lost ?? 0, number: true },
        ]}
      />
      {run && run.steps.length > 1 && (
        <>
          <h3>{t("curvesOf") + " " + run.name}</h3>
          <div class="beside">
            <Curves label={t("perSecond")} lines={[{ name: "", points: run.steps.map((s) => [s.at, s.rate]) }]} marks={run.faults} show={f.number} />
            <Curves
              label={t("latency")}
              lines={(["p50", "p99", "max"] as const).map((name) => ({ name, points: run.steps.map((s) => [s.at, s[name]]) }))}
              marks={run.faults}
              show={f.micros}
            />
          </div>
          {run.notes.map((note) => (
            <p class="quiet">{note}</p>
          ))}
        </>
      )}
    </>
  );
}
