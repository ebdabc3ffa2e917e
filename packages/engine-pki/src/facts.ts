// Named subsets of `PkiFact`, the union of the PKI engine's replicated state changes.
import type { PkiFact } from './facts.generated.ts';

/** A change to the mount's issuers or CA keys. */
export type CaFact = Extract<
  PkiFact,
  {
    type:
      | 'issuerAdded'
      | 'issuerUpdated'
      | 'issuerDeleted'
      | 'keyAdded'
      | 'keyRenamed'
      | 'keyDeleted'
      | 'defaultIssuerSet'
      | 'defaultKeySet';
  }
>;

export type PkiSettingsFact = Extract<
  PkiFact,
  { type: 'issuersConfigured' | 'urlsConfigured' | 'crlConfigured' | 'clusterConfigured' | 'autoTidyConfigured' }
>;

/** Records an issued certificate. It never contains the private key. */
export type CertificateIssued = Extract<PkiFact, { type: 'certificateIssued' }>;

export type CertificateRevoked = Extract<PkiFact, { type: 'certificateRevoked' }>;

/** Records or schedules the deletion of expired certificates. */
export type TidyFact = Extract<PkiFact, { type: 'tidyAdvanced' | 'certificateRetained' | 'certificateDeleted' }>;

export type RotationFact = Extract<
  PkiFact,
  {
    type:
      | 'rotationConfigured'
      | 'rotationAdvanced'
      | 'delegationWritten'
      | 'delegationDeleted'
      | 'bundleReported'
      | 'childCertified';
  }
>;

export type CrlSigningFact = Extract<PkiFact, { type: 'crlSigned' | 'crlSigningAdvanced' }>;

export type RoleFact = Extract<PkiFact, { type: 'roleWritten' | 'roleDeleted' | 'celRoleWritten' | 'celRoleDeleted' }>;
