import { expect, test } from 'vitest';
import { parseDefinition } from './parse-definition.ts';

const base = { owner: 'shop', runs_on: { hosts: 'web' } };
const certificate = { from: 'pki/issue/web', common_name: 'orders.example.com', format: 'pem' };
const file = (settings: object, name = 'f'): object => ({ files: { [name]: settings } });
const many = (count: number, build: (at: number) => unknown): object =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`N${at}`, build(at)]));

test.each<[object, string, string]>([
  [{ owner: null }, 'owner', 'is required'],
  [{ files: { a: { from: 'aws/sts/a', ttl: '12h', field: 'a' } } }, 'files.a.ttl', 'is not available to a service'],
  [
    { files: { a: { from: 'a/b', parameters: {}, field: 'a' } } },
    'files.a.parameters',
    'is not available to a service',
  ],
  [{ files: { a: { from: 'secret/a?version=1', field: 'a' } } }, 'files.a.from', 'must name one secret'],
  [{ policies: ['root'] }, 'policies', 'is unknown here'],
  [{ runs_on: {} }, 'runs_on', 'exactly one of'],
  [{ runs_on: { hosts: 'web', kubernetes: 'a/b' } }, 'runs_on', 'exactly one of'],
  [{ runs_on: { hosts: 'web', mount: 'other' } }, 'runs_on.mount', 'cannot be combined'],
  [{ runs_on: { hosts: 'Web' } }, 'runs_on.hosts', 'lower-case'],
  [{ runs_on: { kubernetes: 'shop/*' } }, 'runs_on.kubernetes', 'without a wildcard'],
  [{ runs_on: { kubernetes: 'shop/a,b' } }, 'runs_on.kubernetes', 'NAMESPACE/NAME'],
  [{ runs_on: { kubernetes: 'a/b', mount: '../token' } }, 'runs_on.mount', 'the path of an auth method'],
  [{ runs_on: { github: { repository: 'acme/*', branch: 'main' } } }, 'runs_on.github.repository', 'wildcard'],
  [
    { runs_on: { gitlab: { repository: 'a/b', branch: 'refs/merge-requests/1/head' } } },
    'runs_on.gitlab.branch',
    'refs/',
  ],
  [
    { runs_on: { github: { repository: 'a/b', branch: 'main', user_claim: 'x' } } },
    'runs_on.github.user_claim',
    'unknown',
  ],
  [{ env: { '1A': 'secret/a' } }, 'env.1A', 'no leading digit'],
  [{ env: { LD_PRELOAD: 'secret/a#b' } }, 'env.LD_PRELOAD', 'reserved variable'],
  [{ env: { PORT: 8080 } }, 'env.PORT', 'write a literal as {value: TEXT}'],
  [file({ form: 'secret/a' }), 'files.f.form', 'template, prefix'],
  [{ env: { A: 'secret/a#' } }, 'env.A', 'PATH or PATH#FIELD'],
  [{ env: { DB: 'secret/a', db: 'secret/b' } }, 'env.db', 'both would write db.env'],
  [{ env: many(49, () => 'secret/a') }, 'env', 'at most 48 entries'],
  [
    { env: { DB: 'secret/a' }, ...file({ from: 'secret/a', format: 'json' }, 'db.env') },
    'files.db.env',
    'writes itself',
  ],
  [file({ from: 'secret/a', template_file: '/etc/shadow' }), 'files.f.template_file', 'not available to a service'],
  [file({ from: 'secret/a', template: '{% include "/etc/shadow" %}' }), 'files.f.template', 'is invalid'],
  [file({ from: 'secret/a', format: 'json' }, '../f'), 'files.../f', 'must be named'],
  [file({ from: 'secret/a/', format: 'json' }), 'files.f.from', 'must name one secret'],
  [file({ sources: { a: 'secret/*' }, template: '{{ a.b }}' }), 'files.f.sources.a', 'must name one secret'],
  [file({ ...certificate, common_name: 'a@example.com' }), 'files.f.common_name', 'must be a DNS name'],
  [file({ ...certificate, alt_names: ['a.*.example.com'] }), 'files.f.alt_names', 'only DNS names'],
  [file({ ...certificate, alt_names: ['127.0.0.1'] }), 'files.f.alt_names', 'only DNS names'],
  [file({ ...certificate, uri_sans: ['spiffe://example.org/*'] }), 'files.f.uri_sans', 'wildcard'],
  [file({ from: 'pki/issue/web', ttl: '1h', format: 'pem' }), 'files.f', 'needs common_name'],
  [{ files: many(17, (at) => ({ ...certificate, common_name: `n${at}.example.com` })) }, 'files', 'at most 16'],
  [{ peers: ['a/../b'] }, 'peers.0', 'the name of a service'],
  [file({ from: 'secret/a', template: 'a'.repeat(17_000) }), 'the definition', 'at most 16384 bytes'],
  [{ runs_on: { hosts: [] } }, 'runs_on.hosts', 'not empty'],
  [{ runs_on: { hosts: 'abcdefghi'.split('') } }, 'runs_on.hosts', 'at most 8'],
  [{ runs_on: { github: { repository: 'a/b' } } }, 'runs_on.github', 'needs branch, tag or environment'],
  [{ runs_on: { github: { repository: 'a/b', branch: 'a', tag: 'b' } } }, 'runs_on.github.tag', 'cannot be combined'],
  [{ runs_on: { github: { repository: 'a/b', tag: '*-rc' } } }, 'runs_on.github.tag', 'a final *'],
  [{ runs_on: { github: { repository: 'a/b', environment: '*' } } }, 'runs_on.github.environment', 'wildcard'],
  [{ env: { PATH: { value: 'a' } } }, 'env.PATH', 'reserved'],
  [{ env: { A: { value: 'a', from: 'kv/a' } } }, 'env.A.value', 'cannot be combined'],
  [{ env: { A: { relay: 'kv/a' } } }, 'env.A.relay', 'the credentials of a database role'],
  [{ env: { A: { relay: 'db/creds/a', template: '{{ user }}' } } }, 'env.A.template', 'can use only host, port'],
  [{ env: { A: { relay: 'db/creds/a', host: 'elsewhere' } } }, 'env.A.host', 'relay, template'],
  [{ env: { A: { relay: 'db/creds/a' } }, files: { relays: { from: 'kv/a' } } }, 'files.relays', 'writes itself'],
  [{ env: { A: { from: 'kv/a' } } }, 'env.A', 'needs value, template or relay'],
  [{ env: { A: { sources: { a: 'kv/*' }, template: 'a' } } }, 'env.A', 'must name one secret'],
  [{ env_from: ['sys/a'] }, 'env_from', 'below sys/'],
  [{ env: { A: 'kv/a' }, require: ['A_key'] }, 'require.0', 'no entry'],
  [{ allow: { 'transit/*': ['read'] } }, 'allow.transit/*', 'wildcard'],
  [{ allow: { 'auth/token/create': ['update'] } }, 'allow.auth/token/create', 'below sys/'],
  [{ allow: { 'kv/a': ['sudo'] } }, 'allow.kv/a.0', 'read, update'],
  [{ identity: ['jwt'] }, 'identity.0', 'one of svid, token'],
  [{ runs_on: { kubernetes: 'a/b' }, identity: ['svid'] }, 'identity', 'needs runs_on.hosts'],
  [{ rollout: { max_parallel: '101%' } }, 'rollout.max_parallel', '100%'],
  [{ runs_on: { kubernetes: 'a/b' }, rollout: { max_parallel: 1 } }, 'rollout', 'needs runs_on.hosts'],
])('refuses a definition (%#), and names the service and the key', (change, key, rule) => {
  const parse = (): unknown => parseDefinition('orders', { ...base, ...change });
  expect(parse).toThrow(`service "orders": ${key} `);
  expect(parse).toThrow(rule);
});

