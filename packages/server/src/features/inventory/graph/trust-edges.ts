// Matches the certificates, SVIDs and identity tokens that mounts issue with the logins that accept them, in any namespace.
import { findAliasByName } from '@lockstep/auth/identity/read-identity';
import type { MountView } from '@lockstep/contract/engine';
import { type Issuance, publishedKeySigner, type Trust, unknownCaSigner } from '@lockstep/contract/engine-edges';
import { canPatternsOverlap } from '@lockstep/policy/pattern-overlap';
import { matchesPath, parsePathPattern } from '@lockstep/policy/rule';
import { getServiceRoleName } from '@lockstep/service/names';
import { readServiceRecord } from '../../../apply/services/records.ts';
import {
  type AccessEdge,
  type AccessNode,
  buildRequestEdge,
  type EdgeContext,
  type RequestEdge,
} from '../../../request/access-edges.ts';
import { createRequesterCall } from '../../../request/nested-requests.ts';
import type { ResolvedMount } from '../../../request/resolution.ts';
import { listMountedEngines, resolveMount } from '../../../request/resolve-mount.ts';
import { isWithin, readScope, type Scope } from '../../../request/scope.ts';
import { getScanState, scanScopes } from '../credentials.ts';
import { type Grant, readRoleIndex } from '../grants.ts';

/** Maximum number of SPIFFE IDs that a graph reads in one namespace, and in its search of all. Further ones are reported as unknown. */
const issuerUnitsMax = 200_000;
/** Reading a mount's keys costs about as much as this many SPIFFE IDs. */
const unitsPerMount = 40;
const unitsPerKeyVersion = 10;

interface Issuer extends Issuance {
  readonly scope: Scope;
  readonly mountPath: string;
}

interface IssuerIndex {
  readonly bySigner: Map<string, Issuer[]>;
  units: number;
}

interface SharedRequests {
  readonly alternatives: RequestEdge[];
  /** The issuers whose edges depend on the login, or need no token. */
  readonly others: Issuer[];
}

const sharedRequests = new WeakMap<readonly Issuer[], SharedRequests>();
const namesCondition = "the login accepts the credential's names";
const isLiteral = (id: string): boolean => !/[+*]/.test(id);

/** Yields the requests whose credentials may log in to `mount`, with a role or under the name of an alias. */
export async function* iterateTrustEdges(
  context: EdgeContext,
  mount: ResolvedMount,
  login: Grant | string,
  to: AccessNode,
): AsyncGenerator<AccessEdge> {
  const trusts = mount.engine.inventory?.edges?.findTrust && (await context.readOnce(readTrusts, to.scope));
  const isAlias = typeof login === 'string';
  const trust = trusts?.get(isAlias ? mount.view.path : login.path);
  if (trust === undefined || trust.signers.length === 0) return;
  const accepted = isAlias && login.startsWith('spiffe://') ? [login] : trust.spiffeIds;
  const unshared = new Set<Issuer>();
  for (const issuers of await findIssuers(context, to.scope, trust)) {
    const { alternatives, others } = await shareRequests(context, issuers, to);
    if (alternatives[0] !== undefined) yield { ...alternatives[0], to, alternatives };
    for (const issuer of others) unshared.add(issuer);
  }
  for (const issuer of unshared) {
    await context.pace();
    const ids = (await selectIds(context, issuer, accepted))?.filter(
      (id) => !isOtherService(context, issuer.scope, id, { mount: mount.view, name: isAlias ? undefined : login.name }),
    );
    if (ids?.length === 0) continue;
    const name = isAlias || accepted === undefined ? undefined : ids?.find(isLiteral);
    const criteria = { mountAccessor: mount.view.accessor, name: name ?? '', isGroupAlias: false };
    const entityId = findAliasByName(getScanState(context.runtime, to.scope.mounts.identity), criteria)?.ownerId;
    for (const request of issuer.requests) {
      const condition = request.condition ?? (name === undefined ? namesCondition : undefined);
      yield { ...buildRequestEdge({ ...request, condition }, to, issuer.mountPath, issuer.scope), entityId };
    }
  }
}

