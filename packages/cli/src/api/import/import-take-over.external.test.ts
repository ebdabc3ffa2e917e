import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { reservePorts } from '@lockstep/test/support/cluster/ports';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { startReferenceServer } from '@lockstep/test/support/reference-server';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../program/program.ts';
import type { Terminal } from '../../program/terminal.ts';

/** Starts a Vault that advertises the address of a tunnel. */
async function startVaultBehindTunnel() {
  const { http: port } = await reservePorts();
  const address = `http://127.0.0.1:${port}`;
  const vault = await startReferenceServer({ program: 'vault', config: { api_addr: address } });
  const sockets: Socket[] = [];
  const tunnel = createServer((socket) => {
    sockets.push(socket);
    pipeline(socket, connect(Number(new URL(vault.address).port), '127.0.0.1'), socket, () => undefined);
  });
  const openTunnel = () => once(tunnel.listen(port, '127.0.0.1'), 'listening');
  const closeTunnel = (): void => {
    tunnel.close();
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(() => vault.close().finally(closeTunnel));
  await openTunnel();
  return { ...vault, address, openTunnel, closeTunnel };
}

test('an unreachable node counts as stopped only if the operator confirms that, and it stays unreachable', async () => {
  const [source, node] = await Promise.all([startVaultBehindTunnel(), startTestNode()]);
  onTestFinished(() => node.close());
  await source.call('POST', 'sys/mounts/aws', { type: 'aws' });
  const isWaiting = async () => (await node.call('GET', 'sys/mounts/aws')).text.includes('awaits_take_over');
  const runImport = (flags: readonly string[], prompt?: Terminal['prompt']) =>
    run(['import', 'vault', '--raw', '--from', source.address, ...flags], {
      print: () => undefined,
      printError: (text) => (text.includes('Stop all nodes') ? source.closeTunnel() : undefined),
      readStdin: async () => '',
      promptHidden: undefined,
      prompt,
      environment: { VAULT_TOKEN: source.rootToken, LOCKSTEP_ADDR: node.http, LOCKSTEP_TOKEN: node.rootToken },
      homeDirectory: node.dataDirectory,
    });
  const takeOver = (prompt?: Terminal['prompt']) => runImport(['--take-over', '--accept-loss', 'secret/'], prompt);
  expect([await runImport([]), await isWaiting()]).toEqual([0, true]);

  expect([await takeOver(), await isWaiting()]).toEqual([2, true]);
  await source.openTunnel();
  expect([await takeOver(async () => 'no'), await isWaiting()]).toEqual([2, true]);
  await source.openTunnel();
  expect([await takeOver(() => source.openTunnel().then(() => 'yes')), await isWaiting()]).toEqual([2, true]);
  const code = await takeOver(async (question) => (question.includes(source.address) ? 'yes' : 'no'));
  expect([code, await isWaiting()]).toEqual([0, false]);
});
