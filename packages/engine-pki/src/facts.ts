// Subsets of the generated union of facts.
import type { PkiFact } from './facts.generated.ts';

/** Issuers and their keys. */
export type AuthorityFact = Extract<
  PkiFact,
  {
    type:
      | 'rootGenerated'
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

export type SettingFact = Extract<
  PkiFact,
  { type: 'issuersConfigured' | 'urlsConfigured' | 'crlConfigured' | 'clusterConfigured' | 'autoTidyConfigured' }
>;

/** A root with a new key, in one fact. Nothing writes it any more: keys, issuers and certificates have their own. */
export type RootGenerated = Extract<PkiFact, { type: 'rootGenerated' }>;

/** A leaf's private key is in no fact. */
export type CertificateIssued = Extract<PkiFact, { type: 'certificateIssued' }>;

export type CertificateRevoked = Extract<PkiFact, { type: 'certificateRevoked' }>;

/** A tidy began, took these certificates away, or ended. */
export type TidyAdvanced = Extract<PkiFact, { type: 'tidyAdvanced' }>;
