// What tokens give access to: a secret in each namespace, cubbyholes and wrapped responses.
import type { Revalidation } from '@lockstep/reports/revalidation';
import type { SeededRandom } from '../../simulator/random.ts';
import { getHeader, type Response } from '../client.ts';
import { Register } from '../register.ts';
import type { Operation } from '../workload.ts';
import { anonymous, requireOk } from '../world.ts';
import { drawSeconds } from './issue-tokens.ts';
import type { Model } from './model.ts';
import { findDifference, findReason, hasGoneBack, judge, mayBeWithheld, type Reason, type View } from './oracle.ts';
import { addresses, findDenial, findInvalidity, findLock, resolveTenant } from './permissions.ts';
import { plainTerms, secretPath, type Tenant, type Token } from './state.ts';
import { type Use, Validity } from './validity.ts';

type Secret = { data: { value: string } };

export function readSecret(model: Model, tenant: Tenant, caller?: Token): Promise<Response<Secret>> {
  return model.send<Secret>('read-secret', {
    tenant,
    caller,
    path: secretPath,
    operation: 'read',
    refuses: (view) => view.get(tenant.secret) === '' && 'deleted',
    differs: (view, { data }) => findDifference(data?.data, { value: view.get(tenant.secret) }),
  });
}

export async function writeSecret(model: Model, tenant: Tenant, id: number, caller?: Token): Promise<void> {
  const value = `secret-of-${tenant.path}-from-step-${id}.`;
  model.world.secrets.add(value);
  const writes = [tenant.secret.begin(value)];
  await model.send('write-secret', { tenant, caller, path: secretPath, data: { data: { value } }, writes });
}

/**
 * `sys/revalidate` confirms a read or a lease exactly if its holder, and not the caller or another holder, could repeat
 * it.
 */
export async function revalidate(model: Model, random: SeededRandom, id: number): Promise<void> {
  const owner = model.drawTenant(random);
  const tenant = random.pick([owner, ...owner.ancestors]);
  const held = requireOk(await readSecret(model, owner, model.root));
  const remoteAddress = random.pick(['127.0.0.1', ...Object.keys(addresses)]);
  const changes = random.chance(0.5);
  const read = { tenant: owner, path: secretPath, operation: 'read', remoteAddress } as const;
  if (changes && random.chance(0.5)) {
    const path = random.pick([secretPath, 'model-kv/metadata/a']);
    await model.send('delete-secret', { tenant: owner, path, operation: 'delete', writes: [owner.secret.begin('')] });
  }
  if (changes && random.chance(0.8)) await writeSecret(model, owner, id);
  const tokens = [1, 2, 3, 4, 5].flatMap(() => [random.pick(model.tokens), model.drawCaller(random, read)]);
  const lease = model.drawTarget(random, model.leases);
  if (tokens.some(({ token }) => token === '')) return;
  const reads = { [owner.path.slice(tenant.path.length) + secretPath]: getHeader(held, 'etag') };
  const data = { holders: tokens.map(({ token }) => ({ token, reads, leases: [lease.id] })) };
  const request = { tenant, path: 'sys/revalidate', data, remoteAddress };
  const response = await model.send<{ holders: Revalidation[] }>('revalidate', request);
  const lookup = { ...request, path: 'sys/leases/lookup', owner: lease.tenant.path ? lease.tenant : undefined };
  for (const [at, token] of response.ok ? tokens.entries() : []) {
    const { valid, changed, lease_ttls: [ttl] = [] } = response.data.holders[at] ?? {};
    const expect = (name: string, actual: unknown, predict: (view: View) => boolean): void =>
      judge(model.world, 'revalidate', response, {
        differs: (view) => !!actual !== (token.uses === 0 && predict(view)) && name,
      });
    const isCurrent = (view: View) =>
      view.get(owner.secret) === held.data.data.value && view.holds(!hasGoneBack(model.world, held.sentMs));
    const isFound = (view: View) =>
      resolveTenant(token, lookup) === lease.tenant &&
      view.holds(!lease.validity.findEnd(view), !view.get(lease.validity.isRevoked));
    expect('token', valid, (view) => !findInvalidity(view, token, read));
    expect('read', changed?.length === 0, (view) => !findDenial(view, token, read) && isCurrent(view));
    expect('lease', ttl, (view) => !findDenial(view, token, lookup) && isFound(view));
  }
  if (model.view.get(owner.secret) === '') await writeSecret(model, owner, id + 0.5, model.root);
}

