import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readStart } from './config.ts';
import { ConfigReader } from './config-reader.ts';

const directory = mkdtempSync(join(tmpdir(), 'lockstep-config-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

test.each([
  [
    'without its first quotation mark',
    '{\n  "type": "awskms",\n  "secret_key": canary"\n}',
    /something unexpected in line 3$/,
  ],
  ['alone', 'canary', /something unexpected in line 1$/],
  ['without a comma after it', '{"secret_key": "canary" "region": "x"}', /at position 24 \(line 1 column 25\)$/],
])('a configuration that is no JSON is refused by its line, and a secret %s is not quoted', (_what, text, says) => {
  const file = join(directory, 'node.json');
  writeFileSync(file, text);
  expect(() => new ConfigReader(file)).toThrow(says);
  expect(() => new ConfigReader(file)).not.toThrow(/canary/);
});

test('pod_token_hosts is a list of HTTPS URLs', () => {
  const listener = { address: '127.0.0.1:1' };
  const base = {
    node: { name: 'a' },
    data_dir: 'data',
    seal: { type: 'shamir' },
    audit: [{ type: 'file', path: 'audit.log' }],
    http: listener,
    grpc: listener,
    peer: listener,
  };
  const read = (pod_token_hosts: unknown) =>
    readStart({ file: join(directory, 'node.json'), content: { ...base, pod_token_hosts } }).config;
  expect(read(['https://127.0.0.2', 'https://127.0.0.3:6443']).environment).toMatchObject({
    pod_token_hosts: 'https://127.0.0.2,https://127.0.0.3:6443',
  });
  expect(() => read(['http://127.0.0.2'])).toThrow('pod_token_hosts[0] must be an HTTPS URL');
});
