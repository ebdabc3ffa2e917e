import { randomBytes } from 'node:crypto';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { expect, test } from 'vitest';
import { renderTemplate } from './render.ts';

const world = {
  fields: { DisplayName: 'token-alice', RoleName: 'reporting' },
  randomString: (length: number) => generateAlphanumeric(randomBytes, length),
  nowMs: Date.UTC(2026, 1, 3, 16, 5, 6, 789),
};

test.each([
  ['plain', 'plain'],
  ['{{.RoleName}}', 'reporting'],
  ['{{ .RoleName | truncate 4 | uppercase }}!', 'REPO!'],
  ['a {{- .RoleName }}', 'areporting'],
  ['{{ printf "v-%s-%s" (.DisplayName | truncate 8) (.RoleName | truncate 8) }}', 'v-token-al-reportin'],
  ['{{ replace "-" "_" .DisplayName }}', 'token_alice'],
  ['{{ .DisplayName | replace "-" "_" | lowercase }}', 'token_alice'],
  ['{{unix_time}} {{unix_time_millis}}', '1770134706 1770134706789'],
  ['{{timestamp "2006-01-02T15:04:05Z"}}', '2026-02-03T16:05:06Z'],
  ['{{timestamp "Mon Jan 02 03:04PM"}}', 'Tue Feb 03 04:05PM'],
  ['{{ "abc" | sha256 | truncate 8 }}{{ base64 "ab" }}', 'ba7816bfYWI='],
  ['{{ "abcdefghijkl" | truncate_sha256 10 }}', 'ab3615b840'],
])('renders %s as %s', (template, text) => {
  expect(renderTemplate(template, world)).toBe(text);
});

test('generates distinct random strings of the requested length', () => {
  const generated = [1, 2].map(() => renderTemplate('{{random 20}}', world));
  expect(generated[0]).toMatch(/^[A-Za-z0-9]{20}$/);
  expect(generated[0]).not.toBe(generated[1]);
  expect(renderTemplate('{{uuid}}', world)).toHaveLength(36);
});

test.each([
  ['x-{{random', 'unclosed action'],
  ['{{ if .RoleName }}x{{ end }}', 'function "if" not defined'],
  ['{{ .Password }}', 'no field .Password'],
  ['{{ .constructor }}', 'no field .constructor'],
  ['{{ constructor }}', 'function "constructor" not defined'],
  ['{{ random 999999999 }}', 'not a valid length'],
  ['{{ random -1 }}', 'not a valid length'],
  ['{{ truncate 3 }}', 'takes 2 arguments'],
  ['{{ printf "%s" }}', 'fewer values'],
  ['{{ | random 3 }}', 'expected a value before'],
  [`{{ "x" ${'| replace "x" "xxxxxxxxxxxxxxxx"'.repeat(25)} }}`, 'replace produced more than 1024 characters'],
  ['{{ (random 3 }}', 'unmatched'],
  [`{{ ${'('.repeat(100)}`, 'parentheses'],
])('rejects %s', (template, expectedError) => {
  expect(() => renderTemplate(template, world)).toThrow(expectedError);
});
