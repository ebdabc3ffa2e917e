// Invariants: a service logs in only from its place, and obtains its needs and nothing else. A move, a deletion and a
// host's removal revoke its credentials, and leave no derived object. Only the server writes derived objects, and a
// member cannot take a service out of its owner's record. See `server/features/workloads/services/feature.ts`.
import { randomUUID, X509Certificate } from 'node:crypto';
import type { SeededRandom } from '../../simulator/random.ts';
import { createLogin } from '../approle.ts';
import type { Interval, Response } from '../client.ts';
import { checkImpliedLogin } from '../delivery-checks.ts';
import { restoreAfter, rewindTime } from '../faults/rollbacks.ts';
import { Register } from '../register.ts';
import {
  allowTeam,
  enableCa,
  enableJobs,
  enableServiceMounts,
  enrollHost,
  type Host,
  type Login,
  mintSvid,
  removeHosts,
  requestDelivery,
  toRunsOn,
} from '../service-client.ts';
import type { Operations, Workload } from '../workload.ts';
import { dayMs, expectSuccess, pickRecent, RequestFailure, requireOk, type World } from '../world.ts';
import { checkRetirementsExpire } from './retention.ts';

interface Definition {
  readonly place: string;
  readonly secret: string;
  readonly form: (secret: string) => object;
}

interface Service {
  readonly name: string;
  readonly definition: Register<Definition | undefined>;
  /** The last acknowledged place. It only guides the choice of arguments. */
  place: string;
}

interface Site {
  readonly world: World;
  readonly services: readonly Service[];
  readonly hosts: (Host & Interval)[];
  /** The names of the hosts whose removal was requested. */
  readonly removed: string[];
  readonly tokens: { readonly service: Service; readonly token: string }[];
  /** Each repeats a delivery with the same token. */
  readonly polls: (() => Promise<Response>)[];
  /** The places that the owner record allows. */
  readonly allowed: Register<readonly string[]>;
  readonly signJob: (place: string, role: string) => Login;
  readonly logInMember: () => Promise<Response['auth']>;
}

const groups = ['shop-web', 'shop-batch'];
const places = [...groups, 'acme/shop@main', 'acme/shop@next'];
/** The places that a definition can have. */
const placements = [...places, groups.join('+')];
const covers = (placement: string | undefined, place: string): boolean =>
  placement?.split('+').includes(place) === true;
const secrets = ['shop-kv/a', 'shop-kv/b'];
/** The ways in which a definition lets its service read a secret. */
const forms: readonly Definition['form'][] = [
  (secret) => ({ env: { API: secret } }),
  (secret) => ({ env_from: [secret], require: ['value'] }),
  (secret) => ({ env: { URL: { from: secret, template: '{{value}}' } } }),
  (secret) => ({ allow: { [secret]: ['read'] } }),
];
const recordPath = 'sys/service-owners/shop';
const toRecord = (allowed: readonly string[]) => ({ runs_on: allowed.map((one) => toRunsOn(one, 'shop-jobs')) });

export const workload: Workload = {
  setUp: async (world, choices) => {
    const { write, remove } = world;
    await enableServiceMounts(world);
    await write('sys/mounts/shop-kv', { type: 'kv' });
    for (const path of secrets) await write(path, { value: path });
    await enableCa(world, 'shop-ca');
    const signJob = await enableJobs(world, 'shop-jobs');
    const logInMember = await createLogin(world, 'merchant', 'none');
    const { entity_id } = await logInMember();
    await write('sys/policies/acl/shop', allowTeam('sys/services/shop-*', 'shop-kv/*', 'shop-ca/issue/web'));
    await write('identity/group/name/shop', { policies: ['shop'], member_entity_ids: [entity_id] });
    await write(recordPath, toRecord(places));
    const services = ['shop-cart', 'shop-mail'].map(
      (name): Service => ({ name, place: '', definition: new Register<Definition | undefined>(world, undefined) }),
    );
    const allowed = new Register<readonly string[]>(world, places);
    const site: Site = {
      world,
      services,
      allowed,
      signJob,
      logInMember,
      hosts: [],
      removed: [],
      tokens: [],
      polls: [],
    };
    for (const service of services)
      await declare(site, service, { place: 'shop-web', secret: 'shop-kv/a', form: choices.pick(forms) });
    await addHost(site, 'shop-web', 'shop-first');
    return {
      operations: { ...manageServices(site), ...runServices(site) },
      eachRound: { deliver: (random) => deliverInPlace(site, random) },
      betweenRounds: { restoreRetirements: (random, id) => restoreRetirements(site, random, id) },
      check: async () => {
        // A service works only in the places of its owner's record.
        await expectSuccess(world, 'service-stops', () =>
          allowed.write(places, () => world.call('write', recordPath, toRecord(places))),
        );
        for (const service of services) await checkDelivery(site, service);
      },
      finish: async () => {
        await checkOwnerRules(site);
        await checkTokenLimits(site);
        await checkImpliedLogin(world);
        await remove(recordPath);
        await checkConcurrentCreation(world);
        if (world.cluster.machines.length === 1 && choices.chance(0.5)) await checkExpiry(world);
        await Promise.all(services.map(({ name }) => remove(`sys/services/${name}`)));
        await removeHosts(world, groups);
        await checkNothingRemains(world);
      },
    };
  },
};

