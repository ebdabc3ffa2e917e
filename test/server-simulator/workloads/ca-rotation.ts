// Invariants: a rotating CA below a rotating root has the root's key type and issues chains that its bundle verifies,
// and a tainted CA loses its trust.
import { X509Certificate } from 'node:crypto';
import type { Response } from '../client.ts';
import { isDurable } from '../script.ts';
import type { Workload } from '../workload.ts';
import { minuteMs, type World } from '../world.ts';

type Issued = { certificate: string; issuing_ca: string; ca_chain: string[] };
type Taint = Response & { readonly ca: X509Certificate };

const mounts = ['ca-sub', 'ca-root'];
const issuance = ['ca-sub/issue/web', { common_name: 'w.a.test' }] as const;
const delegation = { mount: 'ca-sub', common_name: 'sub', max_ttl: '3h', permitted_dns_domains: 'a.test' };

export const workload: Workload = {
  setUp: async (world, choices) => {
    const { read, write, remove, fail } = world;
    for (const mount of mounts) await write(`sys/mounts/${mount}`, { type: 'pki' });
    const [key_type, caKeyType] = choices.pick([
      ['ec', 'ec'],
      ['ec', 'ec'],
      ['mldsa', 'ml-dsa-44'],
    ]);
    await write('ca-root/root/generate/internal', { common_name: 'root', key_type, ttl: '12h' });
    await write('ca-root/config/rotation', { enabled: true, ttl: '12h' });
    await write('ca-root/delegations/sub', delegation);
    await write('ca-sub/config/rotation', { enabled: true, ttl: '3h', parent: 'ca-root' });
    await write('ca-sub/roles/web', { allow_any_name: true, key_type: 'ec', max_ttl: '30m' });
    const taints: Taint[] = [];
    // A taint of the root ends the trust in all its intermediates, which hides whether their own taints work.
    const taintable = choices.pick([mounts, ['ca-sub']]);
    return {
      operations: {
        issue: async () => {
          const { data } = await write<Issued>(...issuance);
          const leaf = new X509Certificate(data.certificate);
          const ca = new X509Certificate(data.issuing_ca);
          if (!leaf.verify(ca.publicKey) || leaf.validToDate > ca.validToDate || !ca.raw.includes('a.test'))
            fail('ca-rotation/invalid-chain', leaf.serialNumber);
          if (ca.publicKey.asymmetricKeyType !== caKeyType) fail('ca-rotation/other-key-type', ca.serialNumber);
        },
        rotate: async (random) => {
          const mount = random.pick([...mounts, 'ca-sub']);
          const step = random.pick(['start', 'activate']);
          if (random.chance(0.8) || !taintable.includes(mount)) return await write(`${mount}/rotation/${step}`);
          const { data } = await read<{ issuer_id: string; certificate: string }>(`${mount}/issuer/default`);
          const taint = (grace_period: string) =>
            write(`${mount}/rotation/taint`, { issuer_ref: data.issuer_id, grace_period });
          // The shortest grace period applies, in whichever order the requests arrive.
          if (random.chance(0.4)) await taint('1h');
          taints.push({ ...(await taint('1m')), ca: new X509Certificate(data.certificate) });
          return random.chance(0.4) && (await taint('1h'));
        },
        report: async (random) => {
          const path = `${random.pick(mounts)}/trust-bundle`;
          const name = random.pick(['a', 'b']);
          const { sequence } = (await read<{ sequence: number }>(path)).data;
          await (random.chance(0.7) ? write(`${path}/report`, { name, sequence }) : remove(`${path}/report`, { name }));
        },
      },
      check: async () => {
        for (const skipMs of [0, 100 * minuteMs]) {
          if (skipMs > 0) await world.settle(skipMs);
          let problem: Parameters<World['fail']> | undefined;
          await world.eventually(async () => (problem = await findProblem(world, taints)) === undefined, minuteMs);
          if (problem !== undefined) return fail(...problem);
        }
      },
      finish: () => remove('ca-root/delegations/sub'),
    };
  },
};

async function findProblem(world: World, taints: readonly Taint[]): Promise<[string, string] | undefined> {
  const { ok, data, errors } = await world.call<Issued>('write', ...issuance);
  if (!ok) return ['ca-rotation/stops-issuing', String(errors)];
  const now = new Date(world.cluster.wallMs);
  const listValid = (pems: readonly string[], issuers?: readonly X509Certificate[]): X509Certificate[] =>
    pems
      .map((pem) => new X509Certificate(pem))
      .filter((one) => one.validFromDate <= now && now < one.validToDate)
      .filter((one) => issuers?.some(({ publicKey }) => one.verify(publicKey)) ?? true);
  const roots = listValid((await world.read<{ certificates: string[] }>('ca-sub/trust-bundle')).data.certificates);
  const chain = listValid(data.ca_chain, roots);
  if (listValid([data.certificate], chain).length === 0) return ['ca-rotation/stops-issuing', 'no valid chain'];
  for (const { ca } of taints.filter((taint) => isDurable(world, taint))) {
    const isInUse = [...roots, ...chain].some(({ publicKey }) => publicKey.equals(ca.publicKey));
    if (!isInUse && listValid([ca.toString()], roots).length === 0) continue;
    const stored = await world.call<{ revocation_time: number }>('read', `ca-root/cert/${ca.serialNumber}`);
    if (isInUse || !stored.data?.revocation_time) return ['ca-rotation/tainted-is-trusted', ca.serialNumber];
  }
  return undefined;
}
