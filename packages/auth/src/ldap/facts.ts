import { type StoredTokenTerms, storedTokenTerms } from '@lockstep/contract/token-terms';
import {
  bool,
  type Codec,
  embed,
  facts,
  type MessageCodec,
  message,
  repeatedText,
  text,
  uint,
} from '@lockstep/contract/wire';
import { type FailedLogin, failedLogin, type Failures, storedFailures } from '../lockout/failures.ts';

/** Which directory is asked, and how. Texts that are empty were not given. */
export interface LdapConfig {
  readonly urls: readonly string[];
  /** Below which people stand. */
  readonly userDn: string;
  readonly userAttribute: string;
  readonly userFilter: string;
  /** People log in as `name@domain`, as Active Directory has it. */
  readonly upnDomain: string;
  readonly groupDn: string;
  readonly groupAttribute: string;
  readonly groupFilter: string;
  /** Who looks people up. */
  readonly bindDn: string;
  readonly bindPassword: string;
  /** People are looked up by nobody in particular. */
  readonly discoversDn: boolean;
  readonly searchesGroupsAsNobody: boolean;
  /** PEM. */
  readonly authority: string;
  readonly clientCertificate: string;
  readonly clientKey: string;
  readonly startsTls: boolean;
  readonly trustsAnyServer: boolean;
  /** tls10, tls11, tls12 or tls13. */
  readonly tlsMin: string;
  readonly tlsMax: string;
  readonly connectSeconds: number;
  readonly requestSeconds: number;
  /** 0 is all at once. */
  readonly pageSize: number;
  /** The page size was written as -1. It works like 0, but Terraform must read back what it wrote. */
  readonly isPagingDisabled: boolean;
  /** never, finding, searching or always. */
  readonly dereferences: string;
  readonly isCaseSensitive: boolean;
  /** Identity knows people by the name that they type, not by the one in the directory. */
  readonly typedNameIsAlias: boolean;
  readonly terms: StoredTokenTerms | undefined;
}

/** What somebody gets besides, whom the directory knows. */
export interface LdapUser {
  readonly name: string;
  readonly policies: readonly string[];
  readonly groups: readonly string[];
}

/** What all get whom the directory has in that group. */
export interface LdapGroup {
  readonly name: string;
  readonly policies: readonly string[];
}

export type LdapFact =
  | ({ readonly type: 'configWritten' } & LdapConfig)
  | ({ readonly type: 'userWritten' } & LdapUser)
  | { readonly type: 'userForgotten'; readonly name: string }
  | ({ readonly type: 'groupWritten' } & LdapGroup)
  | { readonly type: 'groupForgotten'; readonly name: string }
  /** With a wrong password. */
  | ({ readonly type: 'loginFailed' } & FailedLogin)
  | { readonly type: 'failuresForgiven'; readonly name: string };

export const ldapConfig: MessageCodec<LdapConfig> = message({
  urls: repeatedText(1),
  userDn: text(2),
  userAttribute: text(3),
  userFilter: text(4),
  upnDomain: text(5),
  groupDn: text(6),
  groupAttribute: text(7),
  groupFilter: text(8),
  bindDn: text(9),
  bindPassword: text(10),
  discoversDn: bool(11),
  searchesGroupsAsNobody: bool(12),
  authority: text(13),
  clientCertificate: text(14),
  clientKey: text(15),
  startsTls: bool(16),
  trustsAnyServer: bool(17),
  tlsMin: text(18),
  tlsMax: text(19),
  connectSeconds: uint(20),
  requestSeconds: uint(21),
  pageSize: uint(22),
  dereferences: text(23),
  isCaseSensitive: bool(24),
  typedNameIsAlias: bool(25),
  terms: embed(26, storedTokenTerms),
  isPagingDisabled: bool(27),
});
export const ldapUser: MessageCodec<LdapUser> = message({
  name: text(1),
  policies: repeatedText(2),
  groups: repeatedText(3),
});
export const ldapGroup: MessageCodec<LdapGroup> = message({ name: text(1), policies: repeatedText(2) });
/** What is stored of wrong passwords. */
export const failures: MessageCodec<Failures> = storedFailures;
const named = message({ name: text(1) });

/** On the wire as in protos/lockstep/facts/ldap/v1/facts.proto. */
export const ldapFacts: Codec<LdapFact> = facts({
  configWritten: [1, ldapConfig],
  userWritten: [2, ldapUser],
  userForgotten: [3, named],
  groupWritten: [4, ldapGroup],
  groupForgotten: [5, named],
  loginFailed: [6, failedLogin],
  failuresForgiven: [7, named],
});