function manageServices(site: Site): Operations {
  const { world, services, hosts, removed, allowed } = site;
  const { call, read, write } = world;
  return {
    declare: (random) => {
      const service = random.pick(services);
      const place = random.pick([service.place, ...groups, ...placements]);
      return declare(site, service, { place, secret: random.pick(secrets), form: random.pick(forms) });
    },
    delete: async (random) => {
      const service = random.pick(services);
      await deleteService(world, service);
      if (random.chance(0.7))
        await declare(site, service, { place: service.place, secret: random.pick(secrets), form: random.pick(forms) });
    },
    limitPlaces: (random) => {
      if (random.chance(0.1)) return allowed.write([], () => call('delete', recordPath));
      const chosen = random.chance(0.4) ? places : places.toSpliced(random.below(places.length), 1);
      return allowed.write(chosen, () => call('write', recordPath, toRecord(chosen)));
    },
    diagnose: (random) => read(`sys/services/${random.pick(services).name}/${random.pick(['check', 'status'])}`),
    enroll: (random, id) => {
      const group = random.pick(groups);
      const name = random.pick([`shop-${id}`, ...removed.slice(-1)]);
      return random.chance(0.2) ? write(`sys/hosts/groups/${group}/invite`, { name }) : addHost(site, group, name);
    },
    removeHost: (random) => removeHost(site, pickRecent(random, hosts)),
  };
}

async function deleteService({ call, read, revoke, rollbacks }: World, service: Service): Promise<void> {
  const path = `sys/services/${service.name}`;
  await revoke(service.name, { kind: 'service-deletion', survivesRestore: true }, async () => {
    // Deleting a service that a rollback has lost succeeds, but revokes nothing.
    const found = await read(path);
    const response = await service.definition.write(undefined, () => call('delete', path));
    if (rollbacks.some(({ endMs }) => endMs >= found.sentMs)) throw new RequestFailure('a rollback ran');
    return response;
  });
}

function removeHost({ world: { revoke, write }, removed }: Site, { name, group, entityId }: Host): Promise<Response> {
  removed.push(name);
  return revoke(entityId, { kind: 'host-removal', survivesRestore: true }, async () => {
    const response = await write<{ entity_id: string }>(`sys/hosts/groups/${group}/remove`, { name });
    if (response.data.entity_id !== entityId) throw new RequestFailure('another host had the name');
    return response;
  });
}

/**
 * Between a save and its restore, a host is removed, one service is deleted and the other moves. Each may then return.
 */
async function restoreRetirements(site: Site, random: SeededRandom, id: number): Promise<void> {
  const { world, services, allowed } = site;
  const origin = random.pick(['shop-web', 'acme/shop@main']);
  const move = (service: Service, place: string) =>
    declare(site, service, { place, secret: 'shop-kv/a', form: random.pick(forms) });
  await allowed.write(places, () => world.call('write', recordPath, toRecord(places)));
  for (const service of services) {
    await move(service, origin);
    for (const isX509 of [true, false]) await logInService(site, service, origin, isX509);
  }
  const host = await addHost(site, 'shop-batch', `shop-${id}`);
  await restoreAfter(world, random, async () => {
    await removeHost(site, host);
    if (random.chance(0.5)) await addHost(site, host.group, host.name);
    for (const [at, service] of services.entries()) {
      await (at === 0 ? deleteService(world, service) : move(service, 'shop-batch'));
      if (random.chance(0.5)) await move(service, origin);
    }
  });
  // Only the retirements refuse the SVIDs now. They must outlast a clock that is ahead by more than an SVID's lifetime.
  if (groups.includes(origin) && random.chance(0.6)) await world.settle().then(() => rewindTime(world, 0.1 * dayMs));
}

