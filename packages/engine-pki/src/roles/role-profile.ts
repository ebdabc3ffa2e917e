// A role prepared for issuance: parsed once, with the certificate parts that depend only on the role pre-encoded.
import { type Expect, unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { memoise, type ReadableState } from '@lockstep/contract/state';
import { type Der, encode } from '@lockstep/x509/der';
import {
  certificatePolicies,
  extendedKeyUsage,
  keyUsage,
  leafConstraints,
  leafUsageBits,
} from '@lockstep/x509/extensions';
import type { KeyType } from '@lockstep/x509/public-key';
import { organisationAttributes } from '@lockstep/x509/subject';
import { roleKey } from '../keys.ts';
import { type NameRules, nameRules } from './name-rules.ts';
import { type Role, roleCodec } from '../facts.generated.ts';

export interface RoleProfile {
  readonly role: Role;
  readonly names: NameRules;
  /** DER-encoded subject attributes set by the role. */
  readonly organisation: readonly Buffer[];
  /** Concatenated key usage, extended key usage, basic constraints and policy extensions, by key type. */
  readonly extensions: { readonly [type in KeyType]: Buffer };
}

/**
 * Builds a role's profile, and throws if a setting cannot be encoded. It also runs on write, so a stored role is always
 * valid.
 */
export function roleProfile(role: Role): RoleProfile {
  const usage = leafUsageBits(role.key_usage);
  const rest: Der[] = [];
  const purposes = extendedKeyUsage(role);
  if (purposes !== undefined) rest.push(purposes);
  if (role.basic_constraints_valid_for_non_ca) rest.push(leafConstraints);
  if (role.policy_identifiers.length > 0) rest.push(certificatePolicies(role.policy_identifiers));
  const extensionsFor = (type: KeyType): Buffer => {
    const own = keyUsage(usage, type);
    return Buffer.concat([...(own === undefined ? [] : [own]), ...rest].map(encode));
  };
  return {
    role,
    names: nameRules(role),
    organisation: organisationAttributes(role).map(encode),
    extensions: { rsa: extensionsFor('rsa'), ec: extensionsFor('ec'), ed25519: extensionsFor('ed25519') },
  };
}

const profileOf = memoise((bytes): RoleProfile => roleProfile(roleCodec.decode(bytes)));

export interface FoundRole {
  readonly name: string;
  readonly profile: RoleProfile;
  readonly expect: Expect;
}

/** Loads a role. Throws Vault's `unknown role` error if it does not exist. */
export function requireRole(state: ReadableState, name: string): FoundRole {
  const bytes = state.get(roleKey(name));
  if (bytes === undefined) throw new LockstepError('invalid-input', `unknown role: ${name}`);
  return { name, profile: profileOf(bytes), expect: unchanged(state, roleKey(name)) };
}
