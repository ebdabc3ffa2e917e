import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clusterFileYamlOptions, escapeFields } from '@lockstep/reports/cluster-file';
import { oddJsonMap, oddText } from '@lockstep/test/support/odd-data.fixture';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { stringify } from 'yaml';
import { parseClusterFiles, readClusterFile } from './read-file.ts';

const references = { environment: { LOCKSTEP_TOKEN: 'resolved' }, readText: () => 'resolved' };
const parse = (text: string) => parseClusterFiles([{ name: 'cluster.yaml', text, references }]);
const seed = Number(process.env['LOCKSTEP_MODEL_SEED'] ?? 1);
const numRuns = 300 * Number(process.env['LOCKSTEP_MODEL_SCALE'] ?? 1);

test('reads any fields and names as they were written', async () => {
  const property = fc.property(oddJsonMap, oddText, (fields, text) => {
    const file = {
      policies: { a: text },
      objects: { b: escapeFields(fields) },
      identity: { [`groups/${text || 'c'}`]: {} },
    };
    const [policy, object, group] = parse(stringify(file, clusterFileYamlOptions));
    const serialize = (data: object = {}) =>
      Object.entries(data)
        .map((entry) => JSON.stringify(entry))
        .toSorted();
    expect(serialize(object?.data)).toEqual(serialize(fields));
    expect([policy?.data['policy'], group?.path]).toEqual([text, `identity/group/name/${text || 'c'}`]);
  });
  await fc.assert(property, { seed, numRuns });
});

test('resolves references beside literal, and in a secret whose field has that name', () => {
  const [object, secret] = parse(`
objects:
  a: { password: { env: LOCKSTEP_TOKEN }, literal: { tags: { env: LOCKSTEP_TOKEN } } }
secrets:
  b: { literal: { env: LOCKSTEP_TOKEN } }`);
  expect(object?.data).toEqual({ password: 'resolved', tags: { env: 'LOCKSTEP_TOKEN' } });
  expect(secret?.data).toEqual({ literal: 'resolved' });
  expect(() => parse('objects: { a: { b: 1, literal: { b: 2 } } }')).toThrow('b is also under literal');
});

const sample = 'policies:\n  a: |\n    # é\n    path "a" {}\n';

test.each([
  ['a byte order mark', Buffer.from(`\uFEFF${sample}`)],
  ['UTF-16LE and CRLF', Buffer.from(`\uFEFF${sample.replaceAll('\n', '\r\n')}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\uFEFF${sample}`, 'utf16le').swap16()],
])('reads a file with %s', (_, bytes) => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-read-file-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'a.yaml'), bytes);
  expect(readClusterFile(join(folder, 'a.yaml'), {})).toMatchObject([{ data: { policy: '# é\npath "a" {}\n' } }]);
});
