import { mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sortFilesOldestFirst } from '@lockstep/audit/read-trail';
import { verifyAuditTrail } from '@lockstep/audit/verify-trail';
import { expect, onTestFinished, test } from 'vitest';
import { createLogger } from '../../../telemetry/log.ts';
import { toAuditDeviceConfig, openNodeAuditDevices } from './node-devices.ts';

test('does not reuse a probed device when its name is enabled with other options', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-audit-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const recordOf = (file: string) => ({
    name: 'file',
    kind: 'file',
    description: '',
    options: [{ key: 'file_path', value: join(directory, file) }],
    isLocal: false,
  });
  const configured = toAuditDeviceConfig({ ...recordOf('configured.log'), name: 'configured' }, undefined);
  const enabled = [recordOf('enabled.log')];
  const devices = await openNodeAuditDevices([configured], {
    bounds: { directory, addresses: [], allowsPrefix: false, rotation: undefined },
    enabled: () => enabled,
    log: createLogger({ node: 'test', wallMs: () => 0, write: () => undefined }),
    wallMs: () => 0,
  });
  await devices.try(recordOf('probed.log'), '"id":"probe"');
  await devices.record('request', () => '"id":"canary"');
  await devices.close();
  expect(await readFile(join(directory, 'probed.log'), 'utf8')).not.toContain('canary');
  expect(await readFile(join(directory, 'enabled.log'), 'utf8')).toContain('canary');
});

test('bounds the total size, announces each deletion, and leaves a log that verifies', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-audit-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const limits = { maxBytes: 2_000, keepBytes: 4_000, maxAgeMs: undefined, keepFiles: undefined, keepMs: undefined };
  const config = { type: 'file', path: join(directory, 'audit.log'), rotation: { ...limits, compress: false } };
  const logged: string[] = [];
  const devices = await openNodeAuditDevices([config], {
    bounds: undefined,
    enabled: () => undefined,
    log: createLogger({ node: 'test', wallMs: () => 0, write: (line) => void logged.push(line) }),
    wallMs: () => Date.now(),
  });
  for (let n = 0; n < 100; n++) await devices.record('request', () => `"id":"${n}"`);
  const listFiles = async (): Promise<string[]> => (await readdir(directory)).map((name) => join(directory, name));
  const sumSizes = async (): Promise<number> =>
    (await Promise.all((await listFiles()).map((file) => stat(file)))).reduce((sum, { size }) => sum + size, 0);
  await expect.poll(sumSizes).toBeLessThanOrEqual(6_000);
  await devices.close();
  const files = await sortFilesOldestFirst(await listFiles());
  const heads = devices.heads().map((head) => ({ ...head, node: '1', time: new Date(head.timeMs).toISOString() }));
  expect(await verifyAuditTrail(files, heads)).toMatchObject({ problems: [], startsAt: expect.any(String) });
  expect(devices.deletedFileCount).toBeGreaterThan(2);
  expect(logged.filter((line) => line.includes('audit-file-deleted'))).toHaveLength(devices.deletedFileCount);
  const text = (await Promise.all(files.map((file) => readFile(file, 'utf8')))).join('');
  expect(text).toMatch(/"audit-retention".*"operation":"delete".*"sys\/audit\/file\/audit\.log\.\d{8}T/);
});
