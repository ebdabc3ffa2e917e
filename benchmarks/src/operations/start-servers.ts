import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { getServerProgram } from '@lockstep/test/support/install-revision';
import { startReferenceServer } from '@lockstep/test/support/reference-server';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import type { ServerProcess } from './measured-server.ts';

export interface Programs {
  /** The file that starts Lockstep's node. Defaults to that of this tree. */
  readonly lockstep: string | undefined;
  readonly bao: string;
}

export type RunningServer = ServerProcess & AsyncDisposable;

/** Starts one node of Lockstep. `folder` has its listener's certificate and key. */
export async function startLockstepNode(programs: Programs): Promise<RunningServer & { readonly folder: string }> {
  const program = programs.lockstep ?? getServerProgram(join(import.meta.dirname, '../../..'));
  const { cluster, stop } = await startLockstep({ nodes: 1, program });
  const { http, grpc, folder, process: child } = cluster.first;
  return {
    name: 'Lockstep',
    pid: child.pid ?? 0,
    address: http,
    grpcAddress: grpc,
    caFile: cluster.caFile,
    rootToken: cluster.rootToken,
    cli: [process.execPath, join(program, '../cli.cjs')],
    folder,
    [Symbol.asyncDispose]: stop,
  };
}

export async function startOpenBaoNode({ bao }: Programs): Promise<RunningServer & { readonly version: string }> {
  const server = await startReferenceServer({ program: bao, raftNodes: 1, tls: true, audit: true });
  return { ...server, name: 'OpenBao', cli: [bao], [Symbol.asyncDispose]: server.close };
}

export interface BareServer extends Disposable {
  readonly pid: number;
  readonly address: string;
}

/** Starts the control, with the certificate of the Lockstep node in `folder`. */
export async function startBareServer(folder: string): Promise<BareServer> {
  const files = ['listener.pem', 'listener.key'].map((name) => join(folder, name));
  const child = fork(new URL('./bare-server.ts', import.meta.url), files, { execArgv: [] });
  const [{ port }] = await once(child, 'message', { signal: AbortSignal.timeout(60_000) });
  return { pid: child.pid ?? 0, address: `https://127.0.0.1:${port}`, [Symbol.dispose]: () => void child.kill() };
}
