import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { anyBasePort } from '@lockstep/dev-cluster/free-ports';

// Tests how `lockstep dev` shuts down on Ctrl-C and on startup failure.
const checkout = fileURLToPath(new URL('../../../', import.meta.url));
const program = join(checkout, 'packages', 'cli', 'src', 'main.ts');
const home = mkdtempSync(join(tmpdir(), 'lockstep-stopped-'));
const readyWithinMs = 120_000;
const askEveryMs = 50;

afterAll(() => rmSync(home, { recursive: true, force: true }));

interface Running {
  readonly child: ReturnType<typeof spawn>;
  readonly nodePid: number;
  readonly ended: Promise<unknown[]>;
}

async function running(name: string, basePort: number): Promise<Running> {
  const json = join(home, `${name}.json`);
  const options = ['--nodes', '1', '--plain-http', '--base-port', String(basePort), '--json', json];
  const child = spawn(process.execPath, [program, 'dev', ...options], {
    stdio: 'ignore',
    env: { ...process.env, TMPDIR: home, NODE_COMPILE_CACHE: join(checkout, 'node_modules', '.cache', 'node') },
  });
  const ended = once(child, 'exit');
  await until(() => existsSync(json) && readFileSync(json, 'utf8').endsWith('}\n'));
  const { nodes }: { nodes: readonly { readonly pid: number }[] } = JSON.parse(readFileSync(json, 'utf8'));
  return { child, nodePid: nodes[0]?.pid ?? 0, ended };
}

async function until(isSo: () => boolean): Promise<void> {
  const deadline = performance.now() + readyWithinMs;
  while (!isSo()) {
    if (performance.now() > deadline) throw new Error(`timed out after ${readyWithinMs} ms`);
    await new Promise((resolve) => setTimeout(resolve, askEveryMs));
  }
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

const dataFolders = (): readonly string[] => readdirSync(home).filter((name) => name.startsWith('lockstep-dev-'));

test(
  'stops the nodes, removes the temporary directory and exits with 0 on SIGINT',
  async () => {
    const { child, nodePid, ended } = await running('once', 23_100);
    expect(dataFolders()).toHaveLength(1);
    child.kill('SIGINT');
    expect(await ended).toEqual([0, null]);
    expect([isAlive(nodePid), dataFolders()]).toEqual([false, []]);
  },
  readyWithinMs,
);

test(
  'removes the temporary directory without waiting for a hung node on repeated SIGINT',
  async () => {
    const { child, nodePid, ended } = await running('twice', 23_120);
    process.kill(nodePid, 'SIGSTOP');
    // Signals in quick succession count as one Ctrl-C, because both the terminal and the shell forward it. A later
    // signal forces the exit.
    const pressing = setInterval(() => child.kill('SIGINT'), askEveryMs);
    expect(await ended).toEqual([130, null]);
    clearInterval(pressing);
    expect(dataFolders()).toEqual([]);
    // Once resumed, the node detects that its parent has exited and exits too.
    process.kill(nodePid, 'SIGCONT');
    await until(() => !isAlive(nodePid));
  },
  readyWithinMs,
);

test(
  'includes the node\'s log in the error when startup fails',
  async () => {
    const choice = { directory: join(home, 'fails'), nodes: 1, basePort: anyBasePort(), plainHttp: true };
    const nodeArguments = ['--import', 'data:text/javascript,throw new Error("no such package")'];
    await expect(DevCluster.start(choice, { report: () => undefined, nodeArguments })).rejects.toThrow(
      /node-1 stopped; its log ends with:[^]*no such package/,
    );
  },
  readyWithinMs,
);