function runServices(site: Site): Operations {
  const { world, services, tokens } = site;
  const start = async (random: SeededRandom, service: Service, place: string): Promise<void> => {
    const token = await logInService(site, service, place, random.chance(0.5));
    await readSecret(world, service, token, random.pick(secrets));
  };
  return {
    start: (random) => {
      const service = random.pick(services);
      return start(random, service, random.pick(service.place.split('+')));
    },
    startAnywhere: (random) => start(random, random.pick(services), random.pick(places)),
    deliver: (random) => deliver(site, random.pick(services), random.pick(groups), random.chance(0.5)),
    poll: (random) => pickRecent(random, site.polls)(),
    use: async (random) => {
      const { service, token } = pickRecent(random, tokens);
      if (random.chance(0.5)) return await readSecret(world, service, token, random.pick(secrets));
      const role = random.pick(['web', ...[service, ...services].map(({ name }) => `service-${name}`)]);
      const [common_name, alt_names] = [0, 1].map(
        () => `${random.pick([service.name, service.name, `a.${service.name}`, 'bank'])}.example.com`,
      );
      const body = { common_name, alt_names, ttl: random.pick(['1h', '9000h']) };
      checkCertificate(world, service, await world.write(`shop-ca/issue/${role}`, body, { token }));
    },
  };
}

function checkCertificate({ fail }: World, { name }: Service, { data }: Response<{ certificate: string }>): void {
  const { subjectAltName, validFrom, validTo } = new X509Certificate(data.certificate);
  if (Date.parse(validTo) - Date.parse(validFrom) > 4 * dayMs) fail('service-exceeds/lifetime', validTo);
  if (subjectAltName !== `DNS:${name}.example.com`) fail('service-exceeds/names', `${name}: ${subjectAltName}`);
}

async function declare({ world, allowed, logInMember }: Site, service: Service, definition: Definition): Promise<void> {
  const { name } = service;
  const { place, secret, form } = definition;
  const { client_token: token } = await logInMember();
  const files = { 'tls.pem': { from: 'shop-ca/issue/web', common_name: `${name}.example.com`, format: 'pem' } };
  const body = { owner: 'shop', runs_on: toRunsOn(place, 'shop-jobs'), ...form(secret), files };
  const response = await world.revoke(
    nameMove(world, name, place),
    { kind: 'service-move', survivesRestore: true },
    () => service.definition.write(definition, () => world.call('write', `sys/services/${name}`, body, { token })),
  );
  service.place = place;
  if (!allowed.listPossible(response).some((record) => place.split('+').every((one) => record.includes(one))))
    world.fail('service-exceeds/owner-record', place);
}

/**
 * Returns the source that a move revokes. A rollback can move a service without a revocation, so it changes the source.
 */
function nameMove({ rollbacks }: World, service: string, place: string): string {
  return `${service} to ${place} ${rollbacks.map(({ endMs }) => endMs).join()}`;
}

async function addHost({ world, hosts }: Site, group: string, name: string): Promise<Host> {
  const sentMs = performance.now();
  const host = await enrollHost(world, group, name);
  world.credentials.push({ kind: 'secret ID', sources: [host.entityId], use: host.logIn });
  world.addToken('host token', host.token, [host.entityId]);
  hosts.push({ ...host, sentMs, receivedMs: performance.now() });
  if ((await world.call('read', 'shop-kv/a', {}, { token: host.token })).ok) world.fail('service-exceeds/host', name);
  return host;
}

/** Returns a host that is certainly enrolled. */
async function findHost(site: Site, group: string): Promise<Host> {
  const { world, hosts, removed } = site;
  const kept = hosts.filter((one) => world.listRollbacks(one).length === 0);
  const host = kept.findLast((one) => one.group === group && !removed.includes(one.name));
  return host ?? (await addHost(site, group, `shop-${randomUUID().slice(0, 8)}`));
}

