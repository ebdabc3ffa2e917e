// Reads the provider's resources. The built-in ones are constants, so a namespace that does not use them stores
// nothing.
import { readTimedRecord } from '@lockstep/contract/cluster-time';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type OidcAssignment,
  oidcAssignmentCodec,
  type OidcClient,
  oidcClientCodec,
  type OidcGrant,
  oidcGrantCodec,
  oidcIndexCodec,
  type OidcProvider,
  oidcProviderCodec,
  type OidcScope,
  oidcScopeCodec,
} from '../facts.generated.ts';
import { clientIdIndexKey, grantStorageKey, type ResourceKind, resourceIndexKey, resourceStorageKey } from './keys.ts';
import { resourceNameLengthMax } from './limits.ts';

type PointReader = Pick<ReadableState, 'get'>;

export const defaultProvider: OidcProvider = { name: 'default', issuerOrigin: '', allowedClientIds: ['*'], scopes: [] };
export const allowAllAssignment: OidcAssignment = {
  ...oidcAssignmentCodec.initial,
  name: 'allow_all',
  entityIds: ['*'],
  groupIds: ['*'],
};
const builtInNames: { readonly [kind in ResourceKind]?: string } = {
  provider: defaultProvider.name,
  assignment: allowAllAssignment.name,
};

const decodeProvider = memoizeParser(oidcProviderCodec.decode);
const decodeClient = memoizeParser(oidcClientCodec.decode);
const decodeScope = memoizeParser(oidcScopeCodec.decode);
const decodeAssignment = memoizeParser(oidcAssignmentCodec.decode);
const decodeIndex = memoizeParser(oidcIndexCodec.decode);

function read<T>(state: PointReader, key: string, decode: (bytes: Uint8Array) => T): T | undefined {
  const stored = state.get(key);
  return stored === undefined ? undefined : decode(stored);
}

export function findProvider(state: PointReader, name: string): OidcProvider | undefined {
  const stored = read(state, resourceStorageKey('provider', name), decodeProvider);
  return stored ?? (name === defaultProvider.name ? defaultProvider : undefined);
}

export function findClient(state: PointReader, name: string): OidcClient | undefined {
  return read(state, resourceStorageKey('client', name), decodeClient);
}

export function findClientById(state: PointReader, clientId: string): OidcClient | undefined {
  if (clientId.length > resourceNameLengthMax) return undefined;
  return read(state, clientIdIndexKey(clientId), (name) => findClient(state, Buffer.from(name).toString()));
}

export function findScope(state: PointReader, name: string): OidcScope | undefined {
  return read(state, resourceStorageKey('scope', name), decodeScope);
}

export function findAssignment(state: PointReader, name: string): OidcAssignment | undefined {
  if (name === allowAllAssignment.name) return allowAllAssignment;
  return read(state, resourceStorageKey('assignment', name), decodeAssignment);
}

export function readIndex(state: PointReader, key: string): readonly string[] {
  return read(state, key, decodeIndex)?.entries ?? [];
}

/** Returns the sorted names of one kind, including the built-in one. */
export function listNames(state: PointReader, kind: ResourceKind): readonly string[] {
  const names = [builtInNames[kind] ?? [], readIndex(state, resourceIndexKey(kind))].flat();
  return [...new Set(names)].sort();
}

export function listClients(state: PointReader): readonly OidcClient[] {
  return listNames(state, 'client').flatMap((name) => findClient(state, name) ?? []);
}

export function listProviders(state: PointReader): readonly OidcProvider[] {
  return listNames(state, 'provider').flatMap((name) => findProvider(state, name) ?? []);
}

/** Reports whether a provider or a signing key allows a client ID. */
export function allowsClient(owner: Pick<OidcProvider, 'allowedClientIds'>, clientId: string): boolean {
  return owner.allowedClientIds.some((id) => id === '*' || id === clientId);
}

/** Returns a stored grant, even if it has expired. */
export function readGrant(state: Pick<ReadableState, 'get' | 'rewoundMs'>, id: string): OidcGrant | undefined {
  const times = ['expiresMs', 'accessExpiresMs', 'refreshExpiresMs', 'issuedMs'] as const;
  return readTimedRecord(state, grantStorageKey(id), oidcGrantCodec.decode, times);
}

export function isRedeemed(grant: OidcGrant): boolean {
  return grant.accessTokenHash !== '';
}
