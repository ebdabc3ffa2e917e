import { expect, test } from 'vitest';
import { encode } from '../der.ts';
import { buildNameConstraintsExtension, type NameConstraints } from '../extensions.ts';
import { parseIpNetwork } from '../general-names.ts';
import { findWidenedConstraint } from './widened-constraint.ts';

/** Parses subtrees such as `dns:example.com ip:10.0.0.0/8`. */
function parseSubtrees(text: string): NameConstraints {
  const select = (form: string): readonly string[] =>
    text.split(' ').flatMap((word) => (word.startsWith(`${form}:`) ? [word.slice(form.length + 1)] : []));
  const networks = select('ip').flatMap((network) => parseIpNetwork(network) ?? []);
  return { dns: select('dns'), emails: select('email'), uris: select('uri'), networks };
}

function buildExtensions(permitted: string, excluded: string): readonly Uint8Array[] {
  const extension = buildNameConstraintsExtension(parseSubtrees(permitted), parseSubtrees(excluded));
  return extension === undefined ? [] : [encode(extension)];
}

// Each subtree on the right is a proper part of the one on its left (RFC 5280 §4.2.1.10).
test.each([
  ['dns:example.com', 'dns:a.example.com'],
  ['dns:example.com', 'dns:.example.com'],
  ['dns:.example.com', 'dns:a.example.com'],
  ['dns:example.com dns:example.org', 'dns:example.org'],
  ['ip:10.0.0.0/8', 'ip:10.0.0.0/9'],
  ['ip:10.0.0.0/8 ip:fd00::/8', 'ip:fd00::/16'],
  ['email:example.com', 'email:a@example.com'],
  ['email:.example.com', 'email:a.example.com'],
  ['uri:.example.com', 'uri:.a.example.com'],
])('%s contains %s', (wide, narrow) => {
  expect(findWidenedConstraint(buildExtensions(wide, ''), buildExtensions(narrow, ''))).toBeUndefined();
  expect(findWidenedConstraint(buildExtensions(narrow, ''), buildExtensions(wide, ''))).toBe('name constraints');
  expect(findWidenedConstraint(buildExtensions('', narrow), buildExtensions('', wide))).toBeUndefined();
  expect(findWidenedConstraint(buildExtensions('', wide), buildExtensions('', narrow))).toBe('name constraints');
});

test.each([
  ['dns:example.com', ''],
  ['dns:example.com', 'dns:badexample.com'],
  ['dns:example.com uri:example.com', 'dns:example.com'],
  ['ip:10.0.0.0/8', 'ip:11.0.0.0/8'],
  ['ip:0.0.0.0/0', 'ip:::/0'],
  ['email:example.com', 'email:a.example.com'],
  ['uri:example.com', 'uri:a.example.com'],
])('permitting %s is widened by permitting "%s"', (before, after) => {
  expect(findWidenedConstraint(buildExtensions(before, ''), buildExtensions(after, ''))).toBe('name constraints');
});
