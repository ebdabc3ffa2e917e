import { expect, test } from 'vitest';
import { listRegionSeals, listRegionsLosingSeal } from './region-seals.ts';

/** Parses `NAME` for a KMS seal, and `NAME:KIND` for another. */
const toSeals = (text: string): readonly { readonly name: string; readonly kind: string }[] =>
  text.split(' ').map((seal) => {
    const [name = '', kind = 'awskms'] = seal.split(':');
    return { name, kind };
  });

test.for<[string, string, string[]]>([
  ['east west shamir:shamir', 'west', ['west']],
  ['east east-2 eastern', 'east', ['east', 'east-2']],
  ['awskms shamir:shamir', 'east', []],
  ['shamir:shamir', 'east', ['shamir']],
  ['static:static west:static', 'east', ['static']],
  ['east-us east-us-old', 'east', []],
  ['east-us east-us-old', 'East_US', ['east-us', 'east-us-old']],
])('of the seals "%s", region %s unseals alone with %j', ([seals, region, expected]) => {
  expect(listRegionSeals(toSeals(seals), region, ['east', 'East_US', 'west'])).toEqual(expected);
});

test.for<[string, string, string[], string[]]>([
  ['east west shamir:shamir', 'east shamir:shamir', ['east', 'west'], ['west']],
  ['east west west-2', 'east west-2', ['east', 'west'], []],
  ['east west', 'west', ['west'], []],
  ['east awskms', 'east', ['east', 'west'], []],
  ['east shamir:shamir', 'shamir:shamir', ['east', 'west'], []],
])('going from "%s" to "%s" in %j leaves %j without a seal', ([before, after, regions, expected]) => {
  expect(listRegionsLosingSeal(regions, { before: toSeals(before), after: toSeals(after) })).toEqual(expected);
});