/** Builds the requests of a signer's issuers once for all logins. Otherwise, each key of a tenant would add edges to each role. */
async function shareRequests(
  { pace }: EdgeContext,
  issuers: readonly Issuer[],
  to: AccessNode,
): Promise<SharedRequests> {
  const cached = sharedRequests.get(issuers);
  if (cached !== undefined) return cached;
  const shared: SharedRequests = { alternatives: [], others: [] };
  for (const issuer of issuers) {
    await pace();
    const { spiffeIds, requests, mountPath, scope } = issuer;
    if (spiffeIds !== undefined || requests.some(({ isPublic }) => isPublic)) shared.others.push(issuer);
    else
      for (const { condition = namesCondition, ...request } of requests)
        shared.alternatives.push(buildRequestEdge({ ...request, condition }, to, mountPath, scope));
  }
  sharedRequests.set(issuers, shared);
  return shared;
}

/**
 * Reports whether a login outside a namespace and its descendants accepts one of their credentials. No other edge leaves them.
 *
 * @param isPresumed - Selects the logins that count even if none of their keys is found there.
 */
export async function isTrustedElsewhere(
  context: EdgeContext,
  home: Scope,
  count: () => Promise<void>,
  isPresumed?: (trust: Trust) => boolean,
): Promise<boolean> {
  if (isWithin(context.top, home.id)) return false;
  for await (const scope of scanScopes(context.runtime, context.top)) {
    await count();
    if (isWithin(scope, home.id)) continue;
    for (const trust of (await context.readOnce(readTrusts, scope)).values()) {
      await count();
      if (isPresumed?.(trust) === true) return true;
      // A federation gives static keys to each login that follows it.
      const counts = ({ scope: own, hasStaticKeys = false }: Issuer): boolean =>
        isWithin(own, home.id) || (hasStaticKeys && isPresumed?.({ ...trust, hasStaticKeys }) === true);
      for (const issuers of await findIssuers(context, scope, trust)) if (issuers.some(counts)) return true;
    }
  }
  return false;
}

/** Reports whether a login lists a CA, which may have cross-signed any other without a record here. */
export const acceptsSubordinates = (trust: Trust | undefined): boolean =>
  trust?.hasCa === true && trust.hasStaticKeys === true;

/** Finds the issuers of each signer that a login trusts. A key with an unknown CA or publisher counts in any namespace. */
async function findIssuers(context: EdgeContext, scope: Scope, trust: Trust): Promise<ReadonlySet<readonly Issuer[]>> {
  const select = (indexes: readonly IssuerIndex[], signers: readonly string[]): readonly Issuer[][] =>
    signers.flatMap((id) => indexes.map(({ bySigner }) => bySigner.get(id))).filter((one) => one !== undefined);
  const issuers = await listIssuers(context, scope);
  const known = select(issuers, trust.signers);
  if (!trust.hasRemoteKeys && ![trust, ...known.flat()].some(({ hasStaticKeys }) => hasStaticKeys))
    return new Set(known);
  const signers = trust.signers.concat(
    trust.hasCa ? unknownCaSigner : [],
    trust.hasRemoteKeys ? publishedKeySigner : [],
  );
  return new Set(select([...issuers, ...(await listSigningKeys(context, scope))], signers));
}

async function selectIds(
  { pace }: EdgeContext,
  { spiffeIds: issued }: Issuer,
  accepted: Trust['spiffeIds'],
): Promise<Trust['spiffeIds']> {
  if (issued === undefined || accepted === undefined) return issued;
  const selected = new Set<string>();
  for (const pattern of accepted.map(parsePathPattern)) {
    await pace();
    for (const id of issued)
      if (isLiteral(id) ? matchesPath(pattern, id) : canPatternsOverlap(pattern, parsePathPattern(id)))
        selected.add(id);
  }
  return [...selected];
}

/** The SVID of a service logs in only to that service's role. See `confineServiceLogin`. */
function isOtherService(
  { runtime }: EdgeContext,
  issuer: Scope,
  id: string,
  role: { readonly mount: MountView; readonly name: string | undefined },
): boolean {
  const name = /^spiffe:\/\/[^/]+\/service\/([a-z\d-]+)$/.exec(id)?.[1];
  const service =
    name === undefined ? undefined : readServiceRecord(getScanState(runtime, issuer.mounts.service), name);
  if (service === undefined) return false;
  return (
    service.loginMount !== role.mount.id || (role.name !== undefined && role.name !== getServiceRoleName(service.name))
  );
}

