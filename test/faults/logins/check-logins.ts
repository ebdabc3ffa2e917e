import type { Client } from '@lockstep/client/client';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { comesTrue } from '../../support/wait.ts';
import { clientOf } from '../../support/pki-cluster.ts';
import { type Lifetime, lostForMs, type Span } from './lifetime.ts';
import type { HeldLease, LoginLedger } from './login-ledger.ts';
import { type Lost, type Made, unclaimed } from './unclaimed.ts';
import { textIn } from '../../support/text-in.ts';

/** Time allowed for expired tokens to be deleted and their leases revoked. */
const settledWithinMs = 60_000;
const askedAtOnce = 32;
const pageLength = 1_000;

export interface CheckedLogins {
  readonly violations: readonly string[];
  readonly tokensAlive: number;
  readonly leasesAlive: number;
}

/**
 * Checks every token and lease against its expected lifetime on every node, then looks for ones that no request
 * accounts for.
 */
export async function checkLogins(
  cluster: DevCluster,
  ledger: LoginLedger,
  report: (line: string) => void,
): Promise<CheckedLogins> {
  const clients = cluster.nodes.map((node) => ({ name: node.name, client: clientOf(cluster, node, 'grpc', patient) }));
  try {
    for (const lease of ledger.leases) takenWithPath(lease, ledger);
    const violations: string[] = [];
    report(`looking ${ledger.tokens.length} tokens up on every node`);
    for (const { name, client } of clients)
      violations.push(...(await checkTokens(client, ledger)).map((found) => `${found} (on ${name})`));
    report(`looking ${ledger.leases.length} leases up on every node`);
    for (const { name, client } of clients)
      violations.push(...(await checkLeases(client, ledger)).map((found) => `${found} (on ${name})`));
    report('checking for unexplained and overdue tokens and leases');
    const [first] = clients;
    if (first === undefined) throw new Error('expected at least one node');
    const left = await checkLeft(first.client, ledger);
    return { ...left, violations: [...violations, ...left.violations] };
  } finally {
    for (const { client } of clients) client.close();
  }
}

const patient = { deadlineMs: 60_000 };

/** Updates a lease's lifetime with the prefix revocations that ran during or after its issuance. */
function takenWithPath({ path, given, life }: HeldLease, { takenPaths }: LoginLedger): void {
  for (const { path: taken, span, isSure } of takenPaths) {
    if (taken !== path || span.answeredMs + (isSure ? 0 : lostForMs) < given.askedMs) continue;
    if (isSure && span.askedMs >= given.answeredMs) life.revoked(span);
    else life.maybeRevoked({ ...span, askedMs: Math.max(span.askedMs, given.askedMs) });
  }
}

async function checkTokens(client: Client, { tokens }: LoginLedger): Promise<readonly string[]> {
  return await forEach(tokens, async ({ token, accessor, service, life }) => {
    const askedMs = Date.now();
    const outcome = await client.request('read', 'auth/token/lookup-self', undefined, { token });
    const isAlive = outcome.kind === 'applied';
    if (!isAlive && !(outcome.kind === 'refused' && outcome.code === 'denied'))
      return `${accessor} can't be looked up: ${outcome.message}`;
    const verdict = life.judge({ askedMs, answeredMs: Date.now() }, isAlive);
    if (verdict !== 'right') return `${accessor} of ${service} ${verdict}`;
    const said = isAlive ? textIn(outcome.data, 'expire_time') : undefined;
    return said === undefined || life.mayExpireAt(Date.parse(said)) ? undefined : `${accessor} reports an unexpected expiry time: ${said}`;
  });
}

/** Checks each lease's lifetime, polling because revocation is asynchronous. */
async function checkLeases(client: Client, { leases }: LoginLedger): Promise<readonly string[]> {
  return await forEach(leases, async ({ id, life }) => {
    let found: string | undefined;
    await comesTrue(settledWithinMs, async () => {
      const askedMs = Date.now();
      const outcome = await client.request('write', 'sys/leases/lookup', { lease_id: id });
      const isGone = outcome.kind === 'refused' && outcome.message === 'invalid lease';
      if (outcome.kind !== 'applied' && !isGone) found = `${id} can't be looked up: ${outcome.message}`;
      else found = wrong(id, life.judge({ askedMs, answeredMs: Date.now() }, !isGone));
      return found === undefined || found.includes('early');
    });
    return found;
  });
}

function wrong(name: string, verdict: ReturnType<Lifetime['judge']>): string | undefined {
  return verdict === 'right' ? undefined : `${name} ${verdict}`;
}