function listSources(world: World, name: string, place: string): string[] {
  return [name, ...placements.filter((other) => !covers(other, place)).map((other) => nameMove(world, name, other))];
}

function deliverInPlace(site: Site, random: SeededRandom): Promise<void> {
  const pairs = site.services.flatMap((service) => groups.map((group) => ({ service, group })));
  const { service, group } = pickRecent(random, pairs, (one) => covers(one.service.place, one.group));
  return deliver(site, service, group, random.chance(0.5));
}

async function deliver(site: Site, { name, definition }: Service, group: string, needsToken: boolean): Promise<void> {
  const { world } = site;
  const host = await findHost(site, group);
  const sources = [...listSources(world, name, group), host.entityId];
  const { client_token: token } = requireOk(await host.logIn(), 'host login').auth;
  const response = requireOk(await requestDelivery(world, token, { name, token: needsToken ? 'always' : undefined }));
  const possible = definition.listPossible(response).filter((one) => covers(one?.place, group));
  if (possible.length === 0) world.fail('service-exceeds/place', `${name} was delivered to ${group}`);
  for (const { path, data } of response.data.secrets)
    if (data && !possible.some((one) => one?.secret === data['value'])) world.fail('service-exceeds/needs', path);
  // The node keeps the results of a delivery, so each later one tests whether they are still right.
  const use = (): Promise<Response> => requestDelivery(world, token, { name });
  world.credentials.push({ kind: 'delivery', sources: [host.entityId], use });
  site.polls.push(use);
  const issued = response.data.auth?.['client_token'];
  if (typeof issued === 'string') world.addToken('service token', issued, sources);
}

async function logInService(site: Site, service: Service, place: string, isX509: boolean): Promise<string> {
  const { world } = site;
  const { name } = service;
  const sources = listSources(world, name, place);
  const checkPlace = (response: Response): Response => {
    if (response.ok && !service.definition.listPossible(response).some((one) => covers(one?.place, place)))
      world.fail('service-exceeds/place', `${name} in ${place}`);
    return response;
  };
  let logIn = (): Promise<Response> => site.signJob(place, `service-${name}`)().then(checkPlace);
  if (groups.includes(place)) {
    const host = await findHost(site, place);
    const { client_token: token } = requireOk(await host.logIn(), 'host login').auth;
    const svid = await mintSvid(world, { token, role: `hosts-${place}`, service: name, isX509 });
    checkPlace(svid);
    sources.push(host.entityId);
    logIn = () => svid.logIn();
    world.credentials.push({ kind: isX509 ? 'X.509-SVID' : 'JWT-SVID', sources, use: logIn });
  }
  const token = requireOk(await logIn(), 'service login').auth.client_token;
  world.addToken('service token', token, sources);
  site.tokens.push({ service, token });
  return token;
}

async function readSecret(
  { call, read, fail }: World,
  { name, definition }: Service,
  token: string,
  path: string,
): Promise<void> {
  const response = await read(path, {}, { token });
  if (!definition.listPossible(response).some((one) => one?.secret === path))
    fail('service-exceeds/needs', `${name} read ${path}`);
  if ((await call('write', path, { value: path }, { token })).ok) fail('service-exceeds/allow', path);
}

/** A declared service obtains new credentials, even if a restore has undone its deletion. */
async function checkDelivery(site: Site, service: Service): Promise<void> {
  const { world } = site;
  const { name } = service;
  const stored = await world.call('read', `sys/services/${name}`);
  const isStored = (one: Definition | undefined): boolean =>
    one === undefined
      ? !stored.ok
      : [...one.place.split(/[@+]/), one.secret].every((text) => stored.body.includes(`"${text}"`));
  const matches = service.definition.listPossible(stored).filter(isStored);
  if (matches.length === 0) world.fail('lost-write/service', stored.body.toString());
  const [definition] = matches;
  if (definition === undefined) return;
  for (const place of definition.place.split('+'))
    await expectSuccess(world, 'service-stops', async () => {
      const token = await logInService(site, service, place, true);
      await readSecret(world, service, token, definition.secret);
      if (groups.includes(place)) await deliver(site, service, place, false);
      const body = { common_name: `${name}.example.com`, ttl: '9000h' };
      checkCertificate(world, service, await world.write(`shop-ca/issue/service-${name}`, body, { token }));
    });
}

