import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { clusterMounts } from '@lockstep/storage/mounts';
import { playRecording } from '../../support/play-recording.fixture.ts';
import { readRecording, recordingsFolder } from '../../support/recording.fixture.ts';

test.each([
  [1, 'v1'],
  [2, 'v7'],
])('fact version %i records no event and refuses webhooks', async (version, name) => {
  await using opened = new AsyncDisposableStack();
  const folder = join(recordingsFolder, name);
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-events-'));
  opened.defer(() => rmSync(directory, { recursive: true }));
  const node = await playRecording(folder, { directory, from: 'the first entry' });
  opened.defer(() => node.close());
  const { host } = node;
  const token = readRecording(folder).rootToken;
  const path = 'sys/events/webhooks/a';
  expect(host.factVersion).toBe(version);
  await node.send({
    operation: 'write',
    path: 'secret/data/new',
    data: { data: { a: 'b' }, options: { cas: 0 } },
    token,
  });
  await expect(node.send({ operation: 'write', path, token })).rejects.toThrow('lockstep upgrade finish');
  await node.send({ operation: 'delete', path, token });
  expect(await host.state(clusterMounts.event).keys({ prefix: '', limit: 1 })).toEqual([]);
});
