import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { privateDirectoryName } from '../config/agent-config.ts';
import { lockDirectory } from './control-socket.ts';
import { readAgentStatus } from './read-status.ts';

it('reads the status of an older agent, which lists no files', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-status-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, privateDirectoryName), 0o700);
  const workload = { name: 'orders', directory, isReady: true, items: [] };
  const body = JSON.stringify({ items: [], workloads: [workload] });
  onTestFinished(await lockDirectory(join(directory, privateDirectoryName), (_, response) => response.end(body)));
  const status = await readAgentStatus(directory, { names: [], waitMs: 0 });
  expect(status?.workloads).toEqual([{ ...workload, files: [] }]);
});
