import {
  bool,
  bytes,
  type Codec,
  type Field,
  facts,
  type MessageCodec,
  message,
  repeatedEmbed,
  repeatedText,
  repeatedUint,
  text,
  uint,
} from '@lockstep/contract/wire';

export interface NamedText {
  readonly name: string;
  readonly value: string;
}

/** Bits that keys of a type may have. */
export interface KeyLengths {
  readonly type: string;
  readonly bits: readonly number[];
}

/** An authority that signs certificates. */
export interface Issuer {
  readonly id: string;
  /** May be empty. */
  readonly name: string;
  readonly pkcs8: Uint8Array;
  /** The line that servers trust, as it was made or submitted. */
  readonly publicKey: string;
}

export interface Role {
  /** `ca` or `otp`; each has its own part of the rest. */
  readonly keyType: string;
  readonly defaultUser: string;
  /** Separated by commas, as they came. */
  readonly allowedUsers: string;
  readonly allowedDomains: string;
  readonly allowedCriticalOptions: string;
  readonly allowedExtensions: string;
  readonly defaultCriticalOptions: readonly NamedText[];
  readonly defaultExtensions: readonly NamedText[];
  readonly allowsUserCertificates: boolean;
  readonly allowsHostCertificates: boolean;
  readonly allowsBareDomains: boolean;
  readonly allowsSubdomains: boolean;
  readonly allowsUserKeyIds: boolean;
  readonly allowsEmptyPrincipals: boolean;
  readonly keyIdFormat: string;
  readonly allowedKeyLengths: readonly KeyLengths[];
  readonly algorithmSigner: string;
  /** 0 is the mount's. */
  readonly ttlSeconds: number;
  readonly maxTtlSeconds: number;
  readonly notBeforeSeconds: number;
  readonly issuerRef: string;
  readonly port: number;
  readonly cidrList: string;
  readonly excludeCidrList: string;
  /** Identity templates, since fact version 3. */
  readonly fillsDefaultUser: boolean;
  readonly fillsAllowedUsers: boolean;
  readonly fillsAllowedDomains: boolean;
  readonly fillsDefaultExtensions: boolean;
  readonly allowsTemplateCommas: boolean;
  readonly allowsTemplateWildcards: boolean;
}

/** What a one-time password lets somebody do, once. */
export interface OneTimeUse {
  readonly ip: string;
  readonly username: string;
  readonly role: string;
}

/** Everything that can happen to a mount for SSH. A certificate that was signed leaves no fact, as in Vault. */
export type SshFact =
  | ({ readonly type: 'issuerAdded'; readonly isDefault: boolean } & Issuer)
  | { readonly type: 'issuerNamed'; readonly id: string; readonly name: string }
  | { readonly type: 'issuersRemoved'; readonly ids: readonly string[] }
  | { readonly type: 'defaultIssuerChosen'; readonly id: string }
  | ({ readonly type: 'roleWritten'; readonly name: string } & Role)
  | { readonly type: 'roleDeleted'; readonly name: string }
  /** Roles that take any address. */
  | { readonly type: 'zeroAddressRolesChosen'; readonly roles: readonly string[] }
  /** `hash` is of the password, which is random and long. */
  | ({ readonly type: 'passwordMade'; readonly hash: string } & OneTimeUse)
  /** It was used, or its lease ended. */
  | { readonly type: 'passwordSpent'; readonly hash: string };

const namedText: MessageCodec<NamedText> = message({ name: text(1), value: text(2) });
const keyLengths: MessageCodec<KeyLengths> = message({ type: text(1), bits: repeatedUint(2) });

const issuerShape: { readonly [K in keyof Issuer]: Field<Issuer[K]> } = {
  id: text(1),
  name: text(2),
  pkcs8: bytes(3),
  publicKey: text(4),
};
export const storedIssuers: MessageCodec<{ readonly defaultId: string; readonly issuers: readonly Issuer[] }> = message(
  {
    defaultId: text(1),
    issuers: repeatedEmbed(2, message(issuerShape)),
  },
);

const roleShape: { readonly [K in keyof Role]: Field<Role[K]> } = {
  keyType: text(1),
  defaultUser: text(2),
  allowedUsers: text(3),
  allowedDomains: text(4),
  allowedCriticalOptions: text(5),
  allowedExtensions: text(6),
  defaultCriticalOptions: repeatedEmbed(7, namedText),
  defaultExtensions: repeatedEmbed(8, namedText),
  allowsUserCertificates: bool(9),
  allowsHostCertificates: bool(10),
  allowsBareDomains: bool(11),
  allowsSubdomains: bool(12),
  allowsUserKeyIds: bool(13),
  allowsEmptyPrincipals: bool(14),
  keyIdFormat: text(15),
  allowedKeyLengths: repeatedEmbed(16, keyLengths),
  algorithmSigner: text(17),
  ttlSeconds: uint(18),
  maxTtlSeconds: uint(19),
  notBeforeSeconds: uint(20),
  issuerRef: text(21),
  port: uint(22),
  cidrList: text(23),
  excludeCidrList: text(24),
  fillsDefaultUser: bool(26),
  fillsAllowedUsers: bool(27),
  fillsAllowedDomains: bool(28),
  fillsDefaultExtensions: bool(29),
  allowsTemplateCommas: bool(30),
  allowsTemplateWildcards: bool(31),
};
export const role: MessageCodec<Role> = message(roleShape);

const oneTimeShape: { readonly [K in keyof OneTimeUse]: Field<OneTimeUse[K]> } = {
  ip: text(1),
  username: text(2),
  role: text(3),
};
export const oneTimeUse: MessageCodec<OneTimeUse> = message(oneTimeShape);
export const zeroAddressRolesChosen: MessageCodec<{ readonly roles: readonly string[] }> = message({
  roles: repeatedText(1),
});

/** On the wire as in protos/lockstep/facts/ssh/v1/facts.proto. */
export const sshFacts: Codec<SshFact> = facts({
  issuerAdded: [1, message({ ...issuerShape, isDefault: bool(5) })],
  issuerNamed: [2, message({ id: text(1), name: text(2) })],
  issuersRemoved: [3, message({ ids: repeatedText(1) })],
  defaultIssuerChosen: [4, message({ id: text(1) })],
  roleWritten: [5, message({ ...roleShape, name: text(25) })],
  roleDeleted: [6, message({ name: text(1) })],
  zeroAddressRolesChosen: [7, zeroAddressRolesChosen],
  passwordMade: [8, message({ ...oneTimeShape, hash: text(4) })],
  passwordSpent: [9, message({ hash: text(1) })],
});
