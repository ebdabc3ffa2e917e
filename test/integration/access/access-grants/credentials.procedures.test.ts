import { X509Certificate } from 'node:crypto';
import { withProofFile } from '@lockstep/server/features/cluster/seals/break-glass';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import {
  createCsr,
  hasValidToken,
  issueSecretId,
  lookUpSelf,
  mintJwt,
  mintX509,
  privateKeyPem,
  setUpFleet,
} from '../../../support/fleet.fixture.ts';
import type { JsonFields, TestClient } from '../../../support/test-client.ts';
import { createTeam, decide, type Team } from './team.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = node.client;
const snapshotPath = 'sys/storage/raft/snapshot';
const otpRequest = ['ssh/creds/web', { ip: '127.0.0.1' }] as const;
const csr = createCsr('a.example');
const parseClaims = (jwt: string) => JSON.parse(Buffer.from(jwt.split('.')[1] ?? '', 'base64url').toString());

beforeAll(async () => {
  await setUpFleet(root);
  await root.write('sys/mounts/ssh', { type: 'ssh' });
  await root.write('ssh/roles/web', { key_type: 'otp', default_user: 'app', cidr_list: '127.0.0.0/8' });
  await root.write('identity/oidc/key/web', { algorithm: 'ES256', allowed_client_ids: '*' });
  await root.write('identity/oidc/role/web', { key: 'web', template: '{"groups": {{identity.entity.groups.names}}}' });
});
afterAll(() => node.close());

test('no credential is issued or renewed for longer than the access grant, and no claim names its group', async () => {
  const { name, mia, grant } = await createTeam(root, '*');
  await grant();
  const untilExpiry = (pem: string): number => (new X509Certificate(pem).validToDate.getTime() - Date.now()) / 1_000;
  const periodic = await mia.obtainToken('auth/token/create-orphan', { period: '24h' });
  const login = await mia.obtainToken('auth/approle/login', await issueSecretId(mia, 'jobs'));
  const claims = parseClaims(await mia.read<string>('identity/oidc/token/web', 'data.token'));
  const notAfter = new Date(Date.now() + 1_800_000).toISOString();
  const publicKey = await root.write('ssh/config/ca', { key_type: 'ed25519' }, 'data.public_key');
  await root.write('ssh/roles/signed', {
    key_type: 'ca',
    allow_user_certificates: true,
    default_user: 'operator',
    allowed_users: '*',
  });
  const signedKey = await mia.write('ssh/sign/signed', { public_key: publicKey }, 'data.signed_key');
  const sshBytes = Buffer.from(signedKey.split(' ')[1] ?? '', 'base64');
  const seconds = {
    periodic: await lookUpSelf(periodic, 'ttl'),
    login: await lookUpSelf(login, 'ttl'),
    renewal: await root.write('auth/token/renew', { token: periodic.token }, 'auth.lease_duration'),
    batch: await mia.write('auth/token/create', { type: 'batch' }, 'auth.lease_duration'),
    lease: await mia.write(...otpRequest, 'lease_duration'),
    secretId: await mia.write('auth/approle/role/jobs/secret-id', {}, 'data.secret_id_ttl'),
    leaf: untilExpiry(await login.write('pki/sign/web', { csr, not_after: notAfter }, 'data.certificate')),
    ca: untilExpiry(await mia.write('pki/root/sign-intermediate', { csr, common_name: 'CA' }, 'data.certificate')),
    svid: untilExpiry(await mintX509(mia, 'orders')),
    identityToken: claims.exp - claims.iat,
    // The principals are followed by `valid after` and `valid before` (PROTOCOL.certkeys).
    ssh: Number(sshBytes.readBigUInt64BE(sshBytes.indexOf('operator') + 16)) - Date.now() / 1_000,
  };
  expect(Object.entries(seconds).filter(([, ttl]) => !(Number(ttl) > 0 && Number(ttl) <= 300))).toEqual([]);
  expect(claims.groups).toEqual([`${name}-mia`]);
});

type Probes = { readonly [kind: string]: () => Promise<boolean> };

