import { describe, expect, test } from 'vitest';
import { type Der, encode, oid, printableString, sequence, setOfOne, utf8String, wrap } from './der.ts';
import { commonNameOf, nameText } from './name-text.ts';

const attribute = (type: string, text: string): Der => sequence(oid(type), utf8String(text));
const nameOf = (...sets: readonly Der[]): Buffer => encode(sequence(...sets));
const commonName = '2.5.4.3';
const organization = '2.5.4.10';

describe('a distinguished name as text', () => {
  test.each<[string, Buffer, string]>([
    ['no attribute', nameOf(), ''],
    ['one', nameOf(setOfOne(attribute(commonName, 'Root'))), 'CN=Root'],
    [
      'multiple attributes in reverse order',
      nameOf(
        setOfOne(sequence(oid('2.5.4.6'), printableString('DE'))),
        setOfOne(attribute(organization, 'Example')),
        setOfOne(attribute(commonName, 'Root')),
      ),
      'CN=Root,O=Example,C=DE',
    ],
    [
      'a multi-valued RDN',
      nameOf(wrap(0x31, [encode(attribute(commonName, 'a')), encode(attribute(organization, 'b'))])),
      'CN=a+O=b',
    ],
    ['special characters', nameOf(setOfOne(attribute(commonName, 'a,b+c"d\\e<f>;'))), 'CN=a\\,b\\+c\\"d\\\\e\\<f\\>\\;'],
    ['leading and trailing spaces', nameOf(setOfOne(attribute(commonName, ' a '))), 'CN=\\ a\\ '],
    ['a leading number sign', nameOf(setOfOne(attribute(commonName, '#a#'))), 'CN=\\#a#'],
    ['an attribute without a short name', nameOf(setOfOne(attribute('1.2.3', 'x'))), '1.2.3=#0c0178'],
    [
      'an unsupported string type',
      nameOf(setOfOne(sequence(oid(commonName), wrap(0x1e, [Buffer.from([0, 65])])))),
      '2.5.4.3=#1e020041',
    ],
  ])('%s', (_what, der, text) => {
    expect(nameText(der, 'name')).toBe(text);
  });

  test('returns the last common name, or an empty string if there is none', () => {
    const two = nameOf(setOfOne(attribute(commonName, 'first')), setOfOne(attribute(commonName, 'last')));
    expect(commonNameOf(two, 'name')).toBe('last');
    expect(commonNameOf(nameOf(setOfOne(attribute(organization, 'x'))), 'name')).toBe('');
  });

  test('rejects a malformed name', () => {
    expect(() => nameText(Buffer.from('3003020101', 'hex'), 'name')).toThrow('malformed DER');
  });
});
