import { expect, test } from 'vitest';
import { convertPluginPaths } from './plugin-openapi.ts';

const post = { requestBody: { content: { 'application/json': { schema: { $ref: '#/components/schemas/Body' } } } } };
const describeBody = (properties: object) => ({
  components: { schemas: { Body: { properties: Object(properties) } } },
});

test('inlines a request schema, and marks its secrets', () => {
  const properties = {
    pin: { type: 'string', 'x-vault-displayAttrs': { sensitive: true } },
    bindpass: { type: 'string' },
    url: { type: 'string', 'x-lockstep-choices': '/sys/seal' },
  };
  const text = JSON.stringify(
    convertPluginPaths({ ...describeBody(properties), paths: { '/config': { post } } }, 'a/'),
  );
  const converted = JSON.parse(text)['/a/config'].post.requestBody.content['application/json'].schema.properties;
  expect(Object.keys(converted).filter((name) => converted[name]['x-lockstep-secret'])).toEqual(['pin', 'bindpass']);
  expect(text).not.toContain('sys/seal');
});

test('omits a path that leaves the mount', () => {
  const paths = { '/../sys/seal': { post }, '/a?b': { post }, '/role/': { get: {} }, '/b': 1 };
  expect(Object.keys(convertPluginPaths({ paths }, 'a/'))).toEqual(['/a/role']);
});

test('bounds the result of many references to one large schema', () => {
  const paths = Object.fromEntries(Array.from({ length: 10_000 }, (_, at) => [`/p${at}`, { post }]));
  const body = describeBody({ a: { description: 'a'.repeat(100_000) } });
  expect(JSON.stringify(convertPluginPaths({ ...body, paths }, 'a/')).length).toBeLessThan(2_200_000);
});
