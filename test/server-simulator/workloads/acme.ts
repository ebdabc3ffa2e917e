// Invariants (RFC 8555): only a validated order gets a certificate, and a nonce or an external account binding works
// once.
import { hash } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { exportJwk, generateAccountKey, signJws } from '@lockstep/engine-pki/acme/acme-client.fixture';
import type { SeededRandom } from '../../simulator/random.ts';
import { getHeader, type Response } from '../client.ts';
import { sleep } from '../platform/virtual-time.ts';
import { isDurable } from '../script.ts';
import type { Workload } from '../workload.ts';
import { anonymous, dayMs, requireOk, type World } from '../world.ts';

const origin = 'https://127.0.0.1/v1/';
const encodeDer = (pem: string): string => Buffer.from(pem.split('-----')[2] ?? '', 'base64').toString('base64url');

export const workload: Workload = {
  setUp: async (world) => {
    const { write } = world;
    const records: string[][] = [];
    Resolver.prototype.resolveTxt = async () => records;
    await write('sys/mounts/acme', { type: 'pki' });
    await write('acme/root/generate/internal', { common_name: 'acme', key_type: 'ec', ttl: '700h' });
    await write('acme/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    await write('acme/config/cluster', { path: `${origin}acme` });
    await write('acme/config/acme', { enabled: true, eab_policy: 'new-account-required' });
    const createCsr = async (common_name: string): Promise<string> =>
      encodeDer(
        (await write<{ csr: string }>('acme/intermediate/generate/exported', { common_name, key_type: 'ec' })).data.csr,
      );
    const csrs = [await createCsr('a.test'), await createCsr('b.test')];
    return {
      eachRound: { useAccount: (random) => useAccount(world, random, records, csrs) },
      operations: { tidy: () => write('acme/tidy', { tidy_acme: true, acme_account_safety_buffer: 3_600 }) },
      finish: async () => {
        // Tidy keeps an account until its orders have expired.
        await world.settle(3 * dayMs);
        await write('acme/tidy', { tidy_acme: true, acme_account_safety_buffer: 1 });
        await world.settle();
      },
    };
  },
};

async function useAccount(world: World, random: SeededRandom, records: string[][], csrs: string[]): Promise<void> {
  const directory = `acme/${random.pick(['', 'issuer/default/'])}${random.pick(['', 'roles/web/'])}acme`;
  const root = origin + directory;
  const sentMs = performance.now();
  const key = generateAccountKey();
  const next = generateAccountKey();
  const post = async (url: string, payload: object | '', signer = key, header: object = { kid }) => {
    const nonce = getHeader(await world.read(`${directory}/new-nonce`, {}, anonymous), 'Replay-Nonce');
    const body = signJws({ alg: 'ES256', nonce, url, ...header }, payload, signer);
    const repeat = () => world.call('write', url.slice(origin.length), body, anonymous);
    return { ...(await repeat()), repeat };
  };
  const refuse = (what: string, response: Response): void => {
    if (response.ok && isDurable(world, { ...response, sentMs })) world.fail(`acme-accepts/${what}`);
  };
  const parse = (response: Response) => JSON.parse(requireOk(response).body.toString());
  const createBinding = async () => (await world.write<{ id: string; key: string }>(`${directory}/new-eab`)).data;
  const [valid, deleted] = await Promise.all([createBinding(), createBinding()]);
  const register = (signer: typeof key, binding: typeof valid, isBound = true) => {
    const url = `${root}/new-account`;
    const jwk = exportJwk(signer);
    const secret = Buffer.from(binding.key, 'base64url');
    const externalAccountBinding = signJws({ alg: 'HS256', kid: binding.id, url }, jwk, secret);
    return post(url, isBound ? { externalAccountBinding } : {}, signer, { jwk });
  };
  await world.remove(`acme/eab/${deleted.id}`);
  refuse('binding', await register(key, deleted));
  const kid: string = getHeader(requireOk(await register(key, valid)), 'Location');
  refuse('binding', await register(next, valid, random.chance(0.7)));
  if (random.chance(0.1)) return;
  const created = await post(`${root}/new-order`, { identifiers: [{ type: 'dns', value: 'a.test' }] });
  const { authorizations, finalize } = parse(created);
  refuse('nonce', await created.repeat());
  const { url, token } = parse(await post(authorizations[0], '')).challenges.find(
    (one: { type: string }) => one.type === 'dns-01',
  );
  const isOwner = random.chance(0.7);
  const thumbprint = hash('sha256', JSON.stringify(exportJwk(key)), 'base64url');
  records.push([hash('sha256', `${token}.${isOwner ? thumbprint : ''}`, 'base64url')]);
  await post(url, {});
  await sleep(1_500);
  refuse('unvalidated-name', await post(finalize, { csr: csrs[isOwner ? 1 : 0] }));
  const certificate = encodeDer(
    String((await post(parse(await post(finalize, { csr: csrs[0] })).certificate, '')).body),
  );
  refuse('revocation', await post(`${root}/revoke-cert`, { certificate }, next, { jwk: exportJwk(next) }));
  requireOk(await post(`${root}/revoke-cert`, { certificate }));
  const header = { alg: 'ES256', url: `${root}/key-change`, jwk: exportJwk(next) };
  requireOk(await post(header.url, signJws(header, { account: kid, oldKey: exportJwk(key) }, next)));
  refuse('old-key', await post(kid, ''));
  for (const target of [`${kid}/orders`, getHeader(created, 'Location')]) requireOk(await post(target, '', next));
  requireOk(await post(kid, { status: 'deactivated' }, next));
  refuse('deactivated-account', await post(`${kid}/orders`, '', next));
}
