import type { JsonObject } from '@lockstep/client/client';
import { expect, test } from 'vitest';
import { renderFile } from '../files/render-file.ts';
import { parseDelivery } from './read-definition.ts';

const relay = 'database/creds/shop';

function render(delivery: JsonObject, name: string, sources: readonly JsonObject[], folder?: string): string {
  const definition = { version: 1, delivery: { env: {}, files: {}, ...delivery } };
  const { files } = parseDelivery(definition, definition, folder);
  const { format } = files.find((file) => file.name === name) ?? expect.unreachable();
  return renderFile(format, sources).input.toString();
}

test("replaces $LOCKSTEP_FILES in a template's text, and never in a secret", () => {
  const template = '$LOCKSTEP_FILES/a ${LOCKSTEP_FILES}b $LOCKSTEP_FILES_2 {{ key }}';
  const files = { conf: { from: 'secret/a', template } };
  expect(render({ files }, 'conf', [{ key: '$LOCKSTEP_FILES' }], '/run/a')).toBe(
    '/run/a/a /run/ab $LOCKSTEP_FILES_2 $LOCKSTEP_FILES',
  );
});

test.each([
  [undefined, 'set the attribute mount_path'],
  ['/run/{{ key }}', 'cannot be replaced'],
])('refuses $LOCKSTEP_FILES if the folder is %s', (folder, message) => {
  expect(() => render({ files: { conf: { template: '$LOCKSTEP_FILES' } } }, 'conf', [], folder)).toThrow(message);
});

test('a service has the same env and relays as with an earlier agent, so an upgrade reloads nothing', () => {
  const files = { conf: { from: 'secret/a', field: 'key' } };
  const delivery = { env: { URL: { relay } }, files, credentials_generation: 2 };
  expect(render(delivery, 'env', [], '/run/a')).toBe('');
  expect(render(delivery, 'relays', [], '/run/a')).toBe(
    `{"env":{"URL":{"relay":"${relay}"}},"credentials_generation":"2"}\n`,
  );
});

const file = { relay, port: 5433, template: '{{ password }}' };

test.each([
  [{ a: { relay, template: '{{ port }}' } }, 'port is required, because the file is written before the relay starts'],
  [{ a: { ...file, port: 80 } }, 'port must be from 1024 to 65535'],
  [{ a: { ...file, port: 65_536 } }, 'port must be from 1024 to 65535'],
  [{ a: { ...file, template: '{{ database }}' } }, "cannot use a relay's database"],
  [{ a: { ...file, template: '{{ url }}' } }, 'can use only host, port, username, password'],
  [{ a: { ...file, from: 'secret/a' } }, 'cannot be combined with relay'],
  [{ a: { relay, port: 5433, format: 'json' } }, 'needs template or field'],
  [{ a: { from: relay, port: 5433, format: 'json' } }, 'port needs relay'],
  [{ a: file, b: { ...file, port: 5434 } }, `must have one port for the relay of ${relay}`],
  [{ a: file, b: { ...file, relay: `${relay}2` } }, 'must have one relay at port 5433'],
  [{ a: { from: 'secret/a', template: '{{ LOCKSTEP_FILES }}' } }, 'write $LOCKSTEP_FILES as text'],
  [{ a: { template: '{{ password }}' } }, 'from is required'],
])('refuses the files %j', (files, message) => {
  expect(() => render({ files }, 'a', [], '/run/a')).toThrow(message);
});
