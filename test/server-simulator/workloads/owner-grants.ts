// Invariants: a service obtains a secret only while its owner has the path and allows its place, and its leases end
// with that access. It works again once the access is back. A job logs in only for an allowed event.
// See `server/request/services/review-grant.ts`.
import type { SeededRandom } from '../../simulator/random.ts';
import type { Response } from '../client.ts';
import { Register } from '../register.ts';
import {
  allowTeam,
  enableCa,
  enableJobs,
  enableServiceMounts,
  enrollHost,
  type Host,
  removeHosts,
  requestDelivery,
  toRunsOn,
} from '../service-client.ts';
import type { Workload } from '../workload.ts';
import { expectSuccess, pickRecent, RequestFailure, requireOk, type World } from '../world.ts';

const secret = 'farm-kv/key';
const issuePath = 'farm-ca/issue/web';
const jobPlace = 'acme/farm@main';
const groups = ['farm-east', 'farm-west'];
const places = [jobPlace, ...groups];
const denySecret = `\npath "${secret}" { capabilities = ["deny"] }`;

/** The versions of the policy that the owner inherits from its parent. `undefined` stands for its deletion. */
const policies = [
  { hasSecret: true, body: allowTeam('farm-kv/*', issuePath) },
  { hasSecret: true, body: allowTeam(secret, 'farm-ca/*') },
  { hasSecret: false, body: allowTeam('farm-kv/other', issuePath) },
  { hasSecret: false, body: { policy: allowTeam('farm-kv/*', issuePath).policy + denySecret } },
  { hasSecret: false, body: undefined },
] as const;

interface Site {
  readonly world: World;
  readonly policy: Register<(typeof policies)[number]>;
  /** Whether the owner's parent has the policy. */
  readonly isAttached: Register<boolean>;
  /** The places of the owner record. */
  readonly allowed: Register<readonly string[]>;
  readonly signJob: Awaited<ReturnType<typeof enableJobs>>;
  /** Each repeats a read with the same token, so that a node uses the results that it has kept. */
  readonly reads: (() => Promise<void>)[];
  readonly hosts: ReadonlyMap<string, Host>;
}

export const workload: Workload = {
  setUp: async (world) => {
    const { write, remove } = world;
    await enableServiceMounts(world);
    await write('sys/mounts/farm-kv', { type: 'kv' });
    await write(secret, { value: 'a' });
    await enableCa(world, 'farm-ca');
    await write('farm-ca/roles/web', {
      allowed_domains: 'example.com',
      allow_subdomains: true,
      key_type: 'ec',
      ttl: '72h',
      generate_lease: true,
    });
    const { data } = await write<{ id: string }>('identity/group', { name: 'farm' });
    await write('identity/group', { name: 'farm-parent', member_group_ids: [data.id] });
    const hosts = new Map<string, Host>();
    const site: Site = {
      world,
      policy: new Register<(typeof policies)[number]>(world, policies[0]),
      isAttached: new Register(world, true),
      allowed: new Register<readonly string[]>(world, places),
      signJob: await enableJobs(world, 'farm-jobs'),
      reads: [],
      hosts,
    };
    await grantAll(site);
    const files = { 'tls.pem': { from: issuePath, common_name: 'farm.example.com', format: 'pem' } };
    const common = { owner: 'farm', env: { KEY: secret } };
    await write('sys/services/farm-job', { ...common, runs_on: toRunsOn(jobPlace, 'farm-jobs'), files });
    await write('sys/services/farm-web', { ...common, runs_on: { hosts: groups } });
    for (const group of groups) hosts.set(group, await enrollHost(world, group, group));
    return {
      operations: {
        editPolicy: (random) => setPolicy(site, random.pick(policies)),
        attach: (random) => attach(site, random.chance(0.7)),
        limitPlaces: (random) =>
          allowPlaces(
            site,
            places.filter(() => random.chance(0.7)),
          ),
        grantAll: () => grantAll(site),
        start: (random) => start(site, random.pick(places)),
        readAgain: (random) => pickRecent(random, site.reads)(),
        logInForOutsider: (random) => logInForOutsider(site, random),
      },
      check: async () => {
        await expectSuccess(world, 'owner-grant/stays-denied', async () => {
          await grantAll(site);
          for (const place of places) await start(site, place);
        });
      },
      finish: async () => {
        await checkLeases(site);
        for (const name of ['farm-job', 'farm-web']) await remove(`sys/services/${name}`);
        await removeHosts(world, groups);
      },
    };
  },
};