/** The cluster refuses the first set at once. It revokes the second set in the background. */
async function obtainCredentials({ name, mia, canRead }: Team): Promise<readonly [Probes, Probes]> {
  const succeeds = (client: TestClient, path: string, body: JsonFields) => async () =>
    (await client.status('POST', path, { body })) === 200;
  const works = (client: TestClient) => () => hasValidToken(client);
  const anonymous = mia.with({ token: '' });
  const secretId = await issueSecretId(mia, 'jobs');
  const login = await mia.obtainToken('auth/approle/login', secretId);
  const leaf = await mia.write<{ certificate: string; serial_number: string }>('pki/sign/web', { csr });
  const wrapping = await mia
    .with({ headers: { 'X-Vault-Wrap-TTL': '24h' } })
    .read<string>(`secret/data/${name}`, 'wrap_info.token');
  const identityToken = await mia.read<string>('identity/oidc/token/web', 'data.token');
  const refused = {
    membership: canRead,
    child: works(await mia.createToken()),
    orphan: works(await mia.obtainToken('auth/token/create-orphan')),
    batch: works(await mia.obtainToken('auth/token/create-orphan', { type: 'batch' })),
    login: works(login),
    secretId: succeeds(anonymous, 'auth/approle/login', secretId),
    secondSecretId: succeeds(anonymous, 'auth/approle/login', await issueSecretId(login, 'jobs')),
    certificate: succeeds(anonymous.with({ cert: leaf.certificate, key: privateKeyPem }), 'auth/cert/login', {}),
    x509Svid: succeeds(
      anonymous.with({ cert: await mintX509(mia, 'orders'), key: privateKeyPem }),
      'auth/spiffe/login',
      {},
    ),
    jwtSvid: succeeds(anonymous, 'auth/spiffe/login', { jwt: await mintJwt(mia, 'orders') }),
    wrapping: succeeds(root, 'sys/wrapping/lookup', { token: wrapping }),
    identityToken: async () =>
      JSON.parse((await root.call('POST', 'identity/oidc/introspect', { body: { token: identityToken } })).text).active,
  };
  const revoked = {
    lease: succeeds(root, 'sys/leases/lookup', { lease_id: await mia.write(...otpRequest, 'lease_id') }),
    secretId: succeeds(root, 'auth/approle/role/jobs/secret-id/lookup', { secret_id: secretId.secret_id }),
    certificate: async () =>
      JSON.parse((await root.call('GET', `pki/cert/${leaf.serial_number}`)).text).data?.revocation_time === 0,
  };
  return [refused, revoked];
}

async function listWorking(probes: Probes): Promise<readonly string[]> {
  return (await Promise.all(Object.entries(probes).map(async ([kind, works]) => ((await works()) ? kind : [])))).flat();
}

test.each(['end', 'restore of an active grant', 'restore of an earlier state', 'expiry and rewind'])(
  'each listed kind of credential fails after the %s',
  async (cause) => {
    const team = await createTeam(root, '*');
    const pending = await team.request();
    const earlier = (await root.call('GET', snapshotPath)).bytes;
    const id = await team.grant();
    const [refused, revoked] = await obtainCredentials(team);
    for (const probes of [refused, revoked]) expect(await listWorking(probes)).toEqual(Object.keys(probes));
    const active = (await root.call('GET', snapshotPath)).bytes;
    if (cause === 'expiry and rewind') {
      node.advance(7_200_000);
      expect(await listWorking(refused)).toEqual([]);
      node.clockErrorMs = -7_200_000;
      await withProofFile(node.config.dataDirectory, (key) => root.write('sys/time/rewind', { key }));
    } else await decide(team.lee, id, 'end');
    if (cause.startsWith('restore')) {
      await root.write(snapshotPath, cause.includes('active') ? active : earlier);
      await expect(decide(team.lee, pending, 'approve')).rejects.toThrow('restored');
    }
    expect(await listWorking(refused)).toEqual([]);
    await expect.poll(() => listWorking(revoked)).toEqual([]);
    await team.grant();
    expect(await listWorking(refused)).toEqual(['membership']);
  },
);