/** Each service token has its own cubbyhole in each namespace. */
export function createCubbyholeOperation(model: Model): Operation {
  const cubbyholes: { [owner: string]: Register<string> } = {};
  const send = (caller: Token, tenant: Tenant, operation: 'read' | 'write' | 'delete', value = '') => {
    const stored = (cubbyholes[tenant.path + caller.token] ??= new Register(model.world, ''));
    return model.send('cubbyhole', {
      caller,
      tenant,
      operation,
      path: 'cubbyhole/model',
      data: value ? { value } : {},
      writes: operation === 'read' ? [] : [stored.begin(value)],
      refuses: (view) =>
        findReason({ 'batch-token': caller.type === 'batch', empty: operation === 'read' && !view.get(stored) }),
      differs: (view, { data }) => operation === 'read' && findDifference(data, { value: view.get(stored) }),
    });
  };
  return async (random, id) => {
    const owner = model.pickToken(random, (one) => one.policies.includes('default'));
    const tenant = model.drawTenant(random, owner.tenant);
    const value = `cubbyhole-value-${id}`;
    model.world.secrets.add(value);
    await send(owner, tenant, 'write', value);
    await Promise.all([owner, owner.parent ?? model.pickToken(random)].map((one) => send(one, tenant, 'read')));
    if (random.chance(0.6) && (await send(owner, tenant, 'delete')).ok) await send(owner, tenant, 'read');
  };
}

export async function wrap(model: Model, random: SeededRandom, id: number, tenant: Tenant): Promise<Token> {
  const ttl = drawSeconds(random);
  const isRead = random.chance(0.3);
  const wrapped = isRead ? `secret-of-${tenant.path}-from` : `wrapped-${id}-value`;
  const read = { path: secretPath, operation: 'read', hasOwnOracle: true } as const;
  const source = isRead ? read : { path: 'sys/wrapping/wrap', data: { value: wrapped } };
  const request = { ...source, tenant, options: { wrapTtl: `${ttl}s` } };
  model.world.secrets.add(wrapped);
  return await addWrappingToken(model, requireOk(await model.send('wrap', request)), { tenant, ttl, wrapped });
}

async function addWrappingToken(
  { world, tokens }: Model,
  response: Response,
  { tenant, ttl, wrapped = '' }: Pick<Token, 'tenant' | 'ttl' | 'wrapped'>,
): Promise<Token> {
  const { token, accessor } = response.wrap_info;
  const validity = new Validity(world, 'service', { ttlSeconds: ttl, uses: 1, owners: [tenant] }, response);
  const terms = { ttl, explicitMaxTtl: ttl, uses: 1, isRenewable: false, policies: ['response-wrapping'] };
  const created = { ...plainTerms, ...terms, token, accessor, tenant, path: 'sys/wrapping/wrap', validity, wrapped };
  tokens.push(created);
  const lookup = await world.call('write', 'sys/wrapping/lookup', { token }, anonymous);
  if (response.body.includes(wrapped) || lookup.body.includes(wrapped)) world.fail('wrapping/value-revealed');
  return created;
}

/** A wrapping token returns its response or a new token once, in any namespace, unless its own is locked. */
export async function unwrap(model: Model, random: SeededRandom, target: Token): Promise<unknown> {
  const { token, validity, wrapped = '' } = target;
  const path = random.pick(['sys/wrapping/unwrap', 'sys/wrapping/rewrap', 'cubbyhole/response']);
  const tenant = model.drawTenant(random, path === 'cubbyhole/response' ? target.tenant : undefined);
  const isRewrap = path.endsWith('rewrap');
  const caller = model.drawCaller(random, { tenant, path });
  const differs = (_: View, { body }: Response): Reason => body.includes(wrapped) === isRewrap && 'value';
  const own = { tenant, path, caller: target, differs };
  if (path === 'cubbyhole/response') return await model.send('unwrap', { ...own, operation: 'read' });
  if (caller.wrapped !== undefined || (!isRewrap && random.chance(0.5)))
    return await model.send('unwrap', { ...own, owner: isRewrap ? tenant : target.tenant });
  const use: Use = {};
  validity.uses.add(use);
  const refuses = (view: View): Reason => validity.findEnd(view, use) || (!!findLock(view, target.tenant) && 'locked');
  const response = await model.send('unwrap', { tenant, path, caller, data: { token }, refuses, differs });
  if (response.isRefused && !mayBeWithheld(response)) validity.uses.delete(use);
  if (response.ok) use.response = response;
  return response.ok && isRewrap && (await addWrappingToken(model, response, { ...target, tenant }));
}