/**
 * Polls until every listed token and lease is either held by a service or explained by a request with an unknown
 * outcome.
 */
async function checkLeft(client: Client, ledger: LoginLedger): Promise<CheckedLogins> {
  const livesByAccessor = new Map(ledger.tokens.map(({ accessor, life }) => [accessor, life]));
  const livesById = new Map(ledger.leases.map(({ id, life }) => [id, life]));
  let left: CheckedLogins = { violations: ['nothing was listed in time'], tokensAlive: 0, leasesAlive: 0 };
  await comesTrue(settledWithinMs, async () => {
    const askedMs = Date.now();
    const accessors = await listed(client, 'auth/token/accessors');
    const leases = (
      await Promise.all([...new Set(ledger.leases.map(({ path }) => path))].map((path) => leasesBelow(client, path)))
    ).flat();
    const span: Span = { askedMs, answeredMs: Date.now() };
    const unknownTokens = accessors.filter((accessor) => !livesByAccessor.has(accessor));
    const unknownLeases = leases.filter((id) => !livesById.has(id));
    left = {
      violations: [
        ...tooLong(accessors, livesByAccessor, span),
        ...tooLong(leases, livesById, span),
        ...(await strangers(client, unknownTokens, ledger.lostTokens)),
        ...(await strangeLeases(client, unknownLeases, ledger.lostLeases)),
      ],
      tokensAlive: accessors.length,
      leasesAlive: leases.length,
    };
    return left.violations.length === 0;
  });
  return left;
}

function tooLong(names: readonly string[], lives: ReadonlyMap<string, Lifetime>, span: Span): readonly string[] {
  return names
    .filter((name) => lives.get(name)?.judge(span, true) === 'lives too long')
    .map((name) => `${name} is still listed after its end`);
}

/** Reports unknown tokens that no lost response explains. Ignores the root token. */
async function strangers(
  client: Client,
  accessors: readonly string[],
  lost: readonly Lost[],
): Promise<readonly string[]> {
  const made = await forEach(accessors, async (accessor): Promise<Made | undefined> => {
    const outcome = await client.request('write', 'auth/token/lookup-accessor', { accessor });
    if (outcome.kind !== 'applied' || outcome.data['path'] === 'auth/token/root') return undefined;
    const madeMs = Number(outcome.data['creation_time']) * 1_000;
    return { name: accessor, path: textIn(outcome.data, 'path'), madeMs };
  });
  return unclaimed(made, lost).map(givenToNobody);
}

async function strangeLeases(
  client: Client,
  ids: readonly string[],
  lost: readonly Lost[],
): Promise<readonly string[]> {
  const made = await forEach(ids, async (id): Promise<Made | undefined> => {
    const outcome = await client.request('write', 'sys/leases/lookup', { lease_id: id });
    if (outcome.kind !== 'applied') return undefined;
    const madeMs = Date.parse(textIn(outcome.data, 'issue_time'));
    return { name: id, path: id.slice(0, id.lastIndexOf('/')), madeMs };
  });
  return unclaimed(made, lost).map(givenToNobody);
}

function givenToNobody({ name, path, madeMs }: Made): string {
  return `${name}, created by ${path} at ${new Date(madeMs).toISOString()}, matches no request`;
}

async function leasesBelow(client: Client, path: string): Promise<readonly string[]> {
  return (await listed(client, `sys/leases/lookup/${path}`)).map((key) => `${path}/${key}`);
}

async function listed(client: Client, path: string): Promise<readonly string[]> {
  const names: string[] = [];
  for (let after = ''; ; ) {
    const page = await client.request('list', path, { after, limit: pageLength });
    if (page.kind === 'refused' && page.code === 'not-found') return names;
    if (page.kind !== 'applied') throw new Error(`${path} can't be listed: ${page.message}`);
    const keys = Array.isArray(page.data['keys']) ? page.data['keys'].map(String) : [];
    names.push(...keys);
    if (keys.length < pageLength) return names;
    after = keys.at(-1) ?? '';
  }
}

/** Maps items with bounded concurrency and returns the defined results. */
async function forEach<T, Found>(
  all: readonly T[],
  look: (one: T) => Promise<Found | undefined>,
): Promise<readonly Found[]> {
  const found: Found[] = [];
  const left = all.values();
  const work = async (): Promise<void> => {
    for (const one of left) {
      const seen = await look(one);
      if (seen !== undefined) found.push(seen);
    }
  };
  await Promise.all(Array.from({ length: askedAtOnce }, work));
  return found;
}