test.each(['env', 'peers', 'token', 'socket', 'api.sock', 'svid.pem', 'svid.key', 'bundle.pem'])(
  'refuses the file %s, which the agent writes',
  (name) => {
    expect(() => parseDefinition('orders', { ...base, ...file(certificate, name) })).toThrow('writes itself');
  },
);

test.each([
  'secret',
  'secret/*',
  'secret/+/a',
  'secret/a/',
  '/secret/a',
  'secret//a',
  'secret/../sys/a',
  'secret/{{identity.entity.name}}',
  'secret/a" {} path "*',
  'secret/a\\u002a',
  'secret/a\n',
  'secret/a?version=1',
  'secret/%2a',
  'sys/policies/acl/a',
  'auth/token/lookup-self',
  'identity/oidc/token/a',
  'cubbyhole/a',
])('refuses the path %j', (path) => {
  expect(() => parseDefinition('orders', { ...base, env: { A: path } })).toThrow(
    expect.objectContaining({ keyPath: ['env', 'A'], field: 'env.A', code: 'invalid-input' }),
  );
});

test.each(['', 'Orders', '-a', 'a-', 'a/b', 'a*', 'a\n', 'a'.repeat(64)])('refuses the name %j', (name) => {
  expect(() => parseDefinition(name, base)).toThrow('must have a name of');
});

test('gives equivalent definitions the same JSON', () => {
  const parse = (more: object): string => JSON.stringify(parseDefinition('orders', { ...more, ...base }).definition);
  expect(parse({ env: {}, files: null, peers: null })).toBe(JSON.stringify(base));
  const pod = { ...base, runs_on: { kubernetes: 'a/b' } };
  expect(parseDefinition('orders', { ...pod, peers: [] }).definition).toEqual(pod);
  expect(parse({ peers: ['b', 'a', 'b'], env: { B: 'kv/b', A: 'kv/a' }, ...file({ ttl: 60, ...certificate }) })).toBe(
    parse({ env: { A: 'kv/a', B: 'kv/b' }, peers: ['a', 'b'], ...file({ ...certificate, ttl: '60' }) }),
  );
});
