import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { JsonObject } from '@lockstep/contract/json';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { describe, expect, it } from 'vitest';
import { transit } from './engine.ts';

interface RecordedKey {
  readonly name: string;
  readonly type: string;
  readonly backup: string;
  readonly ciphertexts: readonly JsonObject[];
  readonly signatures: readonly JsonObject[];
  readonly hmacs: readonly JsonObject[];
}

/** Keys, ciphertexts, signatures and HMACs recorded from OpenBao. */
const recorded: {
  readonly plaintext: string;
  readonly context: string;
  readonly trimmed: string;
  readonly keys: readonly RecordedKey[];
} = JSON.parse(readFileSync(new URL('../testdata/openbao.json', import.meta.url), 'utf8'));

const mount = (): EngineHarness => tryEngine(transit, { random: randomBytes });

describe.each(recorded.keys)('OpenBao key $name ($type)', ({ name, backup, ciphertexts, signatures, hmacs }) => {
  it('is compatible with OpenBao ciphertexts, signatures and HMACs', async () => {
    const engine = mount();
    await engine.request('write', 'restore', { backup });
    for (const ciphertext of ciphertexts)
      expect((await engine.request('write', `decrypt/${name}`, ciphertext)).data).toEqual({
        plaintext: recorded.plaintext,
      });
    for (const signature of signatures)
      expect(await engine.request('write', `verify/${name}`, signature), JSON.stringify(signature)).toEqual({
        data: { valid: true },
      });
    for (const { algorithm, input, hmac } of hmacs) {
      const key_version = /^vault:v(\d+):/.exec(asString(hmac))?.[1];
      expect((await engine.request('write', `hmac/${name}`, { algorithm, input, key_version })).data).toEqual({ hmac });
    }
  });

  it('rejects the signatures and HMACs for a different input', async () => {
    const engine = mount();
    await engine.request('write', 'restore', { backup });
    const other = Buffer.from('another').toString('base64');
    const digest = (input: unknown): string =>
      Buffer.alloc(Buffer.from(asString(input), 'base64').length).toString('base64');
    for (const signature of signatures) {
      const input = signature['prehashed'] === true ? digest(signature['input']) : other;
      expect((await engine.request('write', `verify/${name}`, { ...signature, input })).data).toEqual({ valid: false });
    }
    for (const hmac of hmacs)
      expect((await engine.request('write', `verify/${name}`, { ...hmac, input: other })).data).toEqual({
        valid: false,
      });
  });

  it('creates signatures that verify with the same parameters', async () => {
    const engine = mount();
    await engine.request('write', 'restore', { backup });
    for (const { signature: _, ...request } of signatures) {
      const { data } = await engine.request('write', `sign/${name}`, request);
      expect(
        (await engine.request('write', `verify/${name}`, { ...request, signature: data?.['signature'] })).data,
      ).toEqual({
        valid: true,
      });
    }
  });

  it('produces an equivalent backup', async () => {
    const engine = mount();
    await engine.request('write', 'restore', { backup });
    const own = asString((await engine.request('read', `backup/${name}`)).data?.['backup']);
    const read = (text: string) => JSON.parse(Buffer.from(text, 'base64').toString());
    const ours = read(own);
    const theirs = read(backup);
    const withoutBackupInfo = (policy: object): object => ({ ...policy, backup_info: null, restore_info: null });
    expect(Object.keys(ours.policy).toSorted()).toEqual(Object.keys(theirs.policy).toSorted());
    expect(withoutTimes(withoutBackupInfo(ours.policy))).toEqual(withoutTimes(withoutBackupInfo(theirs.policy)));
    expect(withoutTimes(ours.archived_keys)).toEqual(withoutTimes(theirs.archived_keys));
  });
});

/** Removes timestamps, which have nanosecond precision in Go and do not round-trip. */
function withoutTimes(value: object): object {
  return JSON.parse(JSON.stringify(value, (key, member: unknown) => (key === 'time' ? undefined : member)));
}

it('convergent encryption matches the ciphertext from OpenBao', async () => {
  for (const { name, backup, ciphertexts } of recorded.keys.filter((key) => key.name.endsWith('convergent'))) {
    const engine = mount();
    await engine.request('write', 'restore', { backup });
    const [plain] = ciphertexts;
    const request = { plaintext: recorded.plaintext, context: recorded.context };
    expect((await engine.request('write', `encrypt/${name}`, request)).data?.['ciphertext']).toBe(
      plain?.['ciphertext'],
    );
  }
});

it('restores the remaining versions of a trimmed key', async () => {
  const engine = mount();
  await engine.request('write', 'restore', { backup: recorded.trimmed });
  expect((await engine.request('read', 'keys/aes256')).data).toMatchObject({
    min_available_version: 2,
    latest_version: 2,
  });
  const newest = recorded.keys[0]?.ciphertexts.at(-1);
  expect((await engine.request('write', 'decrypt/aes256', newest)).data).toEqual({ plaintext: recorded.plaintext });
  await expect(engine.request('write', 'decrypt/aes256', recorded.keys[0]?.ciphertexts[0])).rejects.toThrow(/too old/);
});

function asString(member: unknown): string {
  return typeof member === 'string' ? member : '';
}
