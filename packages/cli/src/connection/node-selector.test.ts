import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createTerminal, runCli } from '../program/run-cli.fixture.ts';
import { restrictTokenToAddress } from './token-source.ts';

/**
 * Runs a command with two nodes, of which the first has the given health status and error code.
 * Lists the writes that they receive. `SECOND` stands for the second node's address, in the command and in the result.
 */
async function run(line: string, health: number | 'hung', code = 'sealed') {
  const writes: string[] = [];
  const memberReads: string[] = [];
  let bodies = '';
  const start = async (name: string): Promise<string> => {
    const respond: RequestListener = ({ method, url = '' }, response) => {
      if (method === 'PUT') writes.push(name);
      if (url.includes('sys/cluster/members')) {
        memberReads.push(name);
        response.writeHead(400, { 'X-Lockstep-Error': 'invalid-input' }).end();
      } else if (name === 'second') response.writeHead(200, { 'Content-Type': 'application/json' }).end('{"data":{}}');
      else if (code === 'hung' && method === 'PUT') return;
      else if (code === 'hung' && writes.length > 0) response.writeHead(503).end();
      else if (!url.includes('sys/health')) response.writeHead(503, { 'X-Lockstep-Error': code }).end();
      else if (health !== 'hung') response.writeHead(health).end();
    };
    const server = createServer((request, response) => {
      request.on('data', (chunk: Buffer) => (bodies += chunk.toString()));
      request.on('end', () => respond(request, response));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  };
  const first = await start('first');
  const second = await start('second');
  const environment = { LOCKSTEP_ADDR: `${first},${second}`, LOCKSTEP_TOKEN: 't', VAULT_TOKEN: 't' };
  const result = await runCli(line.replace('SECOND', second), createTerminal('/nonexistent', environment));
  const transcript = (result.out + result.err + bodies).replaceAll(second, 'SECOND');
  return { ...result, writes, memberReads, transcript };
}

test.each([503, 'hung'] as const)('sends no write to a node whose health is %s', async (health) => {
  expect(await run('write a b=c', health)).toMatchObject({ code: 0, writes: ['second'] });
});

test('repeats a refused write on another node, but not one with an unknown outcome', async () => {
  expect(await run('write a b=c', 200)).toMatchObject({ code: 0 });
  expect((await run('write a b=c', 200, 'outcome-unknown')).writes).toHaveLength(1);
});

test('repeats a read on another node after an internal error, but not a write', async () => {
  expect(await run('read a', 200, 'internal')).toMatchObject({ code: 0 });
  expect(await run('write a b=c', 200, 'internal')).toMatchObject({ code: 2, writes: ['first'] });
});

test('stops waiting for a node that becomes unhealthy during a write, and does not repeat the write', async () => {
  const err = expect.stringContaining('health check fails');
  expect(await run('write a b=c', 200, 'hung')).toMatchObject({ code: 2, writes: ['first'], err });
});

test.each([
  'unseal share',
  'operator seal',
  'write -f sys/seal',
  'write -f sys/regions/promote',
  'write -f sys/break-glass',
])('sends %s only to the first node', async (line) => {
  expect(await run(line, 503)).toMatchObject({ writes: ['first'], err: expect.stringContaining('concerns one node') });
});

test('doctor checks the cluster through a node that serves', async () => {
  expect((await run('doctor', 503)).memberReads).toEqual(['second']);
});

test.each([
  ['console --no-open', 'SECOND/ui/'],
  ['login --method=oidc callbackmode=direct', '"redirect_uri":"SECOND/v1/'],
  ['import vault --from=SECOND', 'the source and the destination are both SECOND'],
])('%s uses the address of a node that serves', async (line, expected) => {
  expect((await run(line, 503)).transcript).toContain(expected);
});

test("sends a context's token only if the context has every address", () => {
  const tokenSource = { kind: 'stored', context: 'prod', store: '', address: 'a,b', isRecorded: true } as const;
  const tokens = ['b', 'b, a', 'a,c'].map(
    (address) => restrictTokenToAddress({ address, token: 't', tokenSource }).token,
  );
  expect(tokens).toEqual(['t', 't', undefined]);
});
