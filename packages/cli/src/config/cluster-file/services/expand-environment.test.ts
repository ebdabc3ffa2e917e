import { expect, it } from 'vitest';
import { parseClusterFiles } from '../read-file.ts';

const references = { environment: {}, readText: () => '' };
const parse = (text: string, environment?: string) =>
  parseClusterFiles([{ name: 'lockstep.yaml', text: `services:\n${text}`, references }], environment)[0];

it('replaces $ENV in names, paths and places, but not in templates, values or fields', () => {
  const service = parse(
    `  shop-$ENV-orders:
    runs_on: { kubernetes: shop-$ENV/orders }
    env_from: ['secret/shop/\${ENV}/orders']
    peers: [shop-$ENV-web]
    allow: { transit/encrypt/shop-$ENV: [update] }
    env:
      FIELD: secret/shop/$ENV/mail#$ENV
      VALUE: { value: $ENV }
      DB: { relay: database/creds/shop-$ENV }
      URL: { sources: { template: secret/shop/$ENV/a, b: { from: secret/shop/$ENV/b } }, template: '$ENV {{ template.x }} {{ b.x }}' }
    files:
      tls.pem: { from: pki/issue/shop-$ENV, common_name: $ENV.example.com, alt_names: [a.$ENV.example.com], format: pem }
`,
    'staging',
  );
  expect(service?.path).toBe('sys/services/shop-staging-orders');
  expect(service?.data).toEqual({
    owner: 'shop-staging',
    runs_on: { kubernetes: 'shop-staging/orders' },
    env_from: ['secret/shop/staging/orders'],
    peers: ['shop-staging-web'],
    allow: { 'transit/encrypt/shop-staging': ['update'] },
    env: {
      FIELD: 'secret/shop/staging/mail#$ENV',
      VALUE: { value: '$ENV' },
      DB: { relay: 'database/creds/shop-staging' },
      URL: {
        sources: { template: 'secret/shop/staging/a', b: { from: 'secret/shop/staging/b' } },
        template: '$ENV {{ template.x }} {{ b.x }}',
      },
    },
    files: {
      'tls.pem': {
        from: 'pki/issue/shop-staging',
        common_name: 'staging.example.com',
        alt_names: ['a.staging.example.com'],
        format: 'pem',
      },
    },
  });
});

it('replaces or removes the entries that an environment names, and only in that environment', () => {
  const text = `  shop-$ENV:
    env_from: [secret/a]
    env: { A: { value: a }, B: { value: b }, C: { value: c } }
    environments:
      production: { env_from: [secret/$ENV], env: { B: secret/b#b, C: null } }
`;
  const production = parse(text, 'production')?.data;
  expect(production?.['env_from']).toEqual(['secret/production']);
  expect(production?.['env']).toEqual({ A: { value: 'a' }, B: 'secret/b#b' });
  expect(parse(text, 'dev')?.data).toMatchObject({
    env_from: ['secret/a'],
    env: { B: { value: 'b' }, C: { value: 'c' } },
  });
});

it.each([
  ['  shop-$ENV: {}', undefined, 'lockstep.yaml:2: the service has $ENV in its name, so it needs an environment'],
  ['  shop-dev: { env_from: [secret/$ENV] }', 'dev', 'must be named TEAM-$ENV'],
  ['  shop-dev: { environments: {} }', 'dev', 'must be named TEAM-$ENV'],
  ['  shop-production-$ENV: {}', 'dev', 'must be named TEAM-$ENV'],
  ['  shop-$ENV:\n    environments: [dev]', 'dev', /^lockstep.yaml:3: .+ environments must map/],
  [
    '  shop-$ENV:\n    environments:\n      production:\n        enf: {}',
    'dev',
    /^lockstep.yaml:5: .+production.enf is unknown/,
  ],
  [
    '  shop-$ENV:\n    env: { A: secret/a }\n    environments:\n      production:\n        env: { A: text }',
    'dev',
    /^lockstep.yaml:6: service "shop-production": env.A must name one secret/,
  ],
])('refuses %j for the environment %s', (text, environment, message) => {
  expect(() => parse(text, environment)).toThrow(message);
});
