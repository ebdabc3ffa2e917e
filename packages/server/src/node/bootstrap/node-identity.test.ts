import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createLogger } from '../../telemetry/log.ts';
import { readStartConfig } from '../config/read-config.ts';
import { bootstrapCluster } from './bootstrap-cluster.ts';
import { resolveNodeConfig } from './resolve-node-config.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-identity-'));
const source = {
  file: join(folder, 'config.json'),
  content: {
    node: { name: 'node-1' },
    data_dir: 'data',
    http: { address: '127.0.0.1:8200' },
    peer: { address: '127.0.0.1:8201' },
    grpc: { address: '127.0.0.1:8202' },
    audit: [{ type: 'file', path: 'audit.log' }],
  },
};
const log = createLogger({ node: 'node-1', wallMs: () => 0, write: () => undefined });
const load = () =>
  resolveNodeConfig(readStartConfig(source), { log, wallMs: () => 0, signal: new AbortController().signal });

beforeAll(async () => {
  await bootstrapCluster(source, { nowMs: Date.now(), isDryRun: false });
  const { clusterId, node, incarnation } = JSON.parse(readFileSync(join(folder, 'data/identity/node.json'), 'utf8'));
  writeFileSync(join(folder, 'data/NODE'), JSON.stringify({ cluster_id: clusterId, node, incarnation, format: 13 }));
  await load();
});
afterAll(() => rmSync(folder, { recursive: true }));

const truncate = (text: string): string => text.slice(0, text.length >> 1);
const replaceAt =
  (at: number) =>
  (text: string): string =>
    `${text.slice(0, at)}${text.at(at) === '1' ? '2' : '1'}${text.slice(at + 1)}`;

test.each([
  ['identity/node.key', truncate],
  // The private scalar, which still parses.
  ['identity/node.key', replaceAt(85)],
  ['identity/node.pem', truncate],
  // The signature.
  ['identity/node.pem', replaceAt(-45)],
  ['identity/ca.pem', truncate],
  ['identity/ca.pem', replaceAt(-45)],
  ['identity/node.json', truncate],
  // The cluster's ID.
  ['identity/node.json', replaceAt(20)],
  ['NODE', truncate],
])('names the file and the next step if %s is damaged (case %#)', async (name, damage) => {
  const file = join(folder, 'data', name);
  const original = readFileSync(file, 'utf8');
  writeFileSync(file, damage(original));
  const error = await load().catch((thrown: unknown) => thrown);
  writeFileSync(file, original);
  expect(error).toMatchObject({ code: 'corrupt', message: expect.stringMatching(`${file}.*put back`) });
});