function setPolicy({ world, policy }: Site, version: (typeof policies)[number]): Promise<Response> {
  return policy.write(version, () =>
    world.call(version.body ? 'write' : 'delete', 'sys/policies/acl/farm', version.body),
  );
}

function attach({ world, isAttached }: Site, value: boolean): Promise<Response> {
  const body = { policies: value ? ['farm'] : [] };
  return isAttached.write(value, () => world.call('write', 'identity/group/name/farm-parent', body));
}

/** Deletes the record if there is no place. */
function allowPlaces({ world, allowed }: Site, chosen: readonly string[]): Promise<Response> {
  const body = { runs_on: chosen.map((place) => toRunsOn(place, 'farm-jobs')) };
  return allowed.write(chosen, () =>
    chosen.length === 0
      ? world.call('delete', 'sys/service-owners/farm')
      : world.call('write', 'sys/service-owners/farm', body),
  );
}

async function grantAll(site: Site): Promise<void> {
  await setPolicy(site, policies[0]);
  await attach(site, true);
  await allowPlaces(site, places);
}

/** Logs in as a job or a host, and reads the secret. */
async function start(site: Site, place: string): Promise<void> {
  const { world, hosts, signJob } = site;
  const host = hosts.get(place);
  const login = await (host?.logIn ?? signJob(place, 'service-farm-job'))();
  const token = requireOk(login, 'login').auth.client_token;
  const read = async (): Promise<void> => {
    if (host === undefined) return checkRead(site, place, await world.read(secret, {}, { token }));
    const response = await requestDelivery(world, token, { name: 'farm-web' });
    if (response.data.secrets[0]?.data === undefined) throw new RequestFailure('the secret was not delivered');
    checkRead(site, place, response);
  };
  site.reads.push(read);
  await read();
}

function checkRead({ world, policy, isAttached, allowed }: Site, place: string, read: Response): void {
  if (!policy.listPossible(read).some(({ hasSecret }) => hasSecret)) world.fail('owner-grant/path', place);
  if (!isAttached.listPossible(read).includes(true)) world.fail('owner-grant/path', `${place}, without the policy`);
  if (!allowed.listPossible(read).some((record) => record.includes(place))) world.fail('owner-grant/place', place);
}

async function logInForOutsider({ world, signJob }: Site, random: SeededRandom): Promise<void> {
  const event = random.pick(['pull_request_target', 'workflow_run', 'issue_comment']);
  requireOk(await signJob(jobPlace, 'service-farm-job')(), 'login');
  if ((await signJob(jobPlace, 'service-farm-job', event)()).ok) world.fail('owner-grant/event', event);
}

/** A lease outlasts an equal rewrite and the loss of another path, and ends with its own path. */
async function checkLeases(site: Site): Promise<void> {
  const { world, signJob } = site;
  await grantAll(site);
  const token = requireOk(await signJob(jobPlace, 'service-farm-job')(), 'login').auth.client_token;
  const { lease_id } = await world.write(
    'farm-ca/issue/service-farm-job',
    { common_name: 'farm.example.com' },
    { token },
  );
  const hasEnded = async (): Promise<boolean> =>
    (await world.call('write', 'sys/leases/lookup', { lease_id })).status === 400;
  await setPolicy(site, policies[2]);
  for (let count = 0; count < 3; count++) await world.settle();
  if (await hasEnded()) world.fail('owner-grant/lease-ends-early');
  await attach(site, false);
  if (!(await world.eventually(hasEnded))) world.fail('owner-grant/lease-stays');
}
