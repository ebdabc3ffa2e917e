import { expect, it } from 'vitest';
import { datagramLineBytesMax } from './limits.ts';
import { listParts, parseAuditedAction } from './query-trail.ts';
import { shortenEntry } from './shorten-entry.ts';

const accessor = `hmac-sha256:${'a'.repeat(64)}`;
const chain = JSON.stringify({ run: 'r1', sequence: 1, previous: '' });

function shorten(entry: object): NonNullable<ReturnType<typeof parseAuditedAction>> {
  const members = shortenEntry(JSON.stringify(entry).slice(1, -1), datagramLineBytesMax);
  expect(Buffer.byteLength(members)).toBeLessThanOrEqual(datagramLineBytesMax);
  return parseAuditedAction(`{"time":"2026-01-01T00:00:00.000Z","type":"response",${members},"chain":${chain}}`)!;
}

function createDelivery(paths: readonly string[]): object {
  const reads = paths.map((path) => ({ path, data: { field: 'x'.repeat(1_000) } }));
  return { auth: { accessor }, request: { operation: 'update' }, response: { deliveries: [{ role: 'web', reads }] } };
}

it('keeps the caller and the start of each text, even if every character is escaped', () => {
  const text = '\u0001'.repeat(4_096);
  const { action } = shorten({
    auth: { accessor, metadata: { padding: text.repeat(10) } },
    login: { role: text, user: text },
    request: { operation: 'read', path: `secret/${text}` },
    error: `denied: ${text}`,
  });
  expect(action).toMatchObject({ accessor, operation: 'read', outcome: 'refused' });
  expect(action.path.startsWith('secret/')).toBe(true);
});

it('keeps the path of each secret in a delivery', () => {
  const paths = Array.from({ length: 100 }, (_, at) => `secret/${'n'.repeat(500)}/${at}`);
  expect(listParts(shorten(createDelivery(paths))).map(({ action }) => action.path)).toEqual(paths);
});

it('keeps the caller of a delivery whose paths cannot fit', () => {
  const paths = Array.from({ length: 1_000 }, () => 'n'.repeat(500));
  expect(shorten(createDelivery(paths)).action).toMatchObject({ accessor });
});
