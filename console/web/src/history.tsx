// The charts of the metrics history, with their time range.
import { isMissing, type State } from "./api";
import { merged, type Parts, useShown } from "./group";
import { type MergedHistory, mergeHistories } from "./merge";
import { go, useAddress, withParameter } from "./route";
import { type TextKey, useFormat, useText } from "./text";
import type { History } from "./types";
import { Chart, type Unit } from "./ui/chart";
import { Loaded, Meter, Notice, Tile } from "./ui/layout";

const ranges: Record<string, TextKey> = { "15m": "range15m", "1h": "range1h", "6h": "range6h", "24h": "range24h", "7d": "range7d" };

/** useRange returns the time range that ?range= names. */
export function useRange(): string {
  const range = useAddress().searchParams.get("range") ?? "";
  return Object.hasOwn(ranges, range) ? range : "15m";
}

/** sumHistories leaves out the last response of a broker group that has failed while others answer, because its rates would count as current. */
export function sumHistories(state: State<Parts<History>>): State<MergedHistory> {
  return merged(state, (all) => {
    const current = all.filter((p) => !state.failed?.some((f) => f.group === p.group));
    return mergeHistories(current.length > 0 ? current : all);
  });
}

/** scale converts the values of the API to the unit of the chart. */
const charts = {
  throughput: { title: "throughput", unit: "rate", series: { in: "seriesIn", out: "seriesOut" } },
  lag: { title: "lagMessages", unit: "count", color: 2, series: { lag: "lag" } },
  lagTime: { title: "lagTime", unit: "seconds", color: 2, series: { lag_seconds: "oldestUnconsumed" } },
  latency: { title: "sendLatency", unit: "micros", scale: 1000, series: { send_p50: "p50", send_p99: "p99" } },
  refused: { title: "refusedSends", unit: "rate", color: 2, series: { refused: "refusedSends" } },
  disk: { title: "diskUsage", unit: "bytes", series: { disk_used: "diskUsed", log_bytes: "logSize" } },
  connections: { title: "connections", unit: "count", series: { connections: "connections" } },
} satisfies Record<string, ChartSpec>;

interface ChartSpec {
  title: TextKey;
  unit: Unit;
  scale?: number;
  color?: number;
  series: Record<string, TextKey>;
}

const samplesMin = 12;

/**
 * HistoryCharts shows the named charts. One without any series in the response is left out: a tenant gets only some series. The page itself
 * names a broker group that does not answer.
 */
export function HistoryCharts(props: { of: State<MergedHistory>; charts: (keyof typeof charts)[] }) {
  const t = useText();
  const f = useFormat();
  const address = useAddress();
  const range = useRange();
  if (props.of.failure?.status === 403 && !props.of.value) return null;
  if (isMissing(props.of.failure)) return <Notice tone="info">{t("chartsNeedUpgrade")}</Notice>;
  const draw = (history: MergedHistory) => {
    const { times, values } = history;
    const marks = history.elections.map((e) => ({ x: Date.parse(e.time) / 1000, label: t(e.brokerGroup ? "electionMarkOf" : "electionMark", { node: e.node, group: e.brokerGroup ?? "" }) }));
    // A history that is shorter than the range fills the chart, instead of being a sliver at its right edge.
    const first = times.findIndex((_, i) => Object.values(values).some((series) => (series?.[i] ?? null) !== null));
    const from = times[Math.max(0, Math.min(first, times.length - samplesMin))];
    return props.charts.map((name) => {
      const { title, unit, color, scale = 1, series: wanted }: ChartSpec = charts[name];
      const series = Object.entries(wanted).flatMap(([key, label]) => {
        const known = values[key];
        return known ? [{ name: t(label), values: known.map((v) => (v === null ? null : v * scale)) }] : [];
      });
      return series.length > 0 && <Chart key={name} title={t(title)} unit={unit} color={color} x={times} series={series} range={[from, times[times.length - 1]]} marks={marks} />;
    });
  };
  return (
    <>
      <div class="section-header">
        <h2>{t("metrics")}</h2>
        <span class="legend">
          <span class="mark">{t("election")}</span> {t("timesIn", { zone: f.zone() })}
        </span>
        <fieldset class="segmented" aria-label={t("timeRange")}>
          {Object.entries(ranges).map(([name, label]) => (
            <button type="button" aria-pressed={name === range} onClick={() => go(withParameter(address, "range", name), true)}>{t(label)}</button>
          ))}
        </fieldset>
      </div>
      <div class="charts">
        <Loaded of={props.of.failure?.groups && props.of.value ? { ...props.of, failure: undefined } : props.of}>{(history) => (history.untracked ? <Notice tone="info">{t("untracked")}</Notice> : <div class={props.charts.length === 3 ? "columns three" : "columns"}>{draw(history)}</div>)}</Loaded>
      </div>
    </>
  );
}

export function RateTile(props: { label: string; rate?: number; note?: string }) {
  const t = useText();
  const f = useFormat();
  return <Tile label={props.label} value={props.rate === undefined ? "–" : f.number(props.rate)} unit={t("perSecond")} note={props.note} />;
}

export function LatencyTile(props: { of?: MergedHistory }) {
  const several = useShown().length > 1;
  const t = useText();
  const f = useFormat();
  const { send_p50: p50, send_p99: p99 } = props.of?.latest ?? {};
  return <Tile label={t("sendLatencyP99")} value={f.micros(p99 && p99 * 1000)} note={p50 === undefined ? props.of && t("noRecentSends") : [t("median", { value: f.micros(p50 * 1000) }), several && <div>{t("slowestGroup")}</div>]} />;
}

/** diskTone is the colour of a disk that is filled to a fraction. */
export function diskTone(fraction: number) {
  return fraction >= 0.95 ? "critical" : fraction >= 0.85 && "warning";
}

export function DiskTile(props: { label: string; used?: number; total?: number }) {
  const t = useText();
  const f = useFormat();
  const { label, used, total } = props;
  if (used === undefined || !total) return <Tile label={label} value="–" />;
  const tone = diskTone(used / total);
  return <Tile label={label} value={Math.round((100 * used) / total)} unit="%" tone={tone} note={[<Meter fraction={used / total} tone={tone} />, t("diskFreeOf", { free: f.bytes(total - used), total: f.bytes(total) })]} />;
}