/** Returns a namespace's auth mounts by accessor. */
export async function readMounts(
  { runtime, pace }: EdgeContext,
  scope: Scope,
): Promise<ReadonlyMap<string, ResolvedMount>> {
  const mounts = new Map<string, ResolvedMount>();
  for (const { path } of listMountedEngines(runtime, scope)) {
    await pace();
    const mount = path.startsWith('auth/') ? resolveMount(runtime, scope, 'read', path) : undefined;
    if (mount !== undefined) mounts.set(mount.view.accessor, mount);
  }
  return mounts;
}

/** Returns what each role accepts, by its path. A mount's path has the signers of all its roles. */
export async function readTrusts(context: EdgeContext, scope: Scope): Promise<ReadonlyMap<string, Trust>> {
  const trusts = new Map<string, Trust>();
  const { byMount } = await context.readOnce(readRoleIndex, scope);
  for (const { view, engine } of (await context.readOnce(readMounts, scope)).values()) {
    await context.pace();
    const findTrust = await engine.inventory?.edges?.findTrust?.(
      createRequesterCall(context.runtime, context.requester, view),
    );
    if (findTrust === undefined) continue;
    const signers = new Set<string>();
    let [hasStaticKeys, hasCa, hasRemoteKeys] = [false, false, false];
    for (const { name, path } of byMount.get(view.id) ?? []) {
      await context.pace();
      const trust = findTrust(name);
      trusts.set(path, trust);
      hasStaticKeys ||= trust.hasStaticKeys === true;
      hasCa ||= trust.hasCa === true;
      hasRemoteKeys ||= trust.hasRemoteKeys === true;
      for (const signer of trust.signers) signers.add(signer);
    }
    trusts.set(view.path, { signers: [...signers], hasStaticKeys, hasCa, hasRemoteKeys });
  }
  return trusts;
}

const listIssuers = createIndexReader('listIssuances');
const listSigningKeys = createIndexReader('iterateSigningKeys');

type IssuerSource = 'listIssuances' | 'iterateSigningKeys';

/** Returns a function that lists the indexes for a namespace's logins. No other namespace can displace its lineage's issuers. */
function createIndexReader(
  source: IssuerSource,
): (context: EdgeContext, scope: Scope) => Promise<readonly IssuerIndex[]> {
  const readOwn = (context: EdgeContext, scope: Scope): Promise<IssuerIndex> => readIssuers(context, scope, source);
  const readAll = async (context: EdgeContext, top: Scope): Promise<IssuerIndex> => {
    const all: IssuerIndex = { bySigner: new Map(), units: 0 };
    for await (const scope of scanScopes(context.runtime, top)) {
      await context.pace();
      if (all.units > issuerUnitsMax) {
        context.unknownPaths.push({ kind: 'namespace', scope, name: '' });
        break;
      }
      const { bySigner, units } = await context.readOnce(readOwn, scope);
      all.units += units;
      for (const [id, issuers] of bySigner) for (const issuer of issuers) addIssuer(all, id, issuer);
    }
    return all;
  };
  return async ({ runtime, readOnce, top }, scope) => {
    const all = await readOnce(readAll, top);
    const lineage = all.units > issuerUnitsMax ? [...scope.ancestors, scope.id].slice(top.ancestors.length) : [];
    const indexes = [all];
    for (const id of lineage) indexes.push(await readOnce(readOwn, readScope(runtime, id)));
    return indexes;
  };
}

async function readIssuers(context: EdgeContext, scope: Scope, source: IssuerSource): Promise<IssuerIndex> {
  const { runtime } = context;
  const index: IssuerIndex = { bySigner: new Map(), units: 0 };
  for (const { path, engine } of listMountedEngines(runtime, scope)) {
    const list = engine.inventory?.edges?.[source];
    const view = list && resolveMount(runtime, scope, 'read', path)?.view;
    if (list === undefined || view === undefined) continue;
    await context.pace();
    index.units += unitsPerMount;
    for await (const issuance of await list(createRequesterCall(runtime, context.requester, view))) {
      await context.pace();
      index.units += source === 'listIssuances' ? (issuance.spiffeIds?.length ?? 0) : unitsPerKeyVersion;
      if (index.units > issuerUnitsMax) {
        context.unknownPaths.push({ kind: 'path', scope, name: path });
        return index;
      }
      const issuer = { ...issuance, scope, mountPath: path };
      for (const id of new Set(issuer.signers)) addIssuer(index, id, issuer);
    }
  }
  return index;
}

function addIssuer({ bySigner }: IssuerIndex, id: string, issuer: Issuer): void {
  if (bySigner.get(id)?.push(issuer) === undefined) bySigner.set(id, [issuer]);
}
