// Invariant: every response agrees with the model of credentials. Each operation draws its callers and targets from it.
import type { PathReport } from '@lockstep/reports/access-reports';
import type { SeededRandom } from '../../simulator/random.ts';
import { logInToRole } from '../approle.ts';
import { restoreSnapshot, snapshotPath } from '../faults/rollbacks.ts';
import * as administration from '../model/administration.ts';
import {
  canCreateTokens,
  createRandomToken,
  createToken,
  drawSeconds,
  drawTerms,
  escalate,
  grantToken,
  logIn,
} from '../model/issue-tokens.ts';
import * as leases from '../model/leases.ts';
import type { Model } from '../model/model.ts';
import { addMounts, enterTenant, openModel, readerRole } from '../model/open-model.ts';
import { clockErrorMsMax, startSequence } from '../model/oracle.ts';
import { createRetry, type Retry } from '../model/retries.ts';
import { createCubbyholeOperation, readSecret, revalidate, unwrap, wrap, writeSecret } from '../model/secrets.ts';
import { type Issued, type Issuer, plainTerms, secretPath, type Tenant, type Token } from '../model/state.ts';
import { lookUpToken, renewToken, revokeToken } from '../model/tokens.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Operations, Workload } from '../workload.ts';
import { ignoreFailure, inRoot, minuteMs } from '../world.ts';

export const workload: Workload = {
  weight: 60,
  setUp: async (world, choices) => {
    const model = await openModel(world, choices);
    const retry = createRetry(model);
    const { tenants, root } = model;
    await Promise.all(tenants.map((tenant) => addMounts(model, choices, tenant)));
    const writeAccess = (tenant: Tenant) => [
      administration.writePolicy(model, choices, { tenant, caller: root }),
      ...tenant.groups.map((group) => administration.writeGroup(model, choices, { tenant, caller: root }, group)),
    ];
    await Promise.all(tenants.flatMap(writeAccess));
    await Promise.all(tenants.map(() => createFamily(model, choices).catch(ignoreFailure)));
    world.afterRollback.push(() => retry(choices, 0.15));
    const uses = createUses(model);
    const changes = createChanges(model, retry);
    const ends = createEnds(model, retry);
    const run = (operation: Operation, random: SeededRandom, id: number) =>
      repeat(1, () => operation(random, id)).then(() => retry(random));
    const runAny = (group: Operations, random: SeededRandom, id: number) =>
      run(random.pick(Object.values(group)), random, id);
    // Without faults and concurrent steps, almost every prediction is certain, even that of a restore.
    const runEach = async (random: SeededRandom, id: number): Promise<void> => {
      const runAll = async (group: Operations): Promise<void> => {
        for (const operation of Object.values(group)) await run(operation, random, id + random.fraction());
      };
      await runAll(uses);
      // A restore ends these tokens, whatever their limits.
      await repeat(2, (at) => grantToken(model, model.drawTenant(random), { uses: at + 1 }));
      const snapshot = random.chance(0.7) && (await world.read(snapshotPath, {}, inRoot));
      await runAll({ ...changes, ...ends, ...(snapshot && { remove: () => remove(model, random) }) });
      await leases.checkEndedAccounts(model);
      if (snapshot) await restoreSnapshot(world, snapshot);
    };
    // On one node, a second pass costs much less than another seed.
    const runTwice: Operation = (random, id) => runEach(random, id).then(() => runEach(random, id));
    return {
      operations: { use: runAny.bind(null, uses), change: runAny.bind(null, changes), end: runAny.bind(null, ends) },
      betweenRounds: { runEach: world.cluster.machines.length === 1 ? runTwice : runEach },
      check: async () => {
        for (const tenant of tenants)
          if (model.view.get(tenant.isLocked)) await administration.setLock(model, tenant, false);
        await leases.checkEndedAccounts(model);
        await retry(choices, 0.2);
        await Promise.all(tenants.map((tenant) => checkReport(model, choices, tenant).catch(ignoreFailure)));
      },
    };
  },
};

/** The access report lists a namespace's reader exactly if a new login can read the secret. */
async function checkReport(model: Model, random: SeededRandom, tenant: Tenant): Promise<void> {
  const world = enterTenant(model, tenant);
  const metadata = { folder: random.pick(['a', 'b', '+']) };
  await world.write(`identity/entity/id/${tenant.ids.reader}`, { metadata, policies: random.pick(['', 'model-user']) });
  const { status } = await world.call('read', secretPath, {}, await logInToRole(world, readerRole));
  const { data } = await world.read<PathReport>('sys/access/path', { path: secretPath, limit: 1_000 });
  const grants = data.can.items.filter(({ principal }) => principal.path.endsWith(tenant.ids.reader));
  // A grant for the login's role replaces the grant for the entity alone.
  const grant = grants.find(({ conditions }) => conditions.includes('login')) ?? grants[0];
  const isListed = grant?.capabilities.includes('read') === true;
  if (status === (isListed ? 403 : 200))
    world.fail(`access-report/${isListed ? 'adds' : 'omits'}`, JSON.stringify(grants));
}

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

