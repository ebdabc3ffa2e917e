// Everything that can happen to a mount of this engine. protos/lockstep/facts/pki/v1 says the same.
import {
  bool,
  bytes,
  type Codec,
  embed,
  facts,
  message,
  optionalBytes,
  repeatedText,
  text,
  uint,
} from '@lockstep/contract/wire';
import * as acme from './acme/facts.ts';
import * as record from './records.ts';
import { type ExpiryScan, expiryScan } from './events/expiry-record.ts';

/** Serials are lower-case hex; times are seconds since 1970. An embedded record is undefined only in a fact that nobody wrote. */
export type PkiFact =
  | ({ readonly type: 'expiryScanChanged' } & ExpiryScan)
  | { readonly type: 'roleWritten'; readonly name: string; readonly role: record.Role | undefined }
  | { readonly type: 'roleDeleted'; readonly name: string }
  | { readonly type: 'celRoleWritten'; readonly name: string; readonly role: record.CelRole | undefined }
  | { readonly type: 'celRoleDeleted'; readonly name: string }
  | AuthorityFact
  | CertificateIssued
  | CertificateRevoked
  | SettingFact
  /** A new CRL was asked for although nothing had changed. */
  | { readonly type: 'crlRotated' }
  | TidyAdvanced
  | acme.AcmeFact;

/** Issuers and their keys. */
export type AuthorityFact =
  | RootGenerated
  | { readonly type: 'issuerAdded'; readonly issuerId: string; readonly issuer: record.Issuer | undefined }
  | { readonly type: 'issuerUpdated'; readonly issuerId: string; readonly issuer: record.Issuer | undefined }
  | { readonly type: 'issuerDeleted'; readonly issuerId: string }
  | { readonly type: 'keyAdded'; readonly keyId: string; readonly key: record.AuthorityKey | undefined }
  | { readonly type: 'keyRenamed'; readonly keyId: string; readonly name: string }
  | { readonly type: 'keyDeleted'; readonly keyId: string }
  | { readonly type: 'defaultIssuerChosen'; readonly issuerId: string }
  | { readonly type: 'defaultKeyChosen'; readonly keyId: string };

export type SettingFact =
  | { readonly type: 'issuersConfigured'; readonly followsLatest: boolean }
  | { readonly type: 'urlsConfigured'; readonly urls: record.KeptUrls | undefined }
  | {
      readonly type: 'crlConfigured';
      readonly expirySeconds: number;
      /** Absent in facts from before there were any. */
      readonly settings: record.CrlSettings | undefined;
    }
  | { readonly type: 'clusterConfigured'; readonly address: record.ClusterAddress | undefined }
  | { readonly type: 'autoTidyConfigured'; readonly settings: record.AutoTidy | undefined };

/** A root with a new key, in one fact. Nothing writes it any more: keys, issuers and certificates have their own. */
export interface RootGenerated {
  readonly type: 'rootGenerated';
  readonly issuerId: string;
  readonly issuer: record.Issuer | undefined;
  readonly key: record.AuthorityKey | undefined;
  readonly serial: string;
  readonly notAfterSeconds: number;
}

/** A leaf's private key is in no fact. */
export interface CertificateIssued {
  readonly type: 'certificateIssued';
  readonly serial: string;
  readonly issuerId: string;
  readonly notAfterSeconds: number;
  readonly certificate: Uint8Array;
  /** `-` for none; empty in facts from before the inventory. */
  readonly role: string;
  readonly names: readonly string[];
}

export interface CertificateRevoked {
  readonly type: 'certificateRevoked';
  readonly serial: string;
  readonly issuerId: string;
  readonly notAfterSeconds: number;
  /** Where it was not stored before. */
  readonly certificate: Uint8Array | undefined;
}

/** A tidy began, took these certificates away, or ended. */
export interface TidyAdvanced {
  readonly type: 'tidyAdvanced';
  readonly run: record.TidyRun | undefined;
  readonly serials: readonly string[];
}

export const pkiFacts: Codec<PkiFact> = facts({
  roleWritten: [1, message({ name: text(1), role: embed(2, record.role) })],
  roleDeleted: [2, message({ name: text(1) })],
  rootGenerated: [
    3,
    message({
      issuerId: text(1),
      issuer: embed(2, record.issuer),
      key: embed(3, record.authorityKey),
      serial: text(4),
      notAfterSeconds: uint(5),
    }),
  ],
  certificateIssued: [
    4,
    message({
      serial: text(1),
      issuerId: text(2),
      notAfterSeconds: uint(3),
      certificate: bytes(4),
      role: text(5),
      names: repeatedText(6),
    }),
  ],
  certificateRevoked: [
    5,
    message({ serial: text(1), issuerId: text(2), notAfterSeconds: uint(3), certificate: optionalBytes(4) }),
  ],
  defaultIssuerChosen: [6, message({ issuerId: text(1) })],
  issuerUpdated: [7, message({ issuerId: text(1), issuer: embed(2, record.issuer) })],
  urlsConfigured: [8, message({ urls: embed(1, record.urls) })],
  crlConfigured: [9, message({ expirySeconds: uint(1), settings: embed(2, record.crlSettings) })],
  crlRotated: [10, message({})],
  issuerAdded: [11, message({ issuerId: text(1), issuer: embed(2, record.issuer) })],
  issuerDeleted: [12, message({ issuerId: text(1) })],
  keyAdded: [13, message({ keyId: text(1), key: embed(2, record.authorityKey) })],
  keyRenamed: [14, message({ keyId: text(1), name: text(2) })],
  keyDeleted: [15, message({ keyId: text(1) })],
  defaultKeyChosen: [16, message({ keyId: text(1) })],
  issuersConfigured: [17, message({ followsLatest: bool(1) })],
  clusterConfigured: [18, message({ address: embed(1, record.clusterAddress) })],
  autoTidyConfigured: [19, message({ settings: embed(1, record.autoTidy) })],
  tidyAdvanced: [20, message({ run: embed(1, record.tidyRun), serials: repeatedText(2) })],
  acmeConfigured: [21, acme.acmeConfigured],
  acmeBindingMade: [22, acme.acmeBindingMade],
  acmeBindingDeleted: [23, acme.acmeBindingDeleted],
  acmeAccountChanged: [24, acme.acmeAccountChanged],
  acmeOrderChanged: [25, acme.acmeOrderChanged],
  acmeAuthorizationChanged: [26, acme.acmeAuthorizationChanged],
  acmeNonceSpent: [27, acme.acmeNonceSpent],
  acmeNoncesForgotten: [28, acme.acmeNoncesForgotten],
  acmeOrderForgotten: [29, acme.acmeOrderForgotten],
  celRoleWritten: [30, message({ name: text(1), role: embed(2, record.celRole) })],
  celRoleDeleted: [31, message({ name: text(1) })],
  acmeAccountsForgotten: [32, acme.acmeAccountsForgotten],
  expiryScanChanged: [33, expiryScan],
});
