export interface PlotLine {
  readonly name: string;
  readonly points: readonly (readonly [x: number, y: number])[];
}

export interface Plot {
  readonly title: string;
  /** Suffix of the y-axis tick labels. */
  readonly unit: string;
  readonly xLabel: string;
  readonly lines: readonly PlotLine[];
}

const size = { width: 900, height: 260, left: 70, bottom: 46, top: 34, right: 12 } as const;
/** Okabe-Ito palette, which is distinguishable with color blindness. */
const colours = ['#0072b2', '#d55e00', '#009e73', '#cc79a7', '#e69f00', '#56b4e9', '#000000'] as const;
const ticks = 4;

/** Renders a line chart as SVG, for an HTML page or a file of its own. */
export function renderSvgPlot({ title, unit, xLabel: across, lines }: Plot): string {
  const all = lines.flatMap(({ points }) => points.filter(([x, y]) => Number.isFinite(x) && Number.isFinite(y)));
  const xMax = Math.max(1e-9, ...all.map(([x]) => x));
  const yMax = roundUp(Math.max(1e-9, ...all.map(([, y]) => y)));
  const right = size.width - size.right;
  const foot = size.height - size.bottom;
  const x = (value: number): string => (size.left + (value / xMax) * (right - size.left)).toFixed(1);
  const y = (value: number): string => (foot - (value / yMax) * (foot - size.top)).toFixed(1);
  const steps = Array.from({ length: ticks + 1 }, (_, step) => step / ticks);
  const grid = steps.map(
    (step) =>
      `<path d="M${size.left} ${y(step * yMax)}H${right}" stroke="#ddd"/>` +
      `<text x="${size.left - 6}" y="${y(step * yMax)}" dy="4" text-anchor="end">${formatTick(step * yMax)}${unit}</text>` +
      `<text x="${x(step * xMax)}" y="${foot + 16}" text-anchor="middle">${formatTick(step * xMax)}</text>`,
  );
  const paths = lines.map(({ points }, at) => {
    const path = points
      .filter(([px, py]) => Number.isFinite(px) && Number.isFinite(py))
      .map(([px, py], point) => `${point === 0 ? 'M' : 'L'}${x(px)} ${y(py)}`);
    return `<path d="${path.join('')}" fill="none" stroke="${colours[at % colours.length]}" stroke-width="1.5"/>`;
  });
  const names = lines.map(
    ({ name }, at) =>
      `<tspan fill="${colours[at % colours.length]}" dx="${at === 0 ? 0 : 14}">${escapeXml(name)}</tspan>`,
  );
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${size.width} ${size.height}" font-family="sans-serif" font-size="12" role="img" aria-label="${escapeXml(title)}">
<rect width="100%" height="100%" fill="#fff"/><text x="${right}" y="16" text-anchor="end" font-weight="bold">${escapeXml(title)}</text>
<text x="${size.left}" y="16">${names.join('')}</text>${grid.join('')}${paths.join('')}
<text x="${right}" y="${size.height - 8}" text-anchor="end">${escapeXml(across)}</text></svg>`;
}

/** Escapes text for XML content and double-quoted attributes. */
export function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');
}

/** Rounds an axis maximum up, so that ticks fall on round numbers. */
function roundUp(value: number): number {
  const unit = 10 ** (Math.floor(Math.log10(value)) - 1);
  return Math.ceil(value / unit / ticks) * unit * ticks;
}

function formatTick(value: number): string {
  return value >= 100 ? String(Math.round(value)) : String(Number(value.toPrecision(3)));
}
