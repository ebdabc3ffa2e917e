// Resolves the paths of a definition to the requests that an agent sends for them.
import type { CertificateRequest } from './delivery/file-spec.ts';
import type { ServiceEnvironment } from './environment.ts';
import type { DeclaredSource, ParsedService } from './parse-definition.ts';
import { type KeyPath, ServiceError } from './service-error.ts';

/** Maximum different paths of a service. Each needs rules in two policies. */
const needsMax = 64;

/** One path that a service uses. Its owner must have `capability` on `apiPath`. */
export type Need = {
  /** The first entry of the definition that names the path. */
  readonly keyPath: KeyPath;
  /** The path as it is written, such as `secret/shop/orders`. */
  readonly path: string;
  /** The path in requests and policies, such as `secret/data/shop/orders`. */
  readonly apiPath: string;
  readonly capability: 'read' | 'update';
  /** The mount's path, with a final slash. */
  readonly mount: string;
} & (
  | {
      /** The credentials are those of a database mount. An entry of `allow` is `allowed`, and no agent reads it. */
      readonly kind:
        | 'kv-v1'
        | 'kv-v2'
        | 'public-certificate'
        | 'dynamic-credential'
        | 'static-credential'
        | 'other'
        | 'allowed';
      /** The fields that the definition selects by name. */
      readonly fields: readonly string[];
    }
  | { readonly kind: 'certificate'; readonly role: string; readonly requests: readonly CertificateRequest[] }
);

export type CertificateNeed = Extract<Need, { readonly kind: 'certificate' }>;

/** Reports whether a rollout selects the version of a need that each host receives. */
export const isVersionedNeed = ({ kind }: Need): boolean => kind === 'kv-v2' || kind === 'public-certificate';

/** Reports whether the cluster's state alone answers a need, so that a host receives it in its delivery. */
export const isStoredNeed = (need: Need): boolean => need.kind === 'kv-v1' || isVersionedNeed(need);

/** Access that an owner passes on to a service. */
export type DelegatedAccess = Pick<Need, 'keyPath' | 'apiPath'> & {
  readonly capability: Need['capability'] | 'delete';
};

type MountFinder = Pick<ServiceEnvironment, 'findMount'>;

/**
 * Lists the needs of a service, one for each path of a source, and one for each capability in `allow`.
 *
 * @throws {ServiceError} If a path is in no mount, or does not fit its mount.
 */
export function listNeeds(service: ParsedService, environment: MountFinder): readonly Need[] {
  return resolveNeeds(service, environment).map((need) => {
    if (need instanceof ServiceError) throw need;
    return need;
  });
}

/**
 * Like {@link listNeeds}, but returns the error in place of a need.
 * A mount may have been removed since the definition was stored.
 */
export function resolveNeeds(service: ParsedService, environment: MountFinder): readonly (Need | ServiceError)[] {
  const declared = service.sources.filter(({ source }) => source.kind !== 'svid');
  const byPath = Map.groupBy(declared, ({ path }) => path);
  const allowed = Object.entries(service.definition.allow ?? {});
  if (byPath.size + allowed.length > needsMax)
    return [new ServiceError(service.name, [], `must have at most ${needsMax} different paths`)];
  const delivered = [...byPath].map(([path, entries]) => {
    const keyPath = entries[0]?.keyPath ?? [];
    const need = resolveNeed({ keyPath, path }, entries, environment);
    return typeof need === 'string' ? new ServiceError(service.name, keyPath, `names "${path}", ${need}`) : need;
  });
  const requested = allowed.flatMap(([path, capabilities]): readonly (Need | ServiceError)[] => {
    const keyPath = ['allow', path];
    const mount = environment.findMount(path);
    const refuse = (rule: string): readonly ServiceError[] => [new ServiceError(service.name, keyPath, rule)];
    if (mount === undefined || !path.startsWith(mount.path)) return refuse('is not a path within a secrets engine');
    // The derived roles of these engines limit a service to its own names.
    if (mount.type === 'pki' || mount.type === 'spiffe')
      return refuse('is in a PKI or SPIFFE mount; request a certificate in files');
    const need = { kind: 'allowed', keyPath, path, apiPath: path, mount: mount.path, fields: [] } as const;
    return capabilities.map((capability) => ({ ...need, capability }));
  });
  return [...delivered, ...requested];
}

/** Returns the need, or a clause that says why the path cannot be one. */
function resolveNeed(
  origin: Pick<Need, 'keyPath' | 'path'>,
  entries: readonly DeclaredSource[],
  environment: MountFinder,
): Need | string {
  const { path } = origin;
  const mount = environment.findMount(path);
  if (mount === undefined) return 'but no secrets engine is mounted there';
  const rest = path.slice(mount.path.length);
  if (rest === '') return 'which is a mount and not a secret';
  const common = { ...origin, apiPath: path, mount: mount.path };
  const requests = entries.flatMap(({ source }) => (source.kind === 'certificate' ? [source] : []));
  const role = mount.type === 'pki' ? /^(?:issue|sign)\/([^/]+)$/.exec(rest)?.[1] : undefined;
  if (role !== undefined)
    return requests.length === entries.length
      ? { ...common, kind: 'certificate', capability: 'update', role, requests }
      : 'which is a PKI role; request a certificate in files, with common_name or alt_names';
  if (requests.length > 0) return 'which is not a role of a PKI mount';
  if (mount.type !== 'database' && entries.some(({ isRelayed }) => isRelayed))
    return 'which is not in a database mount, and so cannot be relayed';
  const fields = [...new Set(entries.flatMap(({ field }) => field ?? []))];
  const read = { ...common, capability: 'read', fields } as const;
  if (mount.type === 'kv-v2')
    return rest.startsWith('data/')
      ? 'but a KV path is written without "data/"'
      : { ...read, kind: 'kv-v2', apiPath: `${mount.path}data/${rest}` };
  if (mount.type === 'kv-v1') return { ...read, kind: 'kv-v1' };
  if (mount.type === 'public-ca')
    return /^keys\/[^/]+\/[^/]+$/.test(rest)
      ? { ...read, kind: 'public-certificate' }
      : `but the certificates of that mount are at ${mount.path}keys/ROLE/NAME`;
  if (mount.type !== 'database') return { ...read, kind: 'other' };
  if (/^creds\/[^/]+$/.test(rest)) return { ...read, kind: 'dynamic-credential' };
  if (/^static-creds\/[^/]+$/.test(rest)) return { ...read, kind: 'static-credential' };
  return `but the credentials of that mount are at ${mount.path}creds/ROLE and ${mount.path}static-creds/ROLE`;
}
