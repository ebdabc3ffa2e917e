import { X509Certificate } from 'node:crypto';
import { withProofFile } from '@lockstep/server/features/cluster/seals/break-glass';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client, createCsr, setUpFleet } from '../containment/fleet.fixture.ts';
import { createTeam, decide, type Team } from './team.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const snapshotPath = 'sys/storage/raft/snapshot';
const otpRequest = ['ssh/creds/web', { ip: '127.0.0.1' }] as const;
const csr = createCsr('a.example');
const parseClaims = (jwt: string) => JSON.parse(Buffer.from(jwt.split('.')[1] ?? '', 'base64url').toString());

beforeAll(async () => {
  await setUpFleet(root);
  await root.ask('sys/mounts/ssh', { type: 'ssh' });
  await root.ask('ssh/roles/web', { key_type: 'otp', default_user: 'app', cidr_list: '127.0.0.0/8' });
  await root.ask('identity/oidc/key/web', { algorithm: 'ES256', allowed_client_ids: '*' });
  await root.ask('identity/oidc/role/web', { key: 'web', template: '{"groups": {{identity.entity.groups.names}}}' });
});
afterAll(() => node.close());

test('no credential is issued or renewed for longer than the access grant, and no claim names its group', async () => {
  const { name, mia, grant } = await createTeam(root, '*');
  await grant();
  const untilExpiry = (pem: string): number => (new X509Certificate(pem).validToDate.getTime() - Date.now()) / 1_000;
  const periodic = await mia.obtain('auth/token/create-orphan', { period: '24h' });
  const login = await mia.obtain('auth/approle/login', await mia.issueSecretId('jobs'));
  const claims = parseClaims(await mia.ask('identity/oidc/token/web', undefined, 'data.token'));
  const notAfter = new Date(Date.now() + 1_800_000).toISOString();
  const publicKey = await root.ask('ssh/config/ca', { key_type: 'ed25519' }, 'data.public_key');
  await root.ask('ssh/roles/signed', {
    key_type: 'ca',
    allow_user_certificates: true,
    default_user: 'operator',
    allowed_users: '*',
  });
  const signedKey = await mia.ask('ssh/sign/signed', { public_key: publicKey }, 'data.signed_key');
  const sshBytes = Buffer.from(signedKey.split(' ')[1] ?? '', 'base64');
  const seconds = {
    periodic: await periodic.lookUp('ttl'),
    login: await login.lookUp('ttl'),
    renewal: await root.ask('auth/token/renew', { token: periodic.token }, 'auth.lease_duration'),
    batch: await mia.ask('auth/token/create', { type: 'batch' }, 'auth.lease_duration'),
    lease: await mia.ask(...otpRequest, 'lease_duration'),
    secretId: await mia.ask('auth/approle/role/jobs/secret-id', {}, 'data.secret_id_ttl'),
    leaf: untilExpiry(await login.ask('pki/sign/web', { csr, not_after: notAfter }, 'data.certificate')),
    ca: untilExpiry(await mia.ask('pki/root/sign-intermediate', { csr, common_name: 'CA' }, 'data.certificate')),
    svid: untilExpiry(await mia.mintX509('orders')),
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
  const succeeds =
    (client: Client, ...request: Parameters<Client['send']>) =>
    async () =>
      (await client.send(...request)).status === 200;
  const works = (client: Client) => () => client.works();
  const anonymous = mia.with({ token: '' });
  const secretId = await mia.issueSecretId('jobs');
  const login = await mia.obtain('auth/approle/login', secretId);
  const leaf = await mia.ask<{ certificate: string; serial_number: string }>('pki/sign/web', { csr });
  const wrapping = await mia
    .with({ headers: { 'X-Vault-Wrap-TTL': '24h' } })
    .ask(`secret/data/${name}`, undefined, 'wrap_info.token');
  const identityToken = await mia.ask('identity/oidc/token/web', undefined, 'data.token');
  const refused = {
    membership: canRead,
    child: works(await mia.obtain('auth/token/create')),
    orphan: works(await mia.obtain('auth/token/create-orphan')),
    batch: works(await mia.obtain('auth/token/create-orphan', { type: 'batch' })),
    login: works(login),
    secretId: succeeds(anonymous, 'auth/approle/login', secretId),
    secondSecretId: succeeds(anonymous, 'auth/approle/login', await login.issueSecretId('jobs')),
    certificate: succeeds(anonymous.with({ cert: leaf.certificate }), 'auth/cert/login', {}),
    x509Svid: succeeds(anonymous.with({ cert: await mia.mintX509('orders') }), 'auth/spiffe/login', {}),
    jwtSvid: succeeds(anonymous, 'auth/spiffe/login', { jwt: await mia.mintJwt('orders') }),
    wrapping: succeeds(root, 'sys/wrapping/lookup', { token: wrapping }),
    identityToken: async () =>
      JSON.parse((await root.send('identity/oidc/introspect', { token: identityToken })).text).active,
  };
  const revoked = {
    lease: succeeds(root, 'sys/leases/lookup', { lease_id: await mia.ask(...otpRequest, 'lease_id') }),
    secretId: succeeds(root, 'auth/approle/role/jobs/secret-id/lookup', { secret_id: secretId.secret_id }),
    certificate: async () =>
      JSON.parse((await root.send(`pki/cert/${leaf.serial_number}`)).text).data?.revocation_time === 0,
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
    const earlier = (await root.send(snapshotPath)).bytes;
    const id = await team.grant();
    const [refused, revoked] = await obtainCredentials(team);
    for (const probes of [refused, revoked]) expect(await listWorking(probes)).toEqual(Object.keys(probes));
    const active = (await root.send(snapshotPath)).bytes;
    if (cause === 'expiry and rewind') {
      node.advance(7_200_000);
      expect(await listWorking(refused)).toEqual([]);
      node.clockErrorMs = -7_200_000;
      await withProofFile(node.config.dataDirectory, (key) => root.ask('sys/time/rewind', { key }));
    } else await decide(team.lee, id, 'end');
    if (cause.startsWith('restore')) {
      await root.ask(snapshotPath, cause.includes('active') ? active : earlier);
      await expect(decide(team.lee, pending, 'approve')).rejects.toThrow('restored');
      // A restore pauses the revocation of all leases.
      await root.ask('sys/leases/resume', {});
    }
    expect(await listWorking(refused)).toEqual([]);
    await expect.poll(() => listWorking(revoked)).toEqual([]);
    await team.grant();
    expect(await listWorking(refused)).toEqual(['membership']);
  },
);
