/** Formats an age in one unit, rounded down, such as `90s`, `13m` or `3d`. */
export function formatAge(seconds: number): string {
  const units = Object.entries({ d: 86_400, h: 3_600, m: 60 });
  const [unit, size] = units.find(([, length]) => seconds >= 2 * length) ?? ['s', 1];
  return `${Math.max(0, Math.floor(seconds / size))}${unit}`;
}
