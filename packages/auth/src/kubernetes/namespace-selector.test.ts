import { describe, expect, it } from 'vitest';
import { parseLabelSelector } from './namespace-selector.ts';

const expressions = (...matchExpressions: readonly object[]) => ({ matchExpressions });

describe('a selector', () => {
  it.each([
    [{ matchLabels: { team: 'web' } }, true],
    [{ matchLabels: { team: 'web', tier: 'back' } }, false],
    [{ matchLabels: { constructor: 'web' } }, false],
    [expressions({ key: 'team', operator: 'In', values: ['db', 'web'] }), true],
    [expressions({ key: 'team', operator: 'NotIn', values: ['db', 'web'] }), false],
    [expressions({ key: 'other', operator: 'NotIn', values: ['db'] }), true],
    [expressions({ key: 'team', operator: 'Exists' }, { key: 'other', operator: 'DoesNotExist' }), true],
    [{ matchLabels: { team: 'web' }, ...expressions({ key: 'other', operator: 'Exists' }) }, false],
  ])('%j: %s', (selector, matches) => {
    const select = parseLabelSelector('selector', JSON.stringify(selector, null, '\t'));
    expect(select({ team: 'web', tier: 'front' })).toBe(matches);
  });

  it.each([
    ['team: web', 'has "team"'],
    ['{"matchLabels":', 'must be a label selector in JSON or YAML'],
    ['matchLabels: {a: &x b, c: *x}', 'must be a label selector'],
    ['matchLabels: {a: b}\n---\nmatchLabels: {c: d}', 'must be a label selector'],
    ['matchLabels: {a: b}\nmatchLabels: {c: d}', 'must be a label selector'],
    ['matchExpressions: [{key: a, operator: NotIn, values: [[b]]}]', 'has an invalid matchExpression'],
    ['[]', 'must be an object'],
    ['{}', 'must not be empty'],
    ['{"matchlabels":{"a":"b"}}', 'has "matchlabels"'],
    ['{"matchLabels":{"a":null}}', 'must have string values'],
    ['{"matchExpressions":{}}', 'must have a list'],
    ['{"matchExpressions":[{"key":"a","operator":"Equals","values":["b"]}]}', 'has an invalid matchExpression'],
    ['{"matchExpressions":[{"key":"a","operator":"In"}]}', 'has an invalid matchExpression'],
  ])('%s is refused', (json, message) => {
    expect(() => parseLabelSelector('selector', json)).toThrow(`selector ${message}`);
  });

  // These inputs are expensive to parse: the YAML library takes cubic time on nested keys, and creates an Error for
  // each unexpected token.
  it.each([
    ['nested keys', `${'{'.repeat(100)}${'}'.repeat(100)}`],
    ['nested explicit keys', '? '.repeat(100)],
    ['nested lists', '['.repeat(1000)],
    ['too many tokens', ']'.repeat(8192)],
  ])('with %s is refused before it is parsed', (_, text) => {
    expect(() => parseLabelSelector('selector', text)).toThrow('selector is nested too deeply or has too many');
  });

  it('may list hundreds of values', () => {
    const values = Array.from({ length: 400 }, (_, index) => `team-${index}`);
    const text = JSON.stringify(expressions({ key: 'team', operator: 'In', values }), null, 1);
    expect(parseLabelSelector('selector', text)({ team: 'team-399' })).toBe(true);
  });
});
