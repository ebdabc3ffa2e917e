import { expect, test } from 'vitest';
import { createTerminal, runCli } from './run-cli.fixture.ts';

const terminal = createTerminal('/nonexistent', {});

test.each(['kv restore', 'kv deploy', 'kv select', 'kv desktop', 'token remote', 'token review'])(
  'suggests no command for the unrelated word in "%s"',
  async (line) => {
    const { code, err } = await runCli(line, terminal);
    expect(code).toBe(1);
    expect(err).toContain('--help');
    expect(err).not.toContain('Did you mean');
  },
);

test.each([
  ['kv destory', 'destroy'],
  ['kv gte', 'get'],
  ['kv lst', 'list'],
  ['kv metdaat', undefined],
  ['kv metada', 'metadata'],
  ['secret', 'secrets'],
  ['kv get --feild=a b', '--field'],
])('answers "%s" with %s', async (line, suggestion) => {
  expect(/Did you mean (\S+)\?/.exec((await runCli(line, terminal)).err)?.[1]).toBe(suggestion);
});
