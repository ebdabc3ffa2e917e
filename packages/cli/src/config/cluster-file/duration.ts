import type { Json } from '@lockstep/client/client';

/** Formats seconds as Vault's CLI does: `768h`, `1h30m`, `59s`. */
export function formatDuration(value: Json | undefined): string {
  if (typeof value !== 'number' || !Number.isFinite(value)) return 'n/a';
  const whole = Math.floor(value);
  const parts = [
    [Math.floor(whole / 3_600), 'h'],
    [Math.floor(whole / 60) % 60, 'm'],
    [whole % 60, 's'],
  ] as const;
  const segments = parts.flatMap(([count, unit]) => (count === 0 ? [] : [`${count}${unit}`]));
  return segments.length === 0 ? '0s' : segments.join('');
}
