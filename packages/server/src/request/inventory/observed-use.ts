// Converts what a request did to a record of the access inventory (see features/access/inventory/feature.ts).
// Reviewers read these records for 400 days, so a path that may hold a secret is cut to its folder.
import type { IssuedToken } from '@lockstep/auth/token/facts.generated';
import type { Capability } from '@lockstep/contract/engine';
import type { SecretRevision } from '@lockstep/contract/secret-revision';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { findMountRecordByPath, getEngineKind } from '@lockstep/engine-system/mount-table';
import type { StoredUse } from '../../apply/inventory/facts.generated.ts';
import { mergeUse } from '../../apply/inventory/records.ts';
import type { MountRouter } from '../runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../scope.ts';
import { resolveMount } from '../routing/resolve-mount.ts';
import { findExposed, listUsedRoutes } from './used-routes.ts';

/** An access that a token's policies have allowed, or the login that issued the token. */
export interface ObservedUse {
  readonly token: IssuedToken;
  readonly scope: Scope;
  /** The path that the ACL checked, and its canonical form if that may differ. Both are relative to `scope`. */
  readonly target: { readonly path: string; readonly storedPath?: string };
  readonly capability: Capability | 'login';
  /** The cluster time. */
  readonly nowMs: number;
  readonly address: string;
  /**
   * The type of an event, the accessor of a login's credential, `forwarded` if a source Vault served the request, or
   * `run` if `lockstep run` read a versioned secret.
   */
  readonly detail?: string | undefined;
  readonly usedSudo?: boolean;
  readonly isMissing?: boolean;
  /** True for a login whose credential has an unknown accessor. */
  readonly isMerged?: boolean;
  readonly revision?: SecretRevision | undefined;
  /** The version of the role that determines the lifetime of a credential. */
  readonly roleVersion?: number | undefined;
}

/**
 * Each pattern matches a folder below which a path holds a secret, or an ID that is used only once. Only that folder is
 * recorded. The examples show a path, and then what remains of it.
 */
const unrecordedNames: readonly RegExp[] = [
  // The folder before the first segment that contains a token, also one with Vault's older `s.`, `b.` or `r.`:
  // `transit/keys/hvs.CAESIJ0123456789abcdefgh/config` becomes `transit/keys/`.
  /^(?:.*?\/)??(?=[^/]*\b(?:hv[sbr]\.[\w-]{20}|[sbr]\.[A-Za-z0-9]{24}))/s,
  // A token's private storage, except for the fixed path of a wrapped response:
  // `cubbyhole/notes/today` becomes `cubbyhole/`.
  /^cubbyhole\/(?!response$)/,
  // A token or an accessor in the URL, which may have any form:
  // `auth/token/lookup-accessor/8cQ2` becomes `auth/token/lookup-accessor/`.
  /^auth\/token\/(?:lookup|renew|revoke)[^/]*\//,
  // The last segment of a lease ID in the URL. The rest names the lease's mount and role:
  // `sys/leases/renew/db/creds/app/8cQ2` becomes `sys/leases/renew/db/creds/app/`.
  /^sys\/(?:leases\/)?(?:renew|revoke)\/(?:.*\/)?/s,
  // The ID of a remount, or of a node's invitation:
  // `sys/remount/status/8cQ2` becomes `sys/remount/status/`.
  /^sys\/(?:remount\/status|cluster\/invites)\//,
  // The folder before a serial number of at least 16 bytes, with colons or hyphens:
  // `pki/cert/01:02:03:04:05:06:07:08:09:0a:0b:0c:0d:0e:0f:10` becomes `pki/cert/`.
  /^.*\/(?=(?:[0-9a-f]{2}[:-]){15})/is,
];

/** `StoredUse.ttlSeconds` of a use that has issued no credential with a known lifetime. */
const noCredentialTtlSeconds = 0;
/** What `Exposure.findTtlSeconds` returns for a role that leaves the lifetime to its mount. */
const inheritedTtlSeconds = 0;

/** Converts a use to its record, which names the mount by its ID and so follows a remount. */
export function toStoredUse(runtime: MountRouter, observed: ObservedUse): StoredUse {
  const { scope, target, capability } = observed;
  const path = copyText(target.storedPath ?? target.path);
  const mount = findMountRecordByPath(getRoutingState(runtime, scope.mounts), path);
  const start = mount?.path.length ?? 0;
  // Neither a 404 nor the read of a KV version issues a credential.
  const mayHaveIssued = observed.isMissing !== true && observed.revision === undefined;
  const ttlSeconds = mayHaveIssued ? findIssuedTtlSeconds(runtime, observed, path) : undefined;
  const isCanonicalSpelling = target.path === path || target.path === `${path}/`;
  const use: StoredUse = {
    namespace: scope.id,
    mount: mount?.id ?? '',
    path: path.slice(start),
    spelling: isCanonicalSpelling ? '' : copyText(target.path.slice(start)),
    capability,
    detail: observed.detail ?? (mount !== undefined && getEngineKind(mount) === 'kv-v1' ? 'kv-v1' : ''),
    usedSudo: observed.usedSudo === true,
    isMissing: observed.isMissing === true,
    isMerged: observed.isMerged === true,
    lastMs: Math.floor(observed.nowMs) + runtime.time.offsetMs,
    address: copyText(observed.address),
    revision: observed.revision,
    ttlSeconds: ttlSeconds ?? noCredentialTtlSeconds,
    isRewound: false,
    oldestWrittenMs: observed.revision?.writtenMs ?? 0,
  };
  // The name of an existing KV secret is already in the state, so recording it reveals nothing.
  if (use.revision !== undefined || capability === 'login') return use;
  const kept = omitUnrecordedName(path);
  return kept === path ? use : mergeUse(use, kept.slice(start));
}

/** Returns the path, or only its folder if the rest may be a secret or an ID that is used once. */
export function omitUnrecordedName(path: string): string {
  return unrecordedNames.reduce((rest, pattern) => pattern.exec(rest)?.[0] ?? rest, path);
}

/**
 * Returns the lifetime of the issued credential, if any. It is read now, because the role may change while the
 * credential is valid.
 */
function findIssuedTtlSeconds(
  runtime: MountRouter,
  { scope, capability }: ObservedUse,
  path: string,
): number | undefined {
  const [exposed] = listUsedRoutes(runtime, { scope, path, capability }).map(findExposed);
  if (typeof exposed !== 'object' || path.startsWith('auth/')) return undefined;
  const view = resolveMount(runtime, scope, 'read', path)?.view;
  if (view === undefined) return undefined;
  const state = ignoreConflicts(runtime.state(view.id), 'a use is recorded after its request is decided');
  const ttlSeconds = exposed.exposure.findTtlSeconds?.(state, exposed.name);
  return ttlSeconds === inheritedTtlSeconds ? view.maxLeaseTtlSeconds : ttlSeconds;
}

/** Returns a copy that does not keep a larger string in memory, such as a URL with its query. */
export function copyText(text: string): string {
  return Buffer.from(text).toString();
}
