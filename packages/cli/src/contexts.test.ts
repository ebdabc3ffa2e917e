import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { createTerminal, runCli } from './run-cli.fixture.ts';
import { openTestNode, type TestNode } from './test-node.fixture.ts';

// Two stub nodes, A and B, record the tokens that they receive. They deny every request except a token lookup.
const home = mkdtempSync(join(tmpdir(), 'lockstep-contexts-'));
const nodes = new Map<string, TestNode>();
let received: string[] = [];

beforeAll(async () => {
  for (const name of ['A', 'B']) {
    const node = await openTestNode(({ path, token, namespace }) => {
      received.push([name, token ?? 'none', namespace].join(' ').trim());
      return path === 'auth/token/lookup-self'
        ? { status: 200, body: { id: token } }
        : { status: 403, body: { errors: ['denied'] } };
    });
    nodes.set(name, node);
  }
});
afterAll(async () => {
  for (const node of nodes.values()) await node.close();
  rmSync(home, { recursive: true });
});

/** Runs a line that may begin with variables. `@A` and `@B` stand for the nodes' addresses. */
async function lockstep(line: string) {
  const words = line.replaceAll(/@([AB])/g, (_, name: string) => `http://${nodes.get(name)?.address}`).split(' ');
  const variables = words.filter((word) => /^[A-Z_]+=/.test(word));
  received = [];
  const environment = Object.fromEntries(variables.map((word) => word.split('=')));
  return await runCli(words.slice(variables.length), createTerminal(home, environment));
}

beforeEach(async () => {
  rmSync(home, { recursive: true });
  for (const line of [
    'login -address=@A file-token',
    'context set a -address=@A -namespace=shop',
    'context set b -address=@B',
    'login -context=a a-token',
    'context use a',
  ])
    expect(await lockstep(line)).toMatchObject({ code: 0 });
});

test.each([
  ['read x', 'A a-token shop', 'The token came from the context "a".'],
  ['read -ns=/ x', 'A a-token', 'the context "a"'],
  ['read -context=b x', 'B none', 'No token was given'],
  ['LOCKSTEP_CONTEXT=b read x', 'B none', 'No token was given'],
  ['read -context=a -address=@B x', 'B none shop', 'because the one in the context "a" is for http://'],
  ['read -address=@B x', 'B file-token', 'The token came from ~/.vault-token.'],
  ['VAULT_ADDR=@B read x', 'B file-token', 'The token came from ~/.vault-token.'],
  ['VAULT_ADDR=@A/ read x', 'A file-token', 'The token came from ~/.vault-token.'],
  ['VAULT_ADDR=@B VAULT_TOKEN=env read x', 'B env', 'The token came from VAULT_TOKEN.'],
  ['VAULT_ADDR=@B VAULT_TOKEN=env VAULT_NAMESPACE=n read -context=a x', 'A a-token shop', 'the context "a"'],
  ['VAULT_ADDR=@A LOCKSTEP_TOKEN=env read -context=a x', 'A env shop', 'The token came from LOCKSTEP_TOKEN.'],
  ['VAULT_TOKEN=env read x', '', 'VAULT_TOKEN is set without an address'],
  ['login -context=a -address=@B b-token', '', 'cannot store a token for'],
  ['logout -context=a -address=@B', '', 'the token in the context "a" is for'],
  ['read -context=c x', '', 'there is no context "c"'],
  ['read -context=../a x', '', "a context's name must have"],
])('%s sends "%s"', async (line, request, message) => {
  expect((await lockstep(line)).err).toContain(message);
  expect(received.join()).toBe(request);
});

test("debug sends a context's token to no other address that it is given", async () => {
  await lockstep(`debug -node=@B -output=${join(home, 'bundle.tar.gz')}`);
  expect(new Set(received.filter((line) => line.startsWith('B')))).toEqual(new Set(['B none']));
});

test('keeps the token only while the address stays the same', async () => {
  await lockstep('context set a -namespace=');
  await lockstep('read x');
  expect(received).toEqual(['A a-token']);
  expect((await lockstep('context set a -address=@B')).err).toContain('Log in again');
  await lockstep('read x');
  expect(received).toEqual(['B none']);
});

test('uses a token that vault login stored at any address, and in no context', async () => {
  writeFileSync(join(home, '.vault-token'), 'vault-token');
  await lockstep('read -address=@B x');
  expect(received).toEqual(['B vault-token']);
  await lockstep('read -context=b x');
  expect(received).toEqual(['B none']);
});

test('lists contexts without their tokens, and forgets a deleted one', async () => {
  expect(statSync(join(home, '.config/lockstep/contexts/a.json')).mode & 0o777).toBe(0o600);
  expect((await lockstep('context list')).out).toMatch(/^\* +a +http\S+ +shop\/ +yes\n +b +http\S+ +no$/m);
  for (const line of ['context delete a', 'context delete a']) expect((await lockstep(line)).code).toBe(0);
  const listed = JSON.parse((await lockstep('context list -format=json')).out);
  expect(listed).toMatchObject([{ name: 'b', current: false }]);
});
