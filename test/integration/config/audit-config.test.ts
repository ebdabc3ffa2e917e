import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { rotationBytes } from '@lockstep/audit/limits';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { anyBasePort } from '@lockstep/dev-cluster/free-ports';
import { type NodeConfig, readConfig } from '@lockstep/server/node/config';

let directory: string;
let file: string;
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'lockstep-config-'));
  const cluster = await openClusterFiles({ directory, nodes: 1, basePort: anyBasePort(), plainHttp: true });
  file = cluster.nodes[0]?.configFile ?? expect.unreachable();
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function read(audit: unknown): NodeConfig['audit'] {
  const changed = `${file}.changed.json`;
  writeFileSync(changed, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), audit }));
  return readConfig(changed).audit;
}
const rotated = (rotate: unknown): unknown => [{ type: 'file', path: 'a.log', rotate }];

test.each([
  ['no file', [], /audit must name at least one sink/],
  ['a file twice', [1, 2].map(() => ({ type: 'file', path: 'a.log' })), /audit must name each file once/],
  ['a name twice', ['a', 'b'].map((path) => ({ type: 'file', path, name: 'x' })), /audit must have different names/],
  ['a path for a name', [{ type: 'file', path: 'a', name: 'a/b' }], /audit\[0\]\.name must be at most 128 letters/],
  ['another kind', [{ type: 'fax' }], /audit\[0\]\.type must be file, http, socket, syslog/],
  ['a socket without an address', [{ type: 'socket' }], /audit\[0\]\.options can't be used: address is required/],
  [
    'a path of a socket',
    [{ type: 'socket', path: 'a' }],
    /audit\[0\] must have path and rotate only where its type is/,
  ],
  ['raw lines', [{ type: 'file', path: 'a', options: { log_raw: true } }], /log_raw is not offered/],
  ['what nobody knows', [{ type: 'file', path: 'a', options: { color: 'red' } }], /has no option "color"/],
  ['an unknown key', rotated({ size: 1 }), /audit\[0\]\.rotate has unknown keys: size/],
  ['a small size', rotated({ max_bytes: 1000 }), /rotate\.max_bytes must be a whole number, at least 1048576/],
  ['an age that is none', rotated({ max_age: 'daily' }), /rotate\.max_age must be a duration of an hour at least/],
  ['a short age', rotated({ keep_for: '59m' }), /rotate\.keep_for must be a duration of an hour at least/],
  ['no file to keep', rotated({ keep_files: 0 }), /rotate\.keep_files must be a whole number, at least 1/],
  ['text for a choice', rotated({ compress: 'no' }), /rotate\.compress must be true or false/],
])('%s is refused', (_name, audit, message) => {
  expect(() => read(audit)).toThrow(message);
});

test('the example in docs/operations/audit.md is taken, and what it leaves out has defaults', () => {
  const page = readFileSync(join(import.meta.dirname, '../../../docs/operations/audit.md'), 'utf8');
  const example = /```json\n([^]*?)```/.exec(page)?.[1] ?? '';
  const [first, socket] = read(JSON.parse(`{${example}}`).audit);
  expect(socket).toMatchObject({ type: 'socket', name: 'siem', options: { address: 'siem.example.com:5140' } });
  expect(first?.rotation).toEqual({
    maxBytes: 268_435_456,
    maxAgeMs: 86_400_000,
    compress: true,
    keepFiles: 400,
    keepMs: 31_536_000_000,
  });
  expect(read(rotated({}))).toEqual([
    {
      type: 'file',
      path: join(dirname(file), 'a.log'),
      name: 'file',
      description: '',
      rotation: {
        maxBytes: rotationBytes,
        maxAgeMs: undefined,
        compress: true,
        keepFiles: undefined,
        keepMs: undefined,
      },
    },
  ]);
});

test.each([1, 2, 3])('the container of node %i rotates each day', (node) => {
  const example = join(import.meta.dirname, `../../../deploy/container/node-${node}.json`);
  expect(read(JSON.parse(readFileSync(example, 'utf8')).audit)[0]?.rotation).toMatchObject({ maxAgeMs: 86_400_000 });
});
