// Prepares a role for issuance by parsing its name rules and pre-encoding its subject attributes and extensions.
import { LockstepError } from '@lockstep/contract/errors';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type Der, encode } from '@lockstep/x509/der';
import {
  buildCertificatePolicies,
  buildExtendedKeyUsage,
  buildKeyUsage,
  leafBasicConstraints,
  parseLeafKeyUsage,
} from '@lockstep/x509/extensions';
import type { KeyType } from '@lockstep/x509/public-key';
import { encodeOrganisationAttributes } from '@lockstep/x509/subject';
import { roleKey } from '../keys.ts';
import { type NameRules, parseNameRules } from './name-rules.ts';
import { type Role, roleCodec } from '../facts.generated.ts';
import { parsePolicy } from './policy-identifiers.ts';

export interface ParsedRole {
  readonly role: Role;
  readonly names: NameRules;
  /** DER-encoded subject attributes set by the role. */
  readonly organisation: readonly Buffer[];
  /** Concatenated key usage, extended key usage, basic constraints and policy extensions, by key type. */
  readonly extensions: { readonly [type in KeyType]: Buffer };
}

/**
 * Parses and pre-encodes a role's settings for issuance. Throws if a setting is invalid. Also used to validate a role
 * before storing it.
 */
export function buildParsedRole(role: Role): ParsedRole {
  const usage = parseLeafKeyUsage(role.key_usage);
  const rest: Der[] = [];
  const purposes = buildExtendedKeyUsage(role);
  if (purposes !== undefined) rest.push(purposes);
  if (role.basic_constraints_valid_for_non_ca) rest.push(leafBasicConstraints);
  if (role.policy_identifiers.length > 0) rest.push(buildCertificatePolicies(role.policy_identifiers.map(parsePolicy)));
  const extensionsFor = (type: KeyType): Buffer => {
    const usageExtension = buildKeyUsage(usage, type);
    return Buffer.concat([...(usageExtension === undefined ? [] : [usageExtension]), ...rest].map(encode));
  };
  return {
    role,
    names: parseNameRules(role),
    organisation: encodeOrganisationAttributes(role).map(encode),
    extensions: {
      rsa: extensionsFor('rsa'),
      ec: extensionsFor('ec'),
      ed25519: extensionsFor('ed25519'),
      mldsa: extensionsFor('mldsa'),
    },
  };
}

const decodeProfile = memoizeParser((bytes): ParsedRole => buildParsedRole(roleCodec.decode(bytes)));

export interface ResolvedRole {
  readonly name: string;
  readonly profile: ParsedRole;
}

/** Loads a role. Throws Vault's `unknown role` error if it does not exist. */
export function requireRole(state: ReadableState, name: string): ResolvedRole {
  const bytes = state.get(roleKey(name));
  if (bytes === undefined) throw new LockstepError('invalid-input', `unknown role: ${name}`, { field: 'role' });
  return { name, profile: decodeProfile(bytes) };
}
