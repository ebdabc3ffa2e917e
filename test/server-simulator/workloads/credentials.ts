// Invariant: every response agrees with the model of credentials. Each operation draws its callers and targets from it.
import type { SeededRandom } from '../../simulator/random.ts';
import type { Response } from '../client.ts';
import { restoreSnapshot, snapshotPath } from '../faults/rollbacks.ts';
import * as administration from '../model/administration.ts';
import { canCreateTokens, createRandomToken, drawTerms, logIn } from '../model/issue-tokens.ts';
import * as leases from '../model/leases.ts';
import type { Model } from '../model/model.ts';
import { addMounts, openModel } from '../model/open-model.ts';
import { clockErrorMsMax, startSequence } from '../model/oracle.ts';
import { checkPause, createRetry, type Retry } from '../model/retries.ts';
import { createCubbyholeOperation, readSecret, revalidate, unwrap, wrap, writeSecret } from '../model/secrets.ts';
import type { Issued, Issuer, Tenant, Token } from '../model/state.ts';
import { lookUpToken, renewToken, revokeToken } from '../model/tokens.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Operations, Workload } from '../workload.ts';
import { ignoreFailure, inRoot, minuteMs } from '../world.ts';

export const workload: Workload = {
  weight: 40,
  setUp: async (world, choices) => {
    const model = await openModel(world, choices);
    const [retry, { tenants, root }] = [createRetry(model), model];
    await Promise.all(tenants.map((tenant) => addMounts(model, choices, tenant)));
    for (const write of [administration.writeGroup, administration.writePolicy])
      await Promise.all(tenants.map((tenant) => write(model, choices, { tenant, caller: root })));
    await Promise.all(tenants.map(() => createFamily(model, choices).catch(ignoreFailure)));
    world.afterRollback.push((rollback) => Promise.all([retry(choices, 0.15), checkPause(model, choices, rollback)]));
    const [uses, changes, ends] = [createUses(model), createChanges(model, retry), createEnds(model)];
    const run = (operation: Operation, random: SeededRandom, id: number) =>
      Promise.try(operation, random, id).finally(() => retry(random));
    const runAny = (group: Operations, random: SeededRandom, id: number) =>
      run(random.pick(Object.values(group)), random, id);
    // Without faults and concurrent steps, almost every prediction is certain, even that of a restore.
    const runEach: Operation = async (random, id) => {
      const pending = Object.values({ ...uses, ...changes, ...ends });
      const savedAt = random.below(1.5 * pending.length);
      let snapshot: Response | undefined;
      while (pending.length > 0) {
        if (pending.length === savedAt) snapshot = await world.read(snapshotPath, {}, inRoot);
        for (const next of pending.splice(random.below(pending.length), 1))
          await run(next, random, id + pending.length / 100).catch(ignoreFailure);
      }
      await leases.checkEndedAccounts(model);
      if (snapshot !== undefined) await restoreSnapshot(world, snapshot);
    };
    return {
      operations: { use: runAny.bind(null, uses), change: runAny.bind(null, changes), end: runAny.bind(null, ends) },
      betweenRounds: { runEach },
      check: async () => {
        for (const tenant of tenants)
          if (model.view.get(tenant.isLocked)) await administration.setLock(model, tenant, false);
        await leases.checkEndedAccounts(model);
        await retry(choices, 0.2);
      },
    };
  },
};

/** Creates a token with up to two generations of descendants, and leases for some of them. Returns the first token. */
async function createFamily(model: Model, random: SeededRandom, parent?: Token, depth = 0): Promise<Token> {
  const token = await (!parent && random.chance(0.4)
    ? logIn(model, model.drawTenant(random))
    : createRandomToken(model, random, parent));
  const children = depth < 2 && (canCreateTokens(token) || random.chance(0.3)) ? 2 - depth : 0;
  await Promise.all([
    random.chance(0.5) && leases.createLease(model, random, token).catch(ignoreFailure),
    repeat(children, () => createFamily(model, random, token, depth + 1)),
  ]);
  return token;
}

function repeat(length: number, send: () => Promise<unknown>): Promise<unknown> {
  return Promise.all(Array.from({ length }, () => Promise.try(send).catch(ignoreFailure)));
}

