import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import type { NodeConfig } from '@lockstep/server/node/config/config';
import { readConfig } from '@lockstep/server/node/config/read-config';
import { defaultDiskFullThresholdBytes } from '@lockstep/server/disk/limits';
import {
  defaultLowDiskWarningBytes,
  diskFullThresholdBytesMin,
  defaultBallastFileBytes,
  ballastFileBytesMax,
} from '@lockstep/server/node/config/config-schema';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';

const cluster = await TestCluster.create();
const file = cluster.first.configFile;
afterAll(() => cluster.close());

function read(change: { readonly [name: string]: unknown }): NodeConfig['disk'] {
  const changed = `${file}.changed.json`;
  writeFileSync(changed, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), ...change }));
  return readConfig(changed).disk;
}

test.each([
  ['a non-object', 5, /disk must be an object/],
  [
    'an unknown key',
    { free: 1 },
    /disk has unknown keys: free \(known: warn_free_bytes, stop_free_bytes, ballast_bytes\)/,
  ],
  ['text', { stop_free_bytes: '1' }, /disk\.stop_free_bytes must be a whole number of bytes from 67108864 to/],
  [
    'a stop threshold below the minimum',
    { stop_free_bytes: diskFullThresholdBytesMin - 1 },
    /disk\.stop_free_bytes must be/,
  ],
  [
    'a warning threshold below the stop threshold',
    { stop_free_bytes: 2 ** 30, warn_free_bytes: 2 ** 30 - 1 },
    /disk\.warn_free_bytes must be a whole number of bytes from 1073741824/,
  ],
  ['a ballast above the maximum', { ballast_bytes: ballastFileBytesMax + 1 }, /disk\.ballast_bytes must be/],
  ['a negative ballast', { ballast_bytes: -1 }, /disk\.ballast_bytes must be a whole number of bytes from 0/],
])('rejects %s', (_name, disk, message) => {
  expect(() => read({ disk })).toThrow(message);
});

test('accepts the boundary values', () => {
  const disk = {
    stop_free_bytes: diskFullThresholdBytesMin,
    warn_free_bytes: diskFullThresholdBytesMin,
    ballast_bytes: ballastFileBytesMax,
  };
  expect(read({ disk })).toEqual({
    stopFreeBytes: diskFullThresholdBytesMin,
    warnFreeBytes: diskFullThresholdBytesMin,
    ballastBytes: ballastFileBytesMax,
  });
});

test('applies defaults, with no ballast in dev mode', () => {
  expect(read({})).toEqual({
    warnFreeBytes: defaultLowDiskWarningBytes,
    stopFreeBytes: defaultDiskFullThresholdBytes,
    ballastBytes: 0,
  });
  const seal = { type: 'shamir' };
  const [http, grpc] = ['http', 'grpc'].map((transport) => ({
    address: `127.0.0.1:${transport === 'http' ? 1 : 2}`,
    tls_cert_file: 'listener.pem',
    tls_key_file: 'listener.key',
  }));
  expect(read({ dev: false, seal, http, grpc }).ballastBytes).toBe(defaultBallastFileBytes);
});
