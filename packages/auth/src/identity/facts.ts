import {
  bool,
  type Codec,
  facts,
  type MessageCodec,
  message,
  repeatedEmbed,
  repeatedText,
  text,
  uint,
} from '@lockstep/contract/wire';

import { type OidcConfig, oidcConfig, type OidcKey, oidcKey, type OidcRole, oidcRole } from './oidc/records.ts';

export interface Pair {
  readonly key: string;
  readonly value: string;
}

/** Somebody, by whatever method he logs in. */
export interface Entity {
  /** A UUID. */
  readonly id: string;
  readonly name: string;
  readonly metadata: readonly Pair[];
  /** Besides those of his tokens. */
  readonly policies: readonly string[];
  /** None of his tokens may do anything. */
  readonly isDisabled: boolean;
  readonly createdMs: number;
  readonly updatedMs: number;
  /** Entities that were merged into this one. */
  readonly mergedIds: readonly string[];
  readonly aliasIds: readonly string[];
}

/** By which one login mount knows an entity, or a group. */
export interface Alias {
  readonly id: string;
  readonly name: string;
  readonly mountAccessor: string;
  /** The entity, or the group. */
  readonly ownerId: string;
  /** As the method said at the last login. */
  readonly metadata: readonly Pair[];
  readonly customMetadata: readonly Pair[];
  readonly createdMs: number;
  readonly updatedMs: number;
  readonly isOfGroup: boolean;
}

/** Who is in a group is kept with the members, so that a request finds its groups by points. */
export interface Group {
  readonly id: string;
  readonly name: string;
  /** A login method says who is in it. */
  readonly isExternal: boolean;
  readonly metadata: readonly Pair[];
  readonly policies: readonly string[];
  readonly createdMs: number;
  readonly updatedMs: number;
  /** Counts its changes. */
  readonly revision: number;
  /** Of an external one; empty without. */
  readonly aliasId: string;
  /** Incremented when the alias changes. Entities that joined in an earlier epoch are no longer members. */
  readonly memberEpoch: number;
}

export type IdentityFact =
  | ({ readonly type: 'entityStored' } & Entity)
  | { readonly type: 'entityRemoved'; readonly id: string }
  | ({ readonly type: 'aliasStored' } & Alias)
  | { readonly type: 'aliasRemoved'; readonly id: string }
  /** The method said something else of him at this login. Others log in by the same alias meanwhile: the last one counts. */
  | {
      readonly type: 'aliasDescribed';
      readonly id: string;
      readonly metadata: readonly Pair[];
      readonly updatedMs: number;
    }
  | ({ readonly type: 'groupStored' } & Group)
  | { readonly type: 'groupRemoved'; readonly id: string }
  /** Members are entities or groups. */
  | {
      readonly type: 'membersChanged';
      readonly groupId: string;
      readonly added: readonly string[];
      readonly removed: readonly string[];
    }
  | ({ readonly type: 'oidcKeyStored' } & OidcKey)
  | { readonly type: 'oidcKeyForgotten'; readonly name: string }
  | ({ readonly type: 'oidcRoleStored' } & OidcRole)
  | { readonly type: 'oidcRoleForgotten'; readonly name: string }
  | ({ readonly type: 'oidcConfigStored' } & OidcConfig);

const pair: MessageCodec<Pair> = message({ key: text(1), value: text(2) });
export const entity: MessageCodec<Entity> = message({
  id: text(1),
  name: text(2),
  metadata: repeatedEmbed(3, pair),
  policies: repeatedText(4),
  isDisabled: bool(5),
  createdMs: uint(6),
  updatedMs: uint(7),
  mergedIds: repeatedText(8),
  aliasIds: repeatedText(9),
});
export const alias: MessageCodec<Alias> = message({
  id: text(1),
  name: text(2),
  mountAccessor: text(3),
  ownerId: text(4),
  metadata: repeatedEmbed(5, pair),
  customMetadata: repeatedEmbed(6, pair),
  createdMs: uint(7),
  updatedMs: uint(8),
  isOfGroup: bool(9),
});
export const group: MessageCodec<Group> = message({
  id: text(1),
  name: text(2),
  isExternal: bool(3),
  metadata: repeatedEmbed(4, pair),
  policies: repeatedText(5),
  createdMs: uint(6),
  updatedMs: uint(7),
  revision: uint(8),
  aliasId: text(9),
  memberEpoch: uint(10),
});
/** What is stored for a member: the groups that it is in itself. */
export const memberships: MessageCodec<{ readonly groupIds: readonly string[] }> = message({
  groupIds: repeatedText(1),
});
const removed = message({ id: text(1) });

/** On the wire as in protos/lockstep/facts/identity/v1/facts.proto. */
export const identityFacts: Codec<IdentityFact> = facts({
  entityStored: [1, entity],
  entityRemoved: [2, removed],
  aliasStored: [3, alias],
  aliasRemoved: [4, removed],
  groupStored: [5, group],
  groupRemoved: [6, removed],
  membersChanged: [7, message({ groupId: text(1), added: repeatedText(2), removed: repeatedText(3) })],
  aliasDescribed: [8, message({ id: text(1), metadata: repeatedEmbed(2, pair), updatedMs: uint(3) })],
  oidcKeyStored: [9, oidcKey],
  oidcKeyForgotten: [10, message({ name: text(1) })],
  oidcRoleStored: [11, oidcRole],
  oidcRoleForgotten: [12, message({ name: text(1) })],
  oidcConfigStored: [13, oidcConfig],
});
