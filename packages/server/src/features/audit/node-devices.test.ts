import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createLogger } from '../../telemetry/log.ts';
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
