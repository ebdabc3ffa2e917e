import { Console } from 'node:console';
import { Writable } from 'node:stream';
import { format, inspect } from 'node:util';
import { describe, expect, it } from 'vitest';
import { Secret } from './secret.ts';

const plaintext = 'hunter2';
const secret = Secret.fromText(plaintext);
// oxlint-disable-next-line typescript/restrict-template-expressions -- interpolation must be safe even in code that is not linted.
const inTemplate = `${secret}`;
// oxlint-disable-next-line typescript/no-misused-spread -- spreading must be safe even in code that is not linted.
const spread = { ...secret };

function captureConsoleOutput(value: unknown): string {
  const chunks: string[] = [];
  const sink = new Writable({
    write: (chunk: Buffer, _encoding, done) => {
      chunks.push(chunk.toString());
      done();
    },
  });
  const target = new Console(sink, sink);
  target.log(value);
  target.error('%s %o %O %j', value, value, value, value);
  target.table([value]);
  target.dir(value, { showHidden: true, depth: null });
  return chunks.join('');
}

describe('Secret redaction', () => {
  const error = new Error('refused', { cause: secret });
  it.each([
    ['a template', inTemplate],
    ['concatenation', `a ${String(secret)}`],
    ['JSON', JSON.stringify({ password: secret, list: [secret] })],
    ['inspect', inspect(secret)],
    ['inspect with hidden properties', inspect({ nested: { secret } }, { showHidden: true, depth: null })],
    ['inspect that ignores custom inspection', inspect(secret, { customInspect: false, showHidden: true })],
    ['inspect through a proxy', inspect(new Proxy(secret, {}), { showProxy: true })],
    ['format', format('%s %o %O %j', secret, secret, secret, secret)],
    ['the console', captureConsoleOutput({ secret, deep: { er: { still: { secret } } } })],
    ['an error cause', inspect(error) + String(error) + String(error.stack)],
    ['property enumeration', JSON.stringify([Object.keys(secret), Object.entries(secret), spread])],
    ['a structured clone', inspect(structuredClone(secret), { showHidden: true })],
  ])('does not leak through %s', (_method, output) => {
    const forms = [plaintext, Buffer.from(plaintext).toString('hex'), Buffer.from(plaintext).toString('base64')];
    const bytes = [...Buffer.from(plaintext)];
    for (const form of [...forms, bytes.join(','), bytes.join(', '), inspect(Buffer.from(plaintext)).slice(8, -1)]) {
      expect(output).not.toContain(form);
    }
  });

  it('prints a placeholder', () => {
    expect(inTemplate).toBe('[secret]');
    expect(JSON.stringify({ secret })).toBe('{"secret":"[secret]"}');
    expect(inspect({ secret })).toBe('{ secret: [secret] }');
  });
});

describe('Secret', () => {
  it('returns its contents from reveal and revealText', () => {
    expect(secret.reveal()).toEqual(Buffer.from(plaintext));
    expect(secret.revealText()).toBe(plaintext);
  });

  it('equals only the same bytes', () => {
    expect(secret.equals(Secret.fromText(plaintext))).toBe(true);
    expect(secret.equals(Secret.fromText('hunter3'))).toBe(false);
    expect(secret.equals(Secret.fromText('hunter22'))).toBe(false);
    expect(Secret.fromText('').equals(Secret.fromText(''))).toBe(true);
  });

  it('zeroes the original buffer when wiped', () => {
    const bytes = Buffer.from('key material');
    const taken = new Secret(bytes);
    taken.wipe();
    expect(bytes).toEqual(Buffer.alloc(12));
    expect(taken.revealText()).toBe('\0'.repeat(12));
  });
});
