// Lines over the time of a run, drawn without a library.
import { useText } from "./text";

export interface Line {
  name: string;
  points: [number, number][]; // s since the start, value
}

const width = 600;
const height = 140;

/** Curves draws up to four lines on one scale, with marks where something was done to the cluster. */
export function Curves(props: { label: string; lines: Line[]; marks: { name: string; at: number }[]; show: (value: number) => string }) {
  const t = useText();
  const { lines, show } = props;
  const points = lines.flatMap((l) => l.points);
  if (points.length < 2) return null;
  const most = points.reduce((m, [, y]) => Math.max(m, y), 0);
  const end = points.reduce((m, [x]) => Math.max(m, x), 0) || 1;
  const x = (at: number) => ((at / end) * width).toFixed(1);
  const y = (value: number) => (height - 1 - (most ? value / most : 0) * (height - 6)).toFixed(1);
  return (
    <figure class="chart curves">
      <figcaption>
        {props.label}
        <span>
          {lines.length > 1 && lines.map((l, i) => <span class={"legend line" + i}>{l.name}</span>)}
        </span>
      </figcaption>
      <svg viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" role="img" aria-label={t("atMost", { label: props.label, value: show(most) })}>
        {props.marks.map((m) => (
          <path class="under" d={`M${x(m.at)} 0V${height}`}>
            <title>{m.name}</title>
          </path>
        ))}
        {lines.map((l, i) => (
          <path class={"line" + i} d={l.points.map(([at, value], n) => (n ? "L" : "M") + x(at) + " " + y(value)).join("")} />
        ))}
      </svg>
      <p class="quiet">
        <span>0 s</span> <span>{t("atMost", { label: "", value: show(most) }).trim()}</span> <span>{Math.round(end * 10) / 10} s</span>
      </p>
    </figure>
  );
}
