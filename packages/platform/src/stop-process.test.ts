import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { getOperatingSystem } from './operating-system.ts';
import { stopProcessTree } from './stop-process.ts';

// The code for macOS runs ps(1), which Linux has too.
describe.for(['linux', 'macos'] as const)('with the process table of %s', (system) => {
  test.for([
    {
      name: 'stops a descendant that handles SIGTERM',
      trap: 'echo stopped; exit',
      timeoutMs: 600_000,
      last: 'stopped',
    },
    { name: 'kills a descendant that ignores SIGTERM', trap: '', timeoutMs: 1, last: 'ready' },
  ])('$name', async ({ trap, timeoutMs, last }, context) => {
    context.skip(system === 'linux' && getOperatingSystem() !== 'linux', 'needs the /proc of Linux');
    const server = `trap '${trap}' TERM; sleep 600 & echo ready; wait`;
    const shell = spawn('sh', ['-c', 'sh -c "$0"; true', server]);
    let output = '';
    shell.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
    await once(shell.stdout, 'data');
    // The pipe closes when the last descendant has exited.
    await Promise.all([once(shell, 'close'), stopProcessTree(shell, timeoutMs, system)]);
    expect(output.trim().split('\n').at(-1)).toBe(last);
  });

  test('stops a descendant that starts while the others are listed', async (context) => {
    context.skip(system === 'linux' && getOperatingSystem() !== 'linux', 'needs the /proc of Linux');
    const script = 'echo ready; for i in $(seq 300); do (sleep 5; echo survived) & done; wait';
    const shell = spawn('sh', ['-c', script]);
    let output = '';
    shell.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
    await once(shell.stdout, 'data');
    await Promise.all([once(shell, 'close'), stopProcessTree(shell, 600_000, system)]);
    expect(output).toBe('ready\n');
  });
});
