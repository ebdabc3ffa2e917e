import { randomBytes } from 'node:crypto';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { beforeEach, expect, test } from 'vitest';
import { pki } from '../engine.ts';
import { AcmeClient, acmeMountUrl } from './acme-client.fixture.ts';
import {
  accountStorageKey,
  accountPrefix,
  accountLastUsedStorageKey,
  orderKey,
  ordersByAccountIndexKey,
  orderPrefix,
  jwkThumbprintIndexKey,
} from './keys.ts';
import { ordersPerMountMax, accountsPerMountMax, ordersPerAccountMax } from './capacity.ts';
import { acmeAccountCodec, acmeOrderCodec } from '../facts.generated.ts';

const from = { address: '', certificate: undefined };
const order = { identifiers: [{ type: 'dns', value: 'a.example.com' }] };
let mount: EngineHarness;
beforeEach(async () => {
  mount = tryEngine(pki, { random: randomBytes, from });
  await mount.request('write', 'config/cluster', { path: acmeMountUrl });
  await mount.request('write', 'config/acme', { enabled: true });
});

async function register(source = '127.0.0.1'): Promise<AcmeClient> {
  from.address = source;
  const client = new AcmeClient(mount);
  expect((await client.register()).status).toBe(201);
  return client;
}

const getAccountId = ({ kid = '' }: AcmeClient): string => kid.slice(kid.lastIndexOf('/') + 1);
const count = async (prefix: string): Promise<number> =>
  (await mount.call().state.keys({ prefix, limit: 20_000 })).length;

function addOrders(number: number, getOwner: (at: number) => string): void {
  mount.state.transact(1, (state) => {
    for (let at = 0; at < number; at++) {
      const accountId = getOwner(at);
      state.put(orderKey(`${accountId}.${at}`), acmeOrderCodec.encode({ ...acmeOrderCodec.initial, accountId }));
      state.put(ordersByAccountIndexKey(accountId, `${accountId}.${at}`), new Uint8Array(0));
    }
  });
}

test('two accounts that fill the mount with orders do not block a third', async () => {
  for (const attacker of [await register(), await register()]) {
    addOrders(ordersPerAccountMax, () => getAccountId(attacker));
    expect((await attacker.post('new-order', order)).status).toBe(429);
  }
  expect((await (await register()).post('new-order', order)).status).toBe(201);
  expect(await count(orderPrefix)).toBe(ordersPerMountMax);
});

test("many small accounts of one network cannot evict another network's orders", async () => {
  const attacker = await register('127.0.0.2');
  const client = await register();
  addOrders(ordersPerMountMax, (at) => `${getAccountId(attacker)}${at}`);
  const orders = [await client.post('new-order', order), await client.post('new-order', order)];
  expect((await attacker.post('new-order', order)).status).toBe(201);
  expect((await attacker.post('new-order', order)).status).toBe(429);
  for (const { headers } of orders) expect((await client.post(String(headers['Location']))).status).toBe(200);
  expect(await count(orderPrefix)).toBe(ordersPerMountMax);
});

test.each([
  ['unused', 201],
  ['bound', 429],
  ['used', 429],
])('a mount that is full of %s accounts responds to a new one with %i', async (kind, status) => {
  const client = await register();
  mount.state.transact(1, (state) => {
    for (let at = 1; at < accountsPerMountMax; at++) {
      const id = `00000000-${at}`;
      state.put(
        accountStorageKey(id),
        acmeAccountCodec.encode({ ...acmeAccountCodec.initial, thumbprint: id, binding: kind === 'bound' ? id : '' }),
      );
      state.put(jwkThumbprintIndexKey(id), Buffer.from(id));
      if (kind === 'used') state.put(accountLastUsedStorageKey(id), new Uint8Array(8));
    }
  });
  expect((await new AcmeClient(mount).register()).status).toBe(status);
  expect(await count(accountPrefix)).toBe(accountsPerMountMax);
  expect((await client.post(String(client.kid))).status).toBe(200);
});
