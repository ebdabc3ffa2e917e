// Invariant: the settings of auth methods keep their last acknowledged write or deletion, and a read returns no
// password.
import { posix } from 'node:path';
import { TestCertificate } from '@lockstep/auth/cert/test-certificate.fixture';
import { startSequence } from '../model/oracle.ts';
import type { Workload } from '../workload.ts';
import { anonymous, dayMs } from '../world.ts';
import { password, trackSetting, url } from './settings.ts';

const types = ['approle', 'aws', 'cert', 'github', 'jwt', 'kubernetes', 'ldap', 'oidc'];
const imported = { hmac: 'a'.repeat(64), accessor: 'imported', created_ms: 1, expires_ms: 0, num_uses: 0 };
const unmodeledWrites = Object.entries({
  'approle/role/period/bind-secret-id': { bind_secret_id: true },
  'approle/role/period/bound-cidr-list': { bound_cidr_list: '127.0.0.0/8' },
  'approle/role/period/secret-id-bound-cidrs': { secret_id_bound_cidrs: '127.0.0.0/8' },
  'approle/role/period/token-bound-cidrs': { token_bound_cidrs: '127.0.0.0/8' },
  'approle/role/period/custom-secret-id': { secret_id: password },
  'approle/role/period/secret-id/lookup': { secret_id: password },
  'approle/import/secret-ids/period': { hmac_secret: password, credentials: [imported] },
  'approle/role/period/secret-id-accessor/lookup': { secret_id_accessor: 'imported' },
  'approle/tidy/secret-id': {},
  'aws/config/identity': { iam_alias: 'unique_id' },
  'cert/config': { disable_binding: true },
  'cert/import/crls/imported': { serials: ['1'] },
});

/** Returns a body for each path. A read returns `value`, which is a number. */
function buildBodies(value: string, certificate: string): { readonly [path: string]: object } {
  const token = { token_ttl: value };
  const jwtRole = { ...token, role_type: 'jwt', user_claim: 'sub', bound_subject: 'a' };
  const settings = [
    'policies',
    'period',
    'token-ttl',
    'token-max-ttl',
    'token-num-uses',
    'secret-id-num-uses',
    'secret-id-ttl',
  ];
  return {
    ...Object.fromEntries(
      settings.map((name) => [`approle/role/${name}/${name}`, { [name.replaceAll('-', '_')]: value }]),
    ),
    'aws/config/client': { access_key: value, secret_key: password, sts_endpoint: url, iam_endpoint: url },
    'aws/config/sts/111122223333': { sts_role: `arn:aws:iam::111122223333:role/${value}` },
    'aws/role/a': {
      ...token,
      bound_iam_principal_arn: 'arn:aws:iam::111122223333:role/*',
      resolve_aws_unique_ids: false,
    },
    'cert/certs/a': { ...token, certificate },
    'github/config': { ...token, organization: 'acme', organization_id: 7, base_url: url },
    'github/map/teams/a': { value },
    'github/map/users/a': { value },
    'jwt/role/a': jwtRole,
    'kubernetes/config': {
      kubernetes_host: `${url}/${value}`,
      kubernetes_ca_cert: certificate,
      token_reviewer_jwt: password,
    },
    'kubernetes/role/a': { ...token, bound_service_account_names: 'a', bound_service_account_namespaces: 'a' },
    'ldap/config': { ...token, url: 'ldaps://127.0.0.1:1', binddn: 'cn=a', bindpass: password, userdn: 'ou=a' },
    'ldap/groups/a': { policies: value },
    'ldap/users/a': { policies: value },
    'oidc/config': { jwt_validation_pubkeys: [certificate], bound_issuer: value },
    'oidc/role/a': jwtRole,
  };
}

export const workload: Workload = {
  setUp: async (world) => {
    const { call, write, remove, cluster } = world;
    world.secrets.add(password);
    const ca = await TestCertificate.root('ca', cluster.wallMs);
    for (const type of types) await write(`sys/auth/settings-${type}`, { type });
    const paths = Object.keys(buildBodies('', ''));
    for (const path of paths) if (path.startsWith('approle')) await write(`auth/settings-${posix.dirname(path)}`);
    const objects = paths.map((path) =>
      trackSetting(world, `auth/settings-${path}`, (value) => buildBodies(value, ca.pem)[path]),
    );
    return {
      operations: {
        change: (random, id) => random.pick(objects).change(id, random.chance(0.4)),
        useCertificate: async (random, id) => {
          const expect = startSequence(world, 86_400);
          const name = `role-${id}`;
          const mount = 'auth/settings-cert';
          const root = await TestCertificate.root(name, cluster.wallMs);
          const leaf = await root.issue({ commonName: 'web' });
          const other = await root.issue({ commonName: 'web2' });
          const logIn = ({ der }: TestCertificate) =>
            call('write', `${mount}/login`, { name }, { ...anonymous, clientCertificate: () => der });
          await write(`${mount}/certs/${name}`, { certificate: root.pem, allowed_common_names: 'web' });
          await expect('certificate', true, logIn(leaf));
          await expect('certificate/other', false, logIn(random.pick([other, await ca.issue({ commonName: 'web' })])));
          await write(`${mount}/crls/${name}`, { crl: await root.crl([leaf], cluster.wallMs + 2 * dayMs) });
          await expect('certificate/revoked', false, logIn(leaf));
          for (const kind of ['crls', 'certs']) await remove(`${mount}/${kind}/${name}`);
        },
      },
      check: () => Promise.all(objects.map(({ check }) => check())),
      finish: async () => {
        for (const deletes of [false, true]) for (const object of objects) await object.change(999, deletes);
        for (const [path, body] of unmodeledWrites) await write(`auth/settings-${path}`, body);
        for (const [path] of unmodeledWrites) if (/bound|bind/.test(path)) await remove(`auth/settings-${path}`);
      },
    };
  },
};
