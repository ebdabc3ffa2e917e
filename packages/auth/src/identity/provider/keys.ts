export type ResourceKind = 'provider' | 'client' | 'scope' | 'assignment';

export const providerPrefix = 'oidc-provider/';
export const clientPrefix = 'oidc-client/';
export const grantPrefix = 'oidc-grant/';

export function resourceStorageKey(kind: string, name: string): string {
  return `oidc-${kind}/${name}`;
}

/** Returns the key of the sorted names of one kind. A decision that reads it conflicts with a creation or deletion. */
export function resourceIndexKey(kind: string): string {
  return `oidc-names/${kind}`;
}

/** Returns the index key that maps a client ID to the client's name. */
export function clientIdIndexKey(clientId: string): string {
  return `oidc-client-id/${clientId}`;
}

export function grantStorageKey(id: string): string {
  return `${grantPrefix}${id}`;
}

/** Returns the key of the IDs of an entity's redeemed or unredeemed grants for one client, oldest first. */
export function grantIndexKey(
  grant: { readonly entityId: string; readonly clientUid: string },
  isRedeemed: boolean,
): string {
  return `oidc-grants-of/${grant.entityId}/${grant.clientUid}/${isRedeemed ? 'tokens' : 'codes'}`;
}

/** Returns the key of an imported entity's `sub` claim. */
export function subjectStorageKey(entityId: string): string {
  return `oidc-subject/${entityId}`;
}

/** Returns the index key that maps an imported `sub` claim to its entity's ID. */
export function subjectIndexKey(subject: string): string {
  return `oidc-subject-entity/${subject}`;
}
