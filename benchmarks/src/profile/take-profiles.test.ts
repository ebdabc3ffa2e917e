import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { isIgnoredFrame } from './parts.ts';
import { buildProfilerArguments, startCpuProfiles } from './take-profiles.ts';

const busy = `
  function burn() { for (const until = performance.now() + 20; performance.now() < until;); setImmediate(burn); }
  burn();
  console.log('started');
`;

test('profiles another process into a directory whose name needs escaping', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'profile & 100% '));
  const child = spawn(process.execPath, [...buildProfilerArguments(folder), '--eval', busy], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => {
    child.kill('SIGKILL');
    rmSync(folder, { recursive: true });
  });
  await once(child.stdout, 'data');
  const stop = await startCpuProfiles(folder, [child.pid ?? 0]);
  const { nodes, own } = await stop();
  const [profile] = nodes;
  expect(profile?.nodes.some((node) => node.callFrame.functionName === 'burn')).toBe(true);
  expect(own.nodes.filter((node) => !isIgnoredFrame(node.callFrame)).length).toBeGreaterThan(0);
});