function repeat(length: number, send: (at: number) => unknown): Promise<unknown> {
  return Promise.all(Array.from({ length }, (_, at) => Promise.resolve(at).then(send).catch(ignoreFailure)));
}

function createUses(model: Model): Operations {
  return {
    createTokens: (random) => repeat(2, () => createFamily(model, random)),
    escalate: (random) => escalate(model, random),
    renewTokens: (random) => repeat(4, () => renewToken(model, random, model.pickToken(random))),
    renewLeases: async (random) => {
      await repeat(2, () => leases.createLease(model, random));
      await repeat(4, () => leases.renewLease(model, random, model.drawTarget(random, model.leases)));
    },
    renewPastMaximum: (random) => renewPastMaximum(model, random),
    mixRequests: (random, id) =>
      Promise.all([
        repeat(3, () => lookUpToken(model, random, model.pickToken(random))),
        repeat(3, () => readSecret(model, model.drawTenant(random), model.pickToken(random))),
        readSecret(model, model.drawTenant(random), { ...model.root, token: '' }),
        writeSecret(model, model.drawTenant(random), id),
        leases.listCredentials(model, random),
        repeat(2, () => administration.intrude(model, random)),
      ]),
    useUp: async (random) => {
      const caller = await grantToken(model, model.drawTenant(random), { uses: 1 + random.below(3) });
      const { tenant, uses } = caller;
      // `sys/revalidate` needs no capability, and still spends a use.
      const ask = () => model.send('use', { caller, tenant, path: 'sys/revalidate', data: { holders: [] } });
      const read = () => readSecret(model, tenant, caller);
      const denied = () => model.send('use', { caller, tenant, path: 'auth/token/accessors', operation: 'list' });
      const lease = () => leases.createLease(model, random, caller);
      await repeat(uses + random.pick([-1, 0, 0, 1]), () => random.pick([ask, ask, read, lease, denied])());
    },
    useCubbyhole: createCubbyholeOperation(model),
    revalidate: (random, id) => revalidate(model, random, id).then(() => revalidate(model, random, id + 0.1)),
    wrap: async (random, id) => {
      await repeat(2, (at) => wrap(model, random, id + at / 10, model.drawTenant(random)));
      const target = model.pickToken(random, ({ wrapped }) => wrapped);
      await repeat(random.pick([1, 3]), () => unwrap(model, random, target));
    },
    repeatRequest: (random, id) => repeatRequest(model, random, `credentials-${id}`),
  };
}

/** Renews a lease and each kind of token every 80 seconds, until they are older than their maximum of 270 seconds. */
async function renewPastMaximum(model: Model, random: SeededRandom): Promise<void> {
  const tenant = model.drawTenant(random);
  const limits = {
    ttl: 120,
    maxTtl: 270,
    ...random.pick([{}, { explicitMaxTtl: 270, period: random.pick([0, 120]) }]),
  };
  await administration.writeRoles(model, tenant, () => ({ ...plainTerms, ...limits }));
  const [lease, ...tokens] = await Promise.all([
    leases.createLease(model, random, model.root, tenant),
    logIn(model, tenant),
    grantToken(model, tenant, { ...limits, explicitMaxTtl: 270 }),
    grantToken(model, tenant, { ttl: 120 }, 'create/model'),
  ]);
  for (let count = 0; count < 4; count++) {
    model.world.cluster.suspendedMs += 80_000;
    const renewals = tokens.map((token) => renewToken(model, random, token, random.pick([120, 900])));
    renewals.push(leases.renewLease(model, random, lease));
    await Promise.all(renewals.map((one) => one.catch(ignoreFailure)));
  }
  await administration.writeRoles(model, tenant, () => drawTerms(random));
}

