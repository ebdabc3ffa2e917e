import { describe, expect, test } from 'vitest';
import {
  type Der,
  encode,
  oid,
  printableString,
  sequence,
  buildSingleElementSet,
  utf8String,
  buildTaggedValue,
} from './der.ts';
import { getCommonName, formatDistinguishedName } from './format-name.ts';

const attribute = (type: string, text: string): Der => sequence(oid(type), utf8String(text));
const encodeName = (...sets: readonly Der[]): Buffer => encode(sequence(...sets));
const commonName = '2.5.4.3';
const organization = '2.5.4.10';

describe('a distinguished name as text', () => {
  test.each<[string, Buffer, string]>([
    ['no attribute', encodeName(), ''],
    ['one', encodeName(buildSingleElementSet(attribute(commonName, 'Root'))), 'CN=Root'],
    [
      'multiple attributes in reverse order',
      encodeName(
        buildSingleElementSet(sequence(oid('2.5.4.6'), printableString('DE'))),
        buildSingleElementSet(attribute(organization, 'Example')),
        buildSingleElementSet(attribute(commonName, 'Root')),
      ),
      'CN=Root,O=Example,C=DE',
    ],
    [
      'a multi-valued RDN',
      encodeName(buildTaggedValue(0x31, [encode(attribute(commonName, 'a')), encode(attribute(organization, 'b'))])),
      'CN=a+O=b',
    ],
    [
      'special characters',
      encodeName(buildSingleElementSet(attribute(commonName, 'a,b+c"d\\e<f>;'))),
      'CN=a\\,b\\+c\\"d\\\\e\\<f\\>\\;',
    ],
    ['leading and trailing spaces', encodeName(buildSingleElementSet(attribute(commonName, ' a '))), 'CN=\\ a\\ '],
    ['a leading number sign', encodeName(buildSingleElementSet(attribute(commonName, '#a#'))), 'CN=\\#a#'],
    ['an attribute without a short name', encodeName(buildSingleElementSet(attribute('1.2.3', 'x'))), '1.2.3=#0c0178'],
    [
      'an unsupported string type',
      encodeName(buildSingleElementSet(sequence(oid(commonName), buildTaggedValue(0x04, [Buffer.from([0, 65])])))),
      '2.5.4.3=#04020041',
    ],
  ])('%s', (_label, der, text) => {
    expect(formatDistinguishedName(der, 'name')).toBe(text);
  });

  test('returns the last common name, or an empty string if there is none', () => {
    const two = encodeName(
      buildSingleElementSet(attribute(commonName, 'first')),
      buildSingleElementSet(attribute(commonName, 'last')),
    );
    expect(getCommonName(two, 'name')).toBe('last');
    expect(getCommonName(encodeName(buildSingleElementSet(attribute(organization, 'x'))), 'name')).toBe('');
  });

  test('rejects a malformed name', () => {
    expect(() => formatDistinguishedName(Buffer.from('3003020101', 'hex'), 'name')).toThrow('malformed DER');
  });
});
