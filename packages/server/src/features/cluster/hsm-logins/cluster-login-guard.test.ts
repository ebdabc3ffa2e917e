import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Secret } from '@lockstep/contract/secret';
import { afterAll, expect, test } from 'vitest';
import { createLogger } from '../../../telemetry/log.ts';
import { ClusterLoginGuard, announcementsMax } from './cluster-login-guard.ts';
import { computeFingerprint } from './rejected-pins.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-pins-'));
const log = createLogger({ node: 'node-1', wallMs: () => 0, write: () => undefined });
afterAll(() => rmSync(folder, { recursive: true }));

function ask(guard: ClusterLoginGuard, text: string): Promise<{ readonly rejected: readonly string[] }> {
  return new Promise((resolve) => {
    guard.onPeerRequest(Buffer.from(text), (response) => resolve(JSON.parse(Buffer.from(response).toString())));
  });
}

test("ignores a peer's malformed requests, and stores a bounded number of its fingerprints", async () => {
  using guard = new ClusterLoginGuard(folder, log);
  for (const text of ['', 'null', '['.repeat(100_000), '{"token": "", "rejected": "00000000\\n11111111"}'])
    expect((await ask(guard, text)).rejected).toEqual([]);
  for (let count = 0; count < 2 * announcementsMax; count++)
    await ask(guard, JSON.stringify({ token: '', rejected: String(count).padStart(8, '0') }));
  expect((await ask(guard, '')).rejected).toHaveLength(announcementsMax);
});

test('refuses a rejected PIN even if its fingerprint cannot be written', async () => {
  using guard = new ClusterLoginGuard(join(folder, 'missing'), log);
  const attempt = { tokenId: 'a', tokenName: 'token "a"', pin: Secret.fromText('1234'), send: async () => 'sent' };
  await ask(guard, JSON.stringify({ token: '', rejected: await computeFingerprint(attempt.tokenId, attempt.pin) }));
  await expect(guard.logIn(attempt)).rejects.toMatchObject({ reason: 'wrong-pin' });
});
