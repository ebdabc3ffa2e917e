/** The number of ready hosts at increasing times. */
export type StartCurve = readonly { readonly seconds: number; readonly hosts: number }[];

const rowsMax = 15;
const barLength = 50;
const stepsSeconds = [0.5, 1, 2, 5, 10, 20, 30, 60, 120];

/** Draws a bar for each of some round times, up to the curve's end. A full bar stands for `hosts`. */
export function drawStartCurve(curve: StartCurve, hosts: number): string {
  const endSeconds = curve.at(-1)?.seconds ?? 0;
  const step = stepsSeconds.find((seconds) => seconds * rowsMax >= endSeconds) ?? Math.ceil(endSeconds / rowsMax);
  const rows = Array.from({ length: Math.ceil(endSeconds / step) }, (_, index) => {
    const seconds = (index + 1) * step;
    const ready = curve.findLast((point) => point.seconds <= seconds)?.hosts ?? 0;
    const bar = '#'.repeat(Math.floor((barLength * ready) / hosts));
    return `${String(seconds).padStart(5)} s |${bar.padEnd(barLength)}| ${ready}`;
  });
  return ['Hosts whose services are all ready', ...rows].join('\n');
}
