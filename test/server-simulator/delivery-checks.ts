// Invariants: a delivery is refused whenever the service's login is, and a containment lists what it has sent.
import type { EnrolledHost } from '@lockstep/reports/service-reports';
import { sleep } from './platform/virtual-time.ts';
import { enrollHost, mintSvid, requestDelivery } from './service-client.ts';
import { Suspect } from './suspect.ts';
import { requireOk, type World } from './world.ts';

/** Needs a healthy cluster, and the owner and mounts of the workload `services`. */
export async function checkImpliedLogin(world: World): Promise<void> {
  const { write, remove, fail } = world;
  const name = 'shop-implied';
  const path = 'shop-kv/a';
  const place = { hosts: 'shop-web' };
  const bindTo = (cidr: string) => write('sys/service-owners/shop', { runs_on: [place], token_bound_cidrs: [cidr] });
  await bindTo('127.0.0.1/32');
  await write(`sys/services/${name}`, { owner: 'shop', runs_on: place, env: { API: path } });
  const { token, entityId } = await enrollHost(world, 'shop-web', name);
  const held = requireOk(await requestDelivery(world, token, { name })).data.secrets[0]?.etag;
  const svid = await mintSvid(world, { token, role: 'hosts-shop-web', service: name });
  const compareWithLogin = async (setting: string): Promise<void> => {
    if ((await requestDelivery(world, token, { name, held })).ok !== (await svid.logIn()).ok)
      fail('delivery/login', setting);
  };
  for (const cidr of ['127.9.9.9/32', '127.0.0.1/32']) {
    await bindTo(cidr);
    await compareWithLogin(cidr);
  }
  for (const mount of ['absent', 'spiffe']) {
    await write('auth/spiffe/config', { mount });
    await compareWithLogin(mount);
  }
  const indexes: number[] = [];
  for (const isChanged of [false, true]) {
    if (isChanged) await write(path, { value: path });
    const { data, eventsAfter = '' } = await requestDelivery(world, token, { name, held });
    const [secret] = data.secrets;
    if ((secret?.data !== undefined) !== isChanged) fail('delivery/held', JSON.stringify(secret));
    indexes.push(Number.parseInt(eventsAfter, 10));
  }
  // The event of the change lies between the two positions, so only the first subscription would receive it.
  if (!(Number(indexes[0]) < Number(indexes[1]))) fail('delivery/event-position', indexes.join());
  await repeatPolls(world, token);
  await checkSharedReads(world, name, token);
  await checkContacts(world, name, token);
  const suspect = new Suspect(world);
  suspect.recordUse(path, [entityId]);
  world.credentials.push({ kind: 'delivery', sources: [entityId], use: () => requestDelivery(world, token, { name }) });
  await suspect.contain('host', entityId, { principal: entityId });
  await suspect.checkStatus();
  await write('sys/containment/release', { principal: entityId });
  await remove(`sys/services/${name}`);
}

/** Repeats requests with current and with outdated tags. `audited-deliveries.ts` checks their lines. */
async function repeatPolls(world: World, token: string): Promise<void> {
  const name = 'shop-polled';
  const declare = (path: string) =>
    world.write(`sys/services/${name}`, { owner: 'shop', runs_on: { hosts: 'shop-web' }, env: { API: path } });
  for (const path of ['shop-kv/a', 'shop-kv/b']) {
    await declare(path);
    const { definition, secrets } = requireOk(await requestDelivery(world, token, { name })).data;
    const tags = [definition?.etag, secrets[0]?.etag];
    // One node receives each request at least twice.
    for (const held of [tags.join(' '), ...tags])
      for (let count = 0; count <= world.cluster.machines.length; count++)
        await requestDelivery(world, token, { name, held });
  }
  await world.remove(`sys/services/${name}`);
}

/** A `deny` rule of the service stops the secret on all hosts, and one of a host stops only that host. */
async function checkSharedReads(world: World, name: string, token: string): Promise<void> {
  const { write, remove, fail } = world;
  const other = await enrollHost(world, 'shop-web', `${name}-2`);
  const lookup = { alias_name: `spiffe://example.org/service/${name}` };
  const { accessor } = (await world.read<{ accessor: string }>('sys/auth/spiffe')).data;
  const service = await write<{ id: string }>('identity/lookup/entity', { ...lookup, alias_mount_accessor: accessor });
  const expectReceivers = async (expected: readonly boolean[], setting: string): Promise<void> => {
    for (const [at, sender] of [token, other.token].entries()) {
      const { secrets } = (await requestDelivery(world, sender, { name })).data;
      if ((secrets[0]?.data !== undefined) !== expected[at]) fail('delivery/shared', `host ${at} with ${setting}`);
    }
  };
  const rules = [
    { entityId: service.data.id, path: 'shop-kv/a', receivers: [false, false] },
    { entityId: other.entityId, path: 'spiffe/role/hosts-shop-web/mintjwt', receivers: [true, false] },
  ];
  for (const { entityId, path, receivers } of rules) {
    await write(`identity/entity/id/${entityId}`, { policies: [name] });
    await expectReceivers([true, true], 'no rule');
    await write(`sys/policies/acl/${name}`, { policy: `path "${path}" { capabilities = ["deny"] }` });
    await expectReceivers(receivers, `a rule for ${path}`);
    await remove(`sys/policies/acl/${name}`);
    await write(`identity/entity/id/${entityId}`, { policies: [] });
  }
}

/** The time of an unchanged report is stored within seconds, and completes no new invitation of the same name. */
async function checkContacts(world: World, name: string, token: string): Promise<void> {
  const { read, write, fail } = world;
  const findHost = async (host: string): Promise<EnrolledHost | undefined> =>
    (await read<{ hosts: EnrolledHost[] }>('sys/hosts', { name: host })).data.hosts[0];
  const replaced = await enrollHost(world, 'shop-web', `${name}-3`);
  const report = (sender: string) => write('sys/hosts/self', { agent_version: '1', services: [] }, { token: sender });
  await report(token);
  const before = await findHost(name);
  await world.settle(50_000);
  await Promise.all([token, replaced.token].map(report));
  await write('sys/hosts/groups/shop-web/remove', { name: replaced.name });
  await write('sys/hosts/groups/shop-web/invite', { name: replaced.name });
  await sleep(6_000);
  if ((await findHost(name))?.last_contact_time === before?.last_contact_time) fail('host-contact/lost', name);
  if ((await findHost(replaced.name))?.last_contact_time !== null) fail('host-contact/replaced', replaced.name);
}
