// What the CLI writes, saved in any encoding and with any line ends, is read back unchanged.
import { decodeText } from '@lockstep/client/text-decoding';
import { isRawNumber, type JsonObject } from '@lockstep/contract/json';
import { formatEnvFile } from '@lockstep/service/env-file/format';
import { parseEnvFile } from '@lockstep/service/env-file/parse';
import { oddJsonMap, oddText } from '@lockstep/test/support/odd-data.fixture';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { parseYamlSecret } from './kv-yaml.ts';
import { parseJsonObject } from '../../program/key-values.ts';
import { formatJson } from '../../program/output.ts';
import { createYamlPrinter } from '../../program/yaml-output.ts';

const options = {
  seed: Number(process.env['LOCKSTEP_MODEL_SEED'] ?? 1),
  numRuns: 500 * Number(process.env['LOCKSTEP_MODEL_SCALE'] ?? 1),
};

const encodings = fc.constantFrom(
  (text: string) => Buffer.from(text),
  (text: string) => Buffer.from(`\uFEFF${text}`),
  (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le'),
  (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16(),
);

/** Generates functions that save a text as a file, and read it again. */
const savers = fc.tuple(encodings, fc.constantFrom('\n', '\r\n')).map(
  ([encode, lineEnd]) =>
    (text: string) =>
      decodeText(encode(text.replaceAll('\n', lineEnd)), 'the file'),
);

const secrets = oddJsonMap.map((fields) => fields as JsonObject);

function hasRawNumber(value: unknown): boolean {
  return isRawNumber(value) || (typeof value === 'object' && Object.values(value ?? {}).some(hasRawNumber));
}

it('reads any secret back from JSON', async () => {
  const property = fc.property(secrets, savers, (fields, save) => {
    expect(formatJson(parseJsonObject(save(formatJson(fields)), 'a.json'))).toBe(formatJson(fields));
  });
  await fc.assert(property, options);
});

it('reads any secret back from YAML, or refuses a number that YAML would change', async () => {
  const property = fc.property(secrets, savers, (fields, save) => {
    let text = '';
    createYamlPrinter((printed) => (text += printed))(formatJson(fields));
    const read = (): string => formatJson(parseYamlSecret(save(text), 'a.yaml'));
    // Below the key `literal`, such a number is kept.
    fc.pre(!(hasRawNumber(fields) && text.includes('literal')));
    if (hasRawNumber(fields)) expect(read).toThrow('quote it');
    else expect(read()).toBe(formatJson(fields));
  });
  await fc.assert(property, options);
});

it('reads any variables back from .env text', async () => {
  // No variable can have a NUL character.
  const values = fc.array(oddText.filter((text) => !text.includes('\0')));
  const property = fc.property(values, savers, (list, save) => {
    const text = formatEnvFile(
      list.map((value, index) => ({ name: `V${index}`, value })),
      { reader: 'shell' },
    );
    expect([...parseEnvFile(save(text)).variables.values()]).toEqual(list);
  });
  await fc.assert(property, options);
});