function createUses(model: Model): Operations {
  return {
    createTokens: (random) => repeat(2, () => createFamily(model, random)),
    renewTokens: (random) => repeat(4, () => renewToken(model, random, model.drawToken(random))),
    renewLeases: async (random) => {
      await repeat(2, () => leases.createLease(model, random));
      await repeat(4, () => leases.renewLease(model, random, model.drawTarget(random, model.leases)));
    },
    mixRequests: (random, id) =>
      Promise.all([
        repeat(3, () => lookUpToken(model, random, model.drawToken(random))),
        repeat(3, () => readSecret(model, model.drawTenant(random), model.drawToken(random))),
        readSecret(model, model.drawTenant(random), { ...model.root, token: '' }),
        writeSecret(model, model.drawTenant(random), id),
        leases.listCredentials(model, random),
        repeat(2, () => administration.intrude(model, random)),
      ]),
    useUp: (random) => {
      const caller = model.drawToken(random, ({ uses }) => uses > 0);
      const { tenant, uses } = caller;
      // `sys/revalidate` needs no capability, and still spends a use.
      const ask = () => model.send('use', { caller, tenant, path: 'sys/revalidate', data: { holders: [] } });
      return repeat(uses + random.below(2), random.pick([ask, () => readSecret(model, tenant, caller)]));
    },
    useCubbyhole: createCubbyholeOperation(model),
    revalidate: (random, id) => revalidate(model, random, id),
    wrap: async (random, id) => {
      await Promise.all([id, id + 0.001].map((one) => wrap(model, random, one).catch(ignoreFailure)));
      const target = model.drawToken(random, ({ wrapped }) => wrapped);
      await repeat(random.pick([1, 3]), () => unwrap(model, random, target));
    },
    repeatRequest: (random, id) => repeatRequest(model, random, `credentials-${id}`),
  };
}

/** A request with the same idempotency key replaces the first token, but only for the same caller and namespace. */
async function repeatRequest(model: Model, random: SeededRandom, idempotencyKey: string): Promise<void> {
  const [{ world, root }, expect] = [model, startSequence(model.world, 540)];
  const first = { tenant: root.tenant, caller: root, path: 'auth/token/create-orphan' };
  const second = {
    ...first,
    ...random.pick([{}, { tenant: model.drawTenant(random) }, { caller: model.drawCaller(random, first) }]),
  };
  const common = { data: { policies: ['default'], ttl: '1h' }, options: { idempotencyKey }, hasOwnOracle: true };
  const token = (await expect('repeat', true, model.send('repeat', { ...first, ...common }))).auth.client_token;
  if (!(await model.send('repeat', { ...second, ...common })).ok) return;
  const isKept = second.caller !== root || second.tenant !== root.tenant;
  await expect('replaced-token', isKept, world.call('read', 'auth/token/lookup-self', {}, { token }));
}

