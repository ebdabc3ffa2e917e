import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { nextBasePort } from '../../../support/cluster/ports.ts';

// Runs `npm start` with special characters in the data path, then runs the printed commands unchanged.
const home = mkdtempSync(join(tmpdir(), "a new user's $HOME "));
const directory = join(home, 'my data');
const basePort = String(nextBasePort(3));

interface DevProcess {
  readonly child: ChildProcess;
  readonly output: () => string;
}

function startDev(): DevProcess {
  const options = ['--nodes', '3', '--dir', directory, '--base-port', basePort, '--json', join(home, 'run.json')];
  const child = spawn(process.execPath, ['scripts/run.mjs', 'scripts/bundle/cli.cjs', 'dev', ...options], {
    cwd: repositoryRoot,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  const appendOutput = (chunk: Buffer): void => {
    output += chunk.toString();
  };
  child.stdout.on('data', appendOutput);
  child.stderr.on('data', appendOutput);
  return { child, output: () => output };
}

async function waitUntilReady({ child, output }: DevProcess): Promise<void> {
  while (!output().includes('Ctrl-C stops it all')) {
    if (child.exitCode !== null) throw new Error(output());
    await Promise.race([once(child, 'exit'), child.stdout === null ? undefined : once(child.stdout, 'data')]);
  }
}

async function stopDev({ child }: DevProcess): Promise<number | null> {
  if (child.exitCode === null && child.signalCode === null) {
    child.kill('SIGINT');
    await once(child, 'exit');
  }
  return child.exitCode;
}

/** Runs a command in `sh`, as if a user had pasted it. */
async function sh(command: string): Promise<{ readonly status: number | null; readonly output: string }> {
  const child = spawn('sh', ['-c', command], { cwd: repositoryRoot, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  await once(child, 'close');
  return { status: child.exitCode, output };
}

let started: DevProcess;
beforeAll(async () => {
  started = startDev();
  await waitUntilReady(started);
});
afterAll(async () => {
  await stopDev(started);
  rmSync(home, { recursive: true });
});

const listPrintedCommands = (): readonly string[] =>
  (started.output().split('Try, in this checkout:')[1] ?? '')
    .split('\n')
    .filter((line) => line.startsWith('  '))
    .map((line) => line.trim());

describe('npm start', () => {
  test('rejects a directory that another cluster is using', async () => {
    const second = startDev();
    await once(second.child, 'exit');
    expect(second.output()).toContain(`${directory} is in use by process`);
    expect(second.child.exitCode).toBe(1);
  });

  test('prints working curl, CLI, gRPC and database commands', async (context) => {
    const [curl, lockstep, grpc, database, ...others] = listPrintedCommands();
    expect([curl?.split(' ')[0], others]).toEqual(['curl', []]);
    if ((await sh('command -v curl')).status !== 0) context.skip('curl is not installed');
    const written = await sh(`${curl} --silent --show-error`);
    expect(JSON.parse(written.output)).toMatchObject({ data: { version: 1 } });
    expect(await sh(lockstep ?? '')).toEqual({ status: 0, output: expect.stringContaining('hello    world') });
    const read = await sh(grpc ?? '');
    expect(JSON.parse(read.output)).toMatchObject({ data: { hello: 'world' } });
    // If PostgreSQL is unavailable, the reason is printed instead of the database command.
    if (database === undefined) expect(started.output()).toContain('no PostgreSQL to try database/ with');
    else expect(await sh(database)).toEqual({ status: 0, output: expect.stringMatching(/username +v-root-app-/) });
  });

  test('prints the variables for another terminal, as one line to copy', async () => {
    const [line = ''] = /^ {2}export VAULT_ADDR=.*$/m.exec(started.output()) ?? [];
    const read = await sh(`${line} && scripts/lockstep kv get secret/greeting`);
    expect(read).toEqual({ status: 0, output: expect.stringContaining('hello    world') });
  });

  test('starts the same cluster again after Ctrl-C, which leaves no process behind', async () => {
    const { nodes }: { readonly nodes: readonly { readonly pid: number }[] } = JSON.parse(
      readFileSync(join(home, 'run.json'), 'utf8'),
    );
    expect(await stopDev(started)).toBe(0);
    for (const { pid } of nodes) expect(() => process.kill(pid, 0)).toThrow('ESRCH');
    started = startDev();
    await waitUntilReady(started);
    const [, lockstep] = listPrintedCommands();
    expect(await sh(lockstep ?? '')).toEqual({ status: 0, output: expect.stringContaining('hello    world') });
  });
});
