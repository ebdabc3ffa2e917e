import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openTestNode, type TestNode } from '../test-node.fixture.ts';

// Types into real shells, on a pseudo-terminal from script(1). The `lockstep` on their PATH prints its arguments.
const home = mkdtempSync(join(tmpdir(), 'lockstep-shells-'));
const timeoutMs = 120_000;
const hostileName = `x $(echo y);'z:1`;
let node: TestNode;

beforeAll(async () => {
  const bodies: { readonly [path: string]: object } = {
    'sys/internal/ui/mounts': { secret: { 'secret/': { type: 'kv' } } },
    // Bash quotes a name as $'…' if it has a character that the locale cannot print. That form is void inside quotes.
    'secret/q': { keys: ['\u2028$(touch injected)'] },
    secret: { keys: [hostileName, 'x\u001B[2J'] },
  };
  node = await openTestNode(({ path }) => ({ status: 200, body: bodies[path] ?? {} }));
  const main = fileURLToPath(new URL('../../../../../scripts/bundle/cli.cjs', import.meta.url));
  const program = `#!/bin/sh
case $1 in __complete | completion) exec '${process.execPath}' '${main}' "$@" ;; esac
printf '<%s>' "$@"; echo`;
  writeFileSync(join(home, 'lockstep'), program, { mode: 0o755 });
  writeFileSync(join(home, 'web.hcl'), '');
});
afterAll(async () => {
  await node.close();
  rmSync(home, { recursive: true });
});

test.for([
  ['bash', 'bash --norc -i', 'source <(lockstep completion bash)'],
  ['zsh', 'zsh -f -i', 'autoload -U compinit; compinit -u; source <(lockstep completion zsh)'],
  ['fish', 'fish --no-config -i', 'set fish_autosuggestion_enabled 0; lockstep completion fish | source'],
] as const)('%s completes commands, values, paths and files', async ([name, command, setUp], context) => {
  if (spawnSync(name, ['--version']).status !== 0) context.skip(`${name} is not installed`);
  const env = {
    PATH: `${home}:${process.env['PATH']}`,
    HOME: home,
    TERM: 'vt100',
    VAULT_CLIENT_TIMEOUT: '60',
    VAULT_ADDR: `http://${node.address}`,
  };
  const shell = spawn('script', ['--quiet', '--command', command, '/dev/null'], {
    cwd: home,
    env,
    timeout: timeoutMs,
  });
  let output = '';
  shell.stdout.on('data', (chunk) => (output += String(chunk)));
  const lines = [
    setUp,
    'lockstep kv rollb\t-format=y\tsec\tx\t',
    'lockstep policy fmt -ca-cert=we\t we\t',
    // The quote after the tab closes the word if bash has no candidate.
    ...(name === 'bash' ? ['lockstep kv get "secret/q/\t #"'] : []),
    'exit',
  ];
  shell.stdin.write(lines.map((line) => `${line}\n`).join(''));
  await once(shell, 'close');
  expect(output).toContain(`<kv><rollback><-format=yaml><secret/${hostileName}>`);
  expect(output).toContain('<policy><fmt><-ca-cert=web.hcl><web.hcl>');
  expect(existsSync(join(home, 'injected'))).toBe(false);
});
