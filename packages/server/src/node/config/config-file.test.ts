import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readConfigFile } from './config-file.ts';

const directory = mkdtempSync(join(tmpdir(), 'lockstep-config-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function read(name: string, text: string): unknown {
  writeFileSync(join(directory, name), text);
  return readConfigFile(join(directory, name));
}

test.each([
  ['node.yaml', '# comment\ndata_dir: data'],
  ['node.yml', '{ data_dir: data }'],
  ['node.yaml', '<<: { data_dir: data }'],
  ['node.conf', 'data_dir: data\r\n'],
  ['node.conf', '{"data_dir": "data"}'],
  ['node.json', '\uFEFF{"data_dir": "data"}'],
])('reads %s with %j', (name, text) => {
  expect(read(name, text)).toEqual({ data_dir: 'data' });
});

test.each([
  ['node.yaml', 'token: canary\ntoken: canary', /duplicate key in line 2$/],
  ['node.yaml', 'token: !canary x', /as YAML: .* in line 1$/],
  ['node.yaml', 'token: *canary', /an alias is undefined/],
  ['node.yaml', 'token: &canary [*canary]', /circular/],
  ['node.yaml', 'a: 1\n---\nb: canary', /multiple docs/],
  ['cluster.yaml', 'cluster: {}', /is a cluster file.*--print-config/],
  ['cluster.yaml', 'policies:\n  a: |\n    path "canary" { policy = "read" }\ncluster: {}', /is a cluster file/],
  ['vault.hcl', 'api_addr = "canary"', /is HCL.*\n.*api_addr with http\.advertise/],
  ['node.json', '  seal "transit" {\n token = "canary"\n}', /is HCL.*\n.*seal\.type/],
  ['vault.json', '{"storage": {"raft": {}}}', /is a Vault configuration.*\n.*data_dir/],
])('rejects %s with %j without quoting it', (name, text, message) => {
  expect(() => read(name, text)).toThrow(message);
  expect(() => read(name, text)).not.toThrow('canary');
});
