import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import UPlot from 'uplot';

const heightPx = 120;

/** Time-series chart. Also shows the latest value as text, for screen readers. */
export function Chart({
  title,
  times,
  values,
}: {
  readonly title: string;
  readonly times: readonly number[];
  readonly values: readonly number[];
}): JSX.Element {
  const containerRef = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(undefined);
  useEffect(() => {
    const container = containerRef.current;
    if (container === null) return undefined;
    const chart = new UPlot(buildPlotOptions(container), [[], []], container);
    plot.current = chart;
    const observer = new ResizeObserver(() => chart.setSize({ width: container.clientWidth, height: heightPx }));
    observer.observe(container);
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, []);
  useEffect(() => plot.current?.setData([[...times], [...values]]), [times, values]);
  const newest = values.at(-1);
  return (
    <figure class="chart">
      <figcaption>
        <span>{title}</span>
        <b>
          {newest === undefined
            ? '…'
            : newest.toLocaleString(undefined, { maximumFractionDigits: newest < 10 ? 1 : 0 })}
        </b>
      </figcaption>
      <div ref={containerRef} aria-hidden="true" />
    </figure>
  );
}

/** Builds the uPlot options. Colors are read from CSS on every redraw, so they follow the light or dark theme. */
function buildPlotOptions(container: HTMLElement): UPlot.Options {
  const colour = (name: string) => () => getComputedStyle(container).getPropertyValue(name);
  const axis = { stroke: colour('--muted'), font: '11px "Geist Mono Variable"', ticks: { show: false }, size: 34 };
  return {
    width: Math.max(1, container.clientWidth),
    height: heightPx,
    padding: [8, 0, 8, 0],
    legend: { show: false },
    cursor: { show: false },
    scales: { y: { range: (_plot, _low, high) => [0, Math.max(1, high * 1.15)] } },
    series: [{}, { stroke: colour('--accent'), width: 1.5, points: { show: false } }],
    axes: [
      { ...axis, grid: { show: false }, size: 20, space: 90, values: (_plot, times) => times.map(formatTime) },
      { ...axis, grid: { stroke: colour('--line'), width: 1 }, space: 32 },
    ],
  };
}

function formatTime(seconds: number): string {
  return new Date(seconds * 1000).toLocaleTimeString(undefined, { timeStyle: 'medium' });
}
