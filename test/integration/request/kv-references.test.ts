// Seeded property tests of references between fields, from `.env` text through the editable form to the KV engine.
// The expected values come from the generated pieces and from the URL parser.
import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { kv } from '@lockstep/engine-kv/engine';
import { formatAssignment } from '@lockstep/service/delivery/shell-syntax';
import { isReference, resolveEditableSecret, toEditableSecret } from '@lockstep/service/editable-secret';
import { formatEnvTemplate, parseEditedEnvFile, parseEnvFile } from '@lockstep/service/env-file/parse';
import { expect, test } from 'vitest';
import { SeededRandom } from '../../simulator/random.ts';

const fragments = [
  '$',
  '$$',
  '${A}',
  '$A',
  '${',
  '}',
  '\\',
  '\\n',
  '"',
  "'",
  '`',
  '\n',
  ' #',
  '@',
  '/',
  '%',
  '&',
  'é',
  '😀',
];
const seeds = Array.from({ length: 200 }, (_, seed) => seed);

function drawText(random: SeededRandom): string {
  return Array.from({ length: random.between(0, 5) }, () => random.pick(fragments)).join('');
}

/** Writes a line as `kv edit` does. */
function formatLine([name, field]: readonly [string, unknown]): string {
  if (isReference(field)) return `${name}=${formatEnvTemplate(field.$reference)}\n`;
  return formatAssignment(name, String(field));
}

test('an imported secret follows each patch, and survives an edit that changes nothing', async () => {
  for (const seed of seeds) {
    const random = new SeededRandom(seed);
    const mount = tryEngine(kv, { random: randomBytes });
    const prefix = drawText(random);
    const suffix = drawText(random);
    const plain = { A: drawText(random), B: drawText(random) };
    const quote = (text: string): string => text.replace(/["$\\`]/g, '\\$&');
    const file = parseEnvFile(`${Object.entries(plain).map(formatLine).join('')}
JOINED="${quote(prefix)}\${A}\${B}${quote(suffix)}"
URL=db://user:\${JOINED}@host/name?key=\${B}&last=1`);
    await mount.request('write', 'data/app', { data: Object.fromEntries(file.variables), references: file.references });

    for (let step = 0; step < 3; step++) {
      const name = random.pick(['A', 'B'] as const);
      plain[name] = drawText(random);
      await mount.request('patch', 'data/app', { data: { [name]: plain[name] } });
      const { data: fields, references } = Object((await mount.request('read', 'data/app', { references: true })).data);
      const joined = prefix + plain.A + plain.B + suffix;
      expect(fields, `seed ${seed}`).toEqual({ ...plain, JOINED: joined, URL: expect.any(String) });
      const { host, password, searchParams } = new URL(fields.URL);
      expect([host, decodeURIComponent(password), [...searchParams.values()]], `seed ${seed}`).toEqual([
        'host',
        joined,
        [plain.B, '1'],
      ]);

      const text = Object.entries(toEditableSecret({ fields, references })).map(formatLine).toReversed().join('');
      expect(resolveEditableSecret(parseEditedEnvFile(text).secret), `seed ${seed}`).toEqual({ fields, references });
    }
  }
});

test('a stored value that looks like the editable form of a reference stays a value', () => {
  for (const seed of seeds) {
    const random = new SeededRandom(seed);
    let value: unknown = '${A}';
    while (random.chance(0.7)) value = { [random.pick(['$reference', '$value'])]: value };
    const secret = { fields: { A: 'a', B: value }, references: {} };
    expect(resolveEditableSecret(toEditableSecret(secret)), `seed ${seed}`).toEqual(secret);
  }
});
