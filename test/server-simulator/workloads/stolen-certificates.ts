// Invariants: no certificate of a contained principal logs in, nor one below a CA that it signed. A stored one is revoked,
// and the status lists the others. An offboarding spares them. See docs/design/containment.md.
import { X509Certificate } from 'node:crypto';
import type { SeededRandom } from '../../simulator/random.ts';
import type { Interval } from '../client.ts';
import { isDurable } from '../script.ts';
import { enableCa, type Login } from '../service-client.ts';
import { checkListed, releaseAll, Suspect } from '../suspect.ts';
import type { Workload } from '../workload.ts';
import { allow, anonymous, expectSuccess, minuteMs, requireOk, type World } from '../world.ts';
import { sleep } from '../platform/virtual-time.ts';

type Issued = { readonly certificate: string };

interface Theft extends Interval {
  readonly kind: 'web' | 'unstored' | 'ca';
  readonly certificate: X509Certificate;
  readonly logIn: Login;
  readonly suspect: Suspect;
  readonly isSpared: boolean;
  /** The wall time of the issuance. */
  readonly wallMs: number;
}

const crlSettings = [
  { disable: true },
  { disable: false, max_crl_entries: 1 },
  { disable: false, max_crl_entries: 999 },
];

export const workload: Workload = {
  setUp: async (world) => {
    const { read, write, remove } = world;
    for (const mount of ['stolen-ca', 'stolen-sub']) await enableCa(world, mount);
    await write('stolen-ca/roles/unstored', { allow_any_name: true, key_type: 'ec', max_ttl: '72h', no_store: true });
    await write('sys/auth/stolen', { type: 'cert' });
    await write('auth/stolen/certs/any', { certificate: (await read<Issued>('stolen-ca/cert/ca')).data.certificate });
    await write('sys/policies/acl/stolen', allow('stolen-ca/*'));
    const thefts: Theft[] = [];
    return {
      operations: {
        steal: async (random, id) => thefts.length < 12 && thefts.push(await steal(world, random, `stolen-${id}`)),
        configureCrl: (random) =>
          write('stolen-ca/config/crl', { ...random.pick(crlSettings), auto_rebuild: random.chance(0.5) }),
      },
      check: async () => {
        for (const theft of thefts) await checkTheft(world, theft);
      },
      finish: async () => {
        await releaseAll(world);
        for (const path of ['auth/stolen', 'mounts/stolen-ca', 'mounts/stolen-sub', 'policies/acl/stolen'])
          await remove(`sys/${path}`);
      },
    };
  },
};

async function steal(world: World, random: SeededRandom, name: string): Promise<Theft> {
  const { auth, sentMs } = await world.write('auth/token/create', { policies: ['stolen'], display_name: name });
  const [kind, token] = [random.pick(['web', 'unstored', 'ca'] as const), auth.client_token];
  const [leaf, ca] = await obtainChain(world, kind, name, token);
  const { wallMs } = world.cluster;
  const options = { ...anonymous, clientCertificate: () => leaf.raw, clientIntermediates: () => (ca ? [ca.raw] : []) };
  const logIn: Login = () => world.call('write', 'auth/stolen/login', {}, options);
  const session = { token: requireOk(await logIn()).auth.client_token };
  const [suspect, isSpared, certificate] = [new Suspect(world), random.chance(0.25), ca ?? leaf];
  for (const use of isSpared ? [] : [logIn, () => world.call('read', 'auth/token/lookup-self', {}, session)])
    world.credentials.push({ kind: `${kind} certificate`, sources: [name], use });
  if (isSpared) await sleep(1_100);
  await suspect.contain('certificate-containment', name, { principal: token, since: isSpared ? '0s' : '' });
  return { kind, certificate, logIn, suspect, isSpared, wallMs, sentMs, receivedMs: performance.now() };
}

/** The root token issues the certificate below a CA, so only the CA derives from `token`. */
async function obtainChain(
  { write }: World,
  kind: Theft['kind'],
  name: string,
  token: string,
): Promise<readonly [leaf: X509Certificate, ca?: X509Certificate]> {
  const issue = async (path: string, data: object, options = {}): Promise<X509Certificate> =>
    new X509Certificate((await write<Issued>(path, data, options)).data.certificate);
  const subject = { common_name: `${name}.example.com` };
  if (kind !== 'ca') return [await issue(`stolen-ca/issue/${kind}`, subject, { token })];
  const key = { common_name: name, key_type: 'ec' };
  const { csr } = (await write<{ csr: string }>('stolen-sub/intermediate/generate/internal', key)).data;
  const ca = await issue('stolen-ca/root/sign-intermediate', { csr, ttl: '73h' }, { token });
  const { data } = await write<{ imported_issuers: string[] }>('stolen-sub/issuers/import/cert', {
    pem_bundle: String(ca),
  });
  return [await issue(`stolen-sub/issuer/${data.imported_issuers[0]}/issue/web`, subject), ca];
}

async function checkTheft(world: World, theft: Theft): Promise<void> {
  const { kind, certificate, suspect, sentMs } = theft;
  const status = await suspect.checkStatus();
  const isCurrent =
    world.rewindsMs.every((ms) => ms < sentMs) &&
    world.cluster.wallMs + 120 * minuteMs < certificate.validToDate.getTime();
  if (status === undefined || !isCurrent) return;
  // A certificate is backdated by 30 s and rounded down, and the next leader's clock can be behind.
  if (
    theft.isSpared &&
    Date.parse(status.containment.spared_until ?? '') < certificate.validFromDate.getTime() + 31_000
  )
    return;
  if (theft.isSpared)
    return await expectSuccess(world, 'containment/refuses-spared', async () => requireOk(await theft.logIn()));
  if (kind === 'unstored')
    return checkListed(world, status, 'valid_elsewhere', { path: 'stolen-ca/issue/unstored', wallMs: theft.wallMs });
  // A rollback may have lost the record.
  const { ok, data } = await world.call<{ revocation_time: number }>(
    'read',
    `stolen-ca/cert/${certificate.serialNumber}`,
  );
  if (ok ? data.revocation_time === 0 : isDurable(world, theft)) world.fail('containment-revoke/certificate', kind);
}
