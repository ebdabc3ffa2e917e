import type { Json } from '@lockstep/client/client';

const seconds: { readonly [unit: string]: number } = { s: 1, m: 60, h: 3_600, d: 86_400 };

/** As Vault's command line writes a time: `768h`, `1h30m`, `59s`. */
export function spelledDuration(value: Json | undefined): string {
  if (typeof value !== 'number' || !Number.isFinite(value)) return 'n/a';
  const whole = Math.floor(value);
  const parts = [
    [Math.floor(whole / 3_600), 'h'],
    [Math.floor(whole / 60) % 60, 'm'],
    [whole % 60, 's'],
  ] as const;
  const told = parts.flatMap(([count, unit]) => (count === 0 ? [] : [`${count}${unit}`]));
  return told.length === 0 ? '0s' : told.join('');
}

/** Seconds of `3600`, `90s` or `1h30m`; undefined for what is no duration. */
export function parseDuration(value: Json | undefined): number | undefined {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string') return undefined;
  if (/^\d+$/.test(value)) return Number(value);
  if (!/^(\d+[smhd])+$/.test(value)) return undefined;
  return [...value.matchAll(/(\d+)([smhd])/g)].reduce(
    (sum, [, count, unit = 's']) => sum + Number(count) * (seconds[unit] ?? 0),
    0,
  );
}