function createChanges(model: Model, retry: Retry): Operations {
  const changeIssuer = async (random: SeededRandom, tenant: Tenant, issuer: Issuer, renew: () => Promise<void>) => {
    const policies = random.chance(0.5) && model.view.get(issuer.role)?.policies;
    const terms = { ...drawTerms(random), ...(policies && { policies }) };
    const change = random.pick(['tune', 'write', 'write', 'write', 'delete']);
    if (change === 'tune') await administration.tune(model, random, tenant, issuer);
    else await administration.writeRole(model, { tenant }, issuer, change === 'write' ? terms : undefined);
    await repeat(2, renew);
    if (change === 'delete') await administration.writeRole(model, { tenant, caller: model.root }, issuer, terms);
  };
  const changeTokenIssuer = (random: SeededRandom, kind: 'token' | 'login') => {
    const token = model.drawToken(random, (one) => one.issuer === one.tenant.issuers[kind] && one.isRenewable);
    return changeIssuer(random, token.tenant, token.tenant.issuers[kind], () => renewToken(model, random, token));
  };
  return {
    changeTokenRole: (random) => changeTokenIssuer(random, 'token'),
    changeLoginRole: (random) => changeTokenIssuer(random, 'login'),
    changeDatabaseRole: (random) => {
      const lease = model.drawTarget(random, model.leases);
      return changeIssuer(random, lease.tenant, lease.tenant.issuers.database, () =>
        leases.renewLease(model, random, lease),
      );
    },
    changePolicy: (random) => administration.writePolicy(model, random, { tenant: model.drawTenant(random) }),
    changeGroup: (random) => administration.writeGroup(model, random, { tenant: model.drawTenant(random) }),
    disableEntity: async (random) => {
      const { tenant } = model.drawToken(random, ({ hasEntity }) => hasEntity);
      await administration.writeEntity(model, random, tenant, true);
      await retry(random);
      await administration.writeEntity(model, random, tenant, false);
    },
    lock: async (random) => {
      const tenant = random.pick(model.tenants.filter(({ isShared }) => !isShared));
      const draw = (isWrapping: boolean) =>
        model.drawToken(random, (one) => one.tenant === tenant && !!one.wrapped === isWrapping);
      await administration.setLock(model, tenant, true);
      await Promise.all([
        ...model.tenants.map((one) => readSecret(model, one, model.drawToken(random))),
        repeat(3, () => random.pick([lookUpToken, lookUpToken, renewToken])(model, random, draw(false))),
        repeat(1, () => unwrap(model, random, draw(true))),
      ]);
      await administration.setLock(model, tenant, false);
    },
  };
}

function createEnds(model: Model): Operations {
  const drawAny = (random: SeededRandom): Issued =>
    model.drawTarget(random, random.pick<readonly Issued[]>([model.tokens, model.leases]));
  /** Prefers tokens on which other credentials depend. */
  const drawAncestor = (random: SeededRandom): Token => {
    const { parent } = drawAny(random);
    const ancestors = [parent, parent?.parent].filter((one) => one !== undefined).filter((one) => one !== model.root);
    return ancestors.length > 0 ? random.pick(ancestors) : model.drawToken(random);
  };
  return {
    revokeToken: (random) => {
      const target = drawAncestor(random);
      const race = random.pick([renewToken, createRandomToken, leases.createLease, revokeToken]);
      const beside = repeat(random.below(2), () => race(model, random, target));
      return Promise.all([beside, revokeToken(model, random, target)]);
    },
    revokeFamily: async (random) => revokeToken(model, random, await createFamily(model, random)),
    revokeLease: async (random) => {
      const [lease, { undroppable }] = [model.drawTarget(random, model.leases), model.database];
      const outage = random.chance(0.3) && undroppable.add(lease.account.username) && sleep(1_200);
      await repeat(2, () =>
        random.pick([leases.revokeLease, leases.revokeLease, leases.renewLease])(model, random, lease),
      );
      await Promise.all([outage, leases.lookUpLease(model, random, lease)]);
      undroppable.delete(lease.account.username);
    },
    revokePrefix: (random) => repeat(2, () => leases.revokePrefix(model, random, drawAny(random))),
    // The leader deletes an expired token within a second. Until then, no request may bring it or its children back.
    expire: async (random) => {
      const [{ cluster }, target] = [model.world, drawAncestor(random)];
      if (target.isRenewable) await renewToken(model, random, target, 60);
      const leftMs = model.view.get(target.validity.expiry).max + clockErrorMsMax + 1 - cluster.wallMs;
      if (leftMs > 0 && leftMs < 29 * minuteMs) cluster.suspendedMs += leftMs;
      if (random.chance(0.5)) await random.pick([renewToken, revokeToken])(model, random, target);
    },
    // Nothing but a restore brings a mount or namespace back, so many of these steps do nothing.
    remove: async (random) => {
      const [{ tenant }, kind] = [drawAny(random), random.pick(['login', 'database', 'namespace'] as const)];
      if (random.chance(0.5)) return;
      const beside = [repeat(1, () => logIn(model, tenant)), repeat(2, () => leases.createLease(model, random))];
      if (kind === 'namespace') await administration.deleteTenant(model, random.pick(model.tenants.slice(2)));
      else await administration.unmount(model, tenant, tenant.issuers[kind]);
      await Promise.all(beside);
    },
  };
}
