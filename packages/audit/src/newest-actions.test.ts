import { mkdtempSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openFileWriter } from './file/file-writer.ts';
import { listNewestAuditedActions, type AuditPageQuery, auditSearchBlockBytes } from './newest-actions.ts';
import { AuditTrail } from './trail.ts';

let folder: string;
let file: string;
let wallMs: number;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-newest-'));
  file = join(folder, 'audit.log');
  wallMs = Date.parse('2026-03-01T12:00:00Z');
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

async function openTrail(maxBytes = 2 ** 30): Promise<AuditTrail> {
  const rules = { maxBytes, maxAgeMs: undefined, compress: true, keepFiles: undefined, keepMs: undefined };
  const rotation = { ...rules, wallMs: () => wallMs, onFailure: () => undefined };
  return new AuditTrail({ writer: await openFileWriter(file, { rotation }), wallMs: () => wallMs, run: 'r1' });
}

function formatMembers(id: string, path: string, more = ''): string {
  const auth = { display_name: 'ops', accessor: 'hmac-sha256:a' };
  return `"auth":${JSON.stringify(auth)},"request":${JSON.stringify({ id, operation: 'read', path, more })}`;
}

async function listRequestIds(query: Partial<AuditPageQuery> = {}): Promise<readonly string[]> {
  const found: string[] = [];
  let after: string | undefined;
  do {
    const page = await listNewestAuditedActions(file, {
      limit: 33,
      signal: AbortSignal.timeout(60_000),
      ...query,
      after,
    });
    expect(page.actions.length).toBeLessThanOrEqual(query.limit ?? 33);
    found.push(...page.actions.map(({ requestId, outcome }) => (outcome === 'succeeded' ? '' : '?') + requestId));
    after = page.next;
  } while (after !== undefined);
  return found;
}

test('lists each request once, newest first, across rotated and compressed files', async () => {
  const trail = await openTrail(20_000);
  const expected: string[] = [];
  // Twenty concurrent requests interleave their lines, so some requests and their responses end up in different pages
  // or files.
  for (let round = 0; round < 20; round++) {
    const names = Array.from({ length: 20 }, (_, n) => `${round}-${n}`);
    wallMs += 1000;
    await Promise.all(names.map((id) => trail.record('request', formatMembers(id, `kv/${id}`))));
    const answered = names.filter((id) => id !== '7-7');
    await Promise.all(answered.map((id) => trail.record('response', `${formatMembers(id, `kv/${id}`)},"response":{}`)));
    expected.unshift(...answered.toReversed(), ...(round === 7 ? ['?7-7'] : []));
  }
  await trail.close();
  expect(readdirSync(folder).filter((name) => name.endsWith('.gz')).length).toBeGreaterThan(3);
  expect(await listRequestIds()).toEqual(expected);
  expect(await listRequestIds({ path: 'kv/3-1*', limit: 5 })).toEqual(expected.filter((id) => id.startsWith('3-1')));
  const sinceMs = Date.parse('2026-03-01T12:00:05Z');
  const untilMs = Date.parse('2026-03-01T12:00:07Z');
  expect(await listRequestIds({ sinceMs, untilMs })).toEqual(expected.filter((id) => /^[45]-/.test(id)));
  expect(await listRequestIds({ displayName: 'dev' })).toEqual([]);
});

test('pages backwards through a file that spans several search blocks', async () => {
  const trail = await openTrail();
  const filler = 'x'.repeat(500_000);
  for (let n = 0; n < 40; n++) {
    await trail.record('request', formatMembers(`${n}`, 'kv/a', filler));
    await trail.record('response', `${formatMembers(`${n}`, 'kv/a', filler)},"response":{}`);
  }
  await trail.close();
  expect(statSync(file).size).toBeGreaterThan(4 * auditSearchBlockBytes);
  expect(await listRequestIds()).toEqual(Array.from({ length: 40 }, (_, n) => String(39 - n)));
});

test('rejects a malformed or stale cursor', async () => {
  const trail = await openTrail();
  await trail.record('request', formatMembers('1', 'kv/a'));
  await trail.close();
  const signal = AbortSignal.timeout(60_000);
  await expect(listNewestAuditedActions(file, { limit: 1, signal, after: '../x' })).rejects.toThrow(
    /after must be the value of next/,
  );
  await expect(listNewestAuditedActions(file, { limit: 1, signal, after: 'r2.1.5' })).rejects.toThrow(
    /no longer exists/,
  );
});

test('reports the lines that are missing before or between the searched files', async () => {
  const trail = await openTrail(2_000);
  const startMs = wallMs;
  for (let n = 0; n < 6; n++, wallMs += 1_000)
    await trail.record('response', formatMembers(`${n}`, 'kv/a', 'x'.repeat(1_500)));
  await trail.close();
  const listGaps = async (query: Partial<AuditPageQuery> = {}) =>
    (await listNewestAuditedActions(file, { limit: 9, signal: AbortSignal.timeout(60_000), ...query })).gaps;
  const at = (seconds: number): string => new Date(startMs + seconds * 1_000).toISOString();
  expect(await listGaps({ headTimesMs: [startMs + 5_000] })).toEqual([]);
  expect(await listGaps({ headTimesMs: [startMs - 1] })).toEqual([{ from: '', to: at(0) }]);
  const [, first = '', , third = ''] = readdirSync(folder).toSorted();
  for (const name of [first, third]) rmSync(join(folder, name));
  expect(await listGaps()).toEqual([
    { from: at(1), to: at(3) },
    { from: '', to: at(1) },
  ]);
  const sinceMs = startMs + 3_500;
  expect(await listGaps({ sinceMs })).toEqual([]);
  truncateSync(file);
  expect(await listGaps({ sinceMs, headTimesMs: [startMs + 5_000] })).toEqual([{ from: at(4), to: '' }]);
});
