import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { nextBasePort } from '../../../support/cluster/ports.ts';
import { waitUntil } from '../../../support/wait.ts';

// Tests how `lockstep dev` shuts down on Ctrl-C and on startup failure.
const checkout = fileURLToPath(new URL('../../../../', import.meta.url));
const program = join(checkout, 'scripts/bundle/cli.cjs');
const home = mkdtempSync(join(tmpdir(), 'lockstep-stopped-'));

afterAll(() => rmSync(home, { recursive: true, force: true }));

interface DevProcess {
  readonly child: ReturnType<typeof spawn>;
  readonly nodePid: number;
  readonly ended: Promise<unknown[]>;
}

async function startDev(name: string): Promise<DevProcess> {
  const json = join(home, `${name}.json`);
  const options = ['--nodes', '1', '--plain-http', '--base-port', String(nextBasePort(1)), '--json', json];
  const child = spawn(process.execPath, [program, 'dev', ...options], {
    stdio: 'ignore',
    env: { ...process.env, TMPDIR: home, NODE_COMPILE_CACHE: join(checkout, 'node_modules', '.cache', 'node') },
  });
  const ended = once(child, 'exit');
  await waitUntil(() => existsSync(json) && readFileSync(json, 'utf8').endsWith('}\n'));
  const { nodes }: { nodes: readonly { readonly pid: number }[] } = JSON.parse(readFileSync(json, 'utf8'));
  return { child, nodePid: nodes[0]?.pid ?? 0, ended };
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

const listDataFolders = (): readonly string[] => readdirSync(home).filter((name) => name.startsWith('lockstep-dev-'));

test('stops the nodes, removes the temporary directory and exits with 0 on SIGINT', async () => {
  const { child, nodePid, ended } = await startDev('once');
  expect(listDataFolders()).toHaveLength(1);
  child.kill('SIGINT');
  expect(await ended).toEqual([0, null]);
  expect([isAlive(nodePid), listDataFolders()]).toEqual([false, []]);
});

test('removes the temporary directory without waiting for a hung node on repeated SIGINT', async () => {
  const { child, nodePid, ended } = await startDev('twice');
  process.kill(nodePid, 'SIGSTOP');
  // Send SIGINT repeatedly to force an exit. Two signals may not suffice, because the CLI treats signals in quick
  // succession as one Ctrl-C.
  const signalTimer = setInterval(() => child.kill('SIGINT'), 50);
  expect(await ended).toEqual([130, null]);
  clearInterval(signalTimer);
  expect(listDataFolders()).toEqual([]);
  // Once resumed, the node detects that its parent has exited and exits too.
  process.kill(nodePid, 'SIGCONT');
  await waitUntil(() => !isAlive(nodePid));
});

test("includes the node's log in the error when startup fails", async () => {
  const config = { directory: join(home, 'fails'), nodes: 1, basePort: nextBasePort(), plainHttp: true };
  const nodeArguments = ['--import', 'data:text/javascript,throw new Error("no such package")'];
  await expect(DevCluster.start(config, { report: () => undefined, nodeArguments })).rejects.toThrow(
    /node-1 stopped; its log ends with:[^]*no such package/,
  );
});