/** A request with the same idempotency key replaces the first token, but only for the same caller and namespace. */
async function repeatRequest(model: Model, random: SeededRandom, idempotencyKey: string): Promise<void> {
  const { world, root } = model;
  const expect = startSequence(model.world, 540);
  const first = { tenant: root.tenant, caller: root, path: 'auth/token/create-orphan' };
  const second = {
    ...first,
    ...random.pick([{}, { tenant: model.drawTenant(random) }, { caller: model.drawCaller(random, first) }]),
  };
  const common = { data: { policies: ['default'], ttl: '1h' }, options: { idempotencyKey }, hasOwnOracle: true };
  const token = (await expect('repeat', true, model.send('repeat', { ...first, ...common }))).auth.client_token;
  if (!(await model.send('repeat', { ...second, ...common })).ok) return;
  const isKept = second.caller !== root || second.tenant !== root.tenant;
  await expect('replaced-token', isKept, world.lookUp(token));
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
  const changeTokenIssuer = async (random: SeededRandom, kind: 'token' | 'login') => {
    const tenant = model.drawTenant(random);
    const terms = { explicitMaxTtl: drawSeconds(random), policies: [] };
    const token = await (kind === 'login' ? logIn(model, tenant) : grantToken(model, tenant, terms, 'create/model'));
    return changeIssuer(random, tenant, tenant.issuers[kind], () => renewToken(model, random, token));
  };
  return {
    changeTokenRole: (random) => repeat(2, () => changeTokenIssuer(random, 'token')),
    changeLoginRole: (random) => changeTokenIssuer(random, 'login'),
    changeDatabaseRole: (random) => {
      const lease = model.drawTarget(random, model.leases);
      return changeIssuer(random, lease.tenant, lease.tenant.issuers.database, () =>
        leases.renewLease(model, random, lease),
      );
    },
    changePolicy: (random) => administration.writePolicy(model, random, { tenant: model.drawTenant(random) }),
    changeGroup: (random) => {
      const tenant = model.drawTenant(random);
      return repeat(random.pick([1, 2]), () =>
        administration.writeGroup(model, random, { tenant }, random.pick(tenant.groups)),
      );
    },
    disableEntity: async (random) => {
      const member = model.pickToken(random, (one) => one.hasEntity && canCreateTokens(one));
      const { tenant } = member;
      await repeat(2, () => createRandomToken(model, random, member));
      await administration.writeEntity(model, random, tenant, true);
      await retry(random);
      await administration.writeEntity(model, random, tenant, false);
    },
    lock: async (random, id) => {
      const tenant = random.pick(model.tenants.filter(({ isShared }) => !isShared));
      const draw = () => model.pickToken(random, (one) => one.tenant === tenant);
      const wrapping = await wrap(model, random, id, tenant);
      await administration.setLock(model, tenant, true);
      await Promise.all([
        ...model.tenants.map((one) => readSecret(model, one, model.pickToken(random))),
        repeat(3, () => random.pick([lookUpToken, lookUpToken, renewToken])(model, random, draw())),
        repeat(2, () => unwrap(model, random, wrapping)),
      ]);
      await administration.setLock(model, tenant, false);
    },
  };
}

function createEnds(model: Model, retry: Retry): Operations {
  const drawAny = (random: SeededRandom): Issued =>
    model.drawTarget(random, random.pick<readonly Issued[]>([model.tokens, model.leases]));
  /** Prefers tokens on which other credentials depend. */
  const drawAncestor = (random: SeededRandom): Token => {
    const { parent } = drawAny(random);
    const ancestors = [parent, parent?.parent].filter((one) => one !== undefined).filter((one) => one !== model.root);
    return ancestors.length > 0 ? random.pick(ancestors) : model.pickToken(random);
  };
  return {
    revokeToken: (random) => {
      const target = drawAncestor(random);
      const race = random.pick([renewToken, createRandomToken, leases.createLease, revokeToken]);
      const beside = repeat(random.below(2), () => race(model, random, target));
      return Promise.all([beside, revokeToken(model, random, target)]);
    },
    revokeFamily: async (random) => {
      const first = await grantToken(model, model.drawTenant(random), {});
      const access = { tenant: first.tenant, path: 'auth/token/create' };
      await repeat(2, async () => createFamily(model, random, await createToken(model, first, access, plainTerms), 1));
      const descendants = model.tokens.filter(({ parent }) => parent === first || parent?.parent === first);
      for (const member of [first, ...descendants.filter(() => random.chance(0.7))]) {
        await revokeToken(model, random, member, random.chance(0.5)).catch(ignoreFailure);
        await retry(random);
      }
    },
    revokeLease: async (random) => {
      const lease = model.drawTarget(random, model.leases);
      const { undroppable } = model.database;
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
      const { cluster } = model.world;
      const target = drawAncestor(random);
      if (target.isRenewable) await renewToken(model, random, target, 60);
      const leftMs = model.view.get(target.validity.expiry).max + clockErrorMsMax + 1 - cluster.wallMs;
      if (leftMs > 0 && leftMs < 29 * minuteMs) cluster.suspendedMs += leftMs;
      await (random.chance(0.5) ? renewToken(model, random, target) : revokeToken(model, random, target, true));
    },
    // A renewal can also shorten a lease. The account must then be dropped at the earlier time.
    shortenLease: async (random) => {
      await repeat(2, async () => leases.renewLease(model, random, await leases.createLease(model, random), 20));
      model.world.cluster.suspendedMs += minuteMs;
    },
    // Only a restore brings a mount or namespace back.
    remove: (random) => random.chance(0.15) && remove(model, random),
  };
}

async function remove(model: Model, random: SeededRandom): Promise<void> {
  const kind = random.pick(['login', 'database', 'namespace'] as const);
  const tenant = random.pick(model.tenants.slice(kind === 'namespace' ? 2 : 0));
  const issue = () => repeat(1, async () => leases.createLease(model, random, await logIn(model, tenant)));
  await issue();
  // No revocation reaches a batch token, so its end depends on the check of its mount and namespace.
  await administration.writeRole(model, { tenant }, tenant.issuers.login, { ...plainTerms, type: 'batch' });
  await issue();
  if (kind === 'namespace') await Promise.all([issue(), administration.deleteTenant(model, tenant)]);
  else await Promise.all([issue(), administration.unmount(model, tenant, tenant.issuers[kind])]);
}