/** Of two concurrent writes with `cas` 0, exactly one creates the service. */
async function checkConcurrentCreation({ call, remove, fail }: World): Promise<void> {
  const path = 'sys/services/shop-new';
  const writes = groups.map((hosts) => call('write', path, { owner: 'shop', runs_on: { hosts }, cas: 0 }));
  if ((await Promise.all(writes)).filter(({ ok }) => ok).length !== 1) fail('lost-write/service-creation');
  await remove(path);
}

/** A member needs a record, and cannot give a service to her other team. Not even root changes a derived object. */
async function checkOwnerRules({ world: { call, write, remove, fail }, logInMember }: Site): Promise<void> {
  const path = 'sys/services/shop-bound';
  const otherGroup = 'identity/group/name/outlet';
  const otherRecord = 'sys/service-owners/outlet';
  const { client_token: token, entity_id: member } = await logInMember();
  const declareFor = (owner: string): Promise<Response> =>
    call('write', path, { owner, runs_on: { hosts: 'shop-web' } }, { token });
  await remove(recordPath);
  if ((await declareFor('shop')).ok) fail('service-exceeds/owner-record', 'without a record');
  await write(otherGroup, { member_entity_ids: [member] });
  for (const record of [recordPath, otherRecord]) await write(record, toRecord(places));
  requireOk(await declareFor('shop'), 'service write');
  if ((await declareFor('outlet')).ok) fail('service-exceeds/owner-change');
  for (const object of [
    'sys/policy/service/shop-bound',
    'auth/spiffe/role/service-shop-bound',
    'auth/approle/role/Hosts-shop-web/period',
  ])
    if ((await call('delete', object)).ok) fail('wrongly-allowed/derived-object', object);
  await remove(path, {}, { token });
  if ((await declareFor('outlet')).ok) fail('service-exceeds/owner-name');
  for (const one of [path, otherRecord, otherGroup]) await remove(one);
}

/** The token limits of a record apply to a service that already exists. */
async function checkTokenLimits({ world: { write, remove, fail }, signJob }: Site): Promise<void> {
  const path = 'sys/services/shop-limited';
  const place = 'acme/shop@main';
  const logIn = signJob(place, 'service-shop-limited');
  await write(path, { owner: 'shop', runs_on: toRunsOn(place, 'shop-jobs') });
  await write(recordPath, { ...toRecord(places), token_max_ttl: 600 });
  if (requireOk(await logIn(), 'service login').auth.lease_duration > 600) fail('service-exceeds/token-limits', 'TTL');
  await write(recordPath, { ...toRecord(places), token_bound_cidrs: ['127.9.9.9/32'] });
  if ((await logIn()).ok) fail('service-exceeds/token-limits', 'address');
  await remove(path);
}

/** Retirements and the certificates of services are deleted without a tidy. Only the CA's certificate stays. */
async function checkExpiry(world: World): Promise<void> {
  await checkRetirementsExpire(world);
  const hasOnlyCa = async (): Promise<boolean> => (await world.list('shop-ca/certs')).length <= 1;
  if (!(await world.eventually(hasOnlyCa, 10 * dayMs))) world.fail('left-behind/service-certificate');
}

async function checkNothingRemains({ call, eventually, fail }: World): Promise<void> {
  const roles = ['auth/approle/role', 'auth/spiffe/role', 'auth/shop-jobs/role', 'spiffe/role', 'shop-ca/roles'];
  const left = new Map<string, string>();
  await eventually(async () => {
    left.clear();
    for (const path of [
      ...roles,
      'sys/policies/acl',
      'sys/host-groups',
      'identity/entity/id',
      'identity/entity-alias/id',
    ]) {
      const names = (await call('list', path)).body
        .toString()
        .match(/(services?|hosts?)[-/:]shop-[\w-]+|"shop-(web|batch)"/g);
      if (names !== null) left.set(path, names.join());
    }
    return left.size === 0;
  }, 5 * dayMs);
  for (const [path, names] of left) fail(`left-behind/${path}`, names);
}
